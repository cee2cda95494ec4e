# Rules for Prometheus. Each node serves its metrics at --metrics, in chat.yaml on port 9100.
# One Prometheus can read several clusters if their targets differ in one of the labels cluster, namespace and job.
groups:
  - name: chat
    rules:
      - alert: ChatNoLeader
        # A cluster in which no node responds has no metrics, so the rule looks for the clusters of the last day.
        expr: |
          group by (cluster, namespace, job) (last_over_time(chat_leader[1d]))
            unless group by (cluster, namespace, job) (chat_leader == 1)
          or absent_over_time(chat_leader[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The chat accepts no messages, or Prometheus reaches no node
          description: Run "standalone diagnose" before you restart anything. Nodes may be down, or their disks may be slow. If disks are lost, see examples/docs/howto/emergency.md.
      - alert: ChatCriticalProblem
        expr: max by (cluster, namespace, job, code) (chat_findings{severity="critical"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.code }}"
          description: Run "standalone diagnose" to see the reason and the next step.
      - alert: ChatProblem
        expr: max by (cluster, namespace, job, code) (chat_findings{severity="warning"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.code }}"
          description: Run "standalone diagnose" to see the reason and the next step.
      - alert: ChatBackupUnusable
        expr: min by (cluster, namespace, job) (chat_backup_restorable and chat_leader == 1) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The present state cannot be restored from the continuous backup
          description: Run "standalone status" to see the reason, and "standalone backup" to have a copy meanwhile.
      - alert: ChatBackupBehind
        expr: max by (cluster, namespace, job) (chat_backup_age_seconds and chat_leader == 1) > 300
        labels: {severity: warning}
        annotations:
          summary: The continuous backup lacks the changes of more than five minutes
          description: Run "standalone status" to see the error of the bucket, or the progress of the base.
      - alert: ChatNodeNotReady
        expr: chat_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.node_id }} cannot serve clients
          description: The log of the node, and /readyz on its port, have the reason.
      - alert: ChatSlow
        expr: histogram_quantile(0.99, sum by (cluster, namespace, job, le) (rate(chat_propose_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 1 % of the messages take longer than a second
          description: Compare chat_log_write_seconds of the nodes to find a slow disk.
