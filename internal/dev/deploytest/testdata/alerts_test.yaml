# Tests for promtool. One Prometheus reads several clusters, of which "good" has no problem.
rule_files: [../../../../examples/standalone/deploy/alerts.yaml]
tests:
  - name: clusters without a leader
    interval: 1m
    input_series:
      - {series: 'chat_leader{job="chat",cluster="good",node_id="n1"}', values: 1x20}
      - {series: 'chat_leader{job="chat",cluster="good",node_id="n2"}', values: 0x20}
      - {series: 'chat_leader{job="chat",cluster="bad",node_id="n1"}', values: 1 1 0x18}
      - {series: 'chat_leader{job="chat",namespace="unreachable",node_id="n1"}', values: 1 1 stale}
      - {series: 'chat_leader{job="other",node_id="n1"}', values: 0x20}
    alert_rule_test:
      - alertname: ChatNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: chat, cluster: bad}
            exp_annotations: &noLeader
              summary: The chat accepts no messages, or Prometheus reaches no node
              description: Run "standalone diagnose" before you restart anything. Nodes may be down, or their disks may be slow. If disks are lost, see examples/docs/howto/emergency.md.
          - {exp_labels: {severity: critical, job: chat, namespace: unreachable}, exp_annotations: *noLeader}
          - {exp_labels: {severity: critical, job: other}, exp_annotations: *noLeader}

  - name: no metrics at all
    alert_rule_test:
      - {alertname: ChatNoLeader, eval_time: 2m, exp_alerts: [{exp_labels: {severity: critical}, exp_annotations: *noLeader}]}

  - name: other problems
    interval: 1m
    input_series:
      - {series: 'chat_findings{cluster="bad",code="LOW_DISK",severity="critical"}', values: 1x20}
      - {series: 'chat_findings{cluster="bad",code="SLOW_DISK",severity="warning"}', values: 1x20}
      - {series: 'chat_ready{cluster="good",node_id="n1"}', values: 1x20}
      - {series: 'chat_ready{cluster="bad",node_id="n1"}', values: 0x20}
      # The many fast messages of one cluster must not hide the slow ones of the other.
      - {series: 'chat_propose_seconds_bucket{cluster="good",le="0.5"}', values: 0+100000x20}
      - {series: 'chat_propose_seconds_bucket{cluster="good",le="4"}', values: 0+100000x20}
      - {series: 'chat_propose_seconds_bucket{cluster="good",le="+Inf"}', values: 0+100000x20}
      - {series: 'chat_propose_seconds_bucket{cluster="bad",le="0.5"}', values: 0x20}
      - {series: 'chat_propose_seconds_bucket{cluster="bad",le="4"}', values: 0+10x20}
      - {series: 'chat_propose_seconds_bucket{cluster="bad",le="+Inf"}', values: 0+10x20}
    alert_rule_test:
      - alertname: ChatCriticalProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: bad, code: LOW_DISK}
            exp_annotations: {summary: LOW_DISK, description: &diagnose Run "standalone diagnose" to see the reason and the next step.}
      - alertname: ChatProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: bad, code: SLOW_DISK}
            exp_annotations: {summary: SLOW_DISK, description: *diagnose}
      - alertname: ChatNodeNotReady
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: bad, node_id: n1}
            exp_annotations:
              summary: The node n1 cannot serve clients
              description: The log of the node, and /readyz on its port, have the reason.
      - alertname: ChatSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: bad}
            exp_annotations:
              summary: 1 % of the messages take longer than a second
              description: Compare chat_log_write_seconds of the nodes to find a slow disk.

  - name: backups
    interval: 1m
    input_series:
      - {series: 'chat_leader{cluster="good",node_id="n1"}', values: 1x10}
      - {series: 'chat_backup_age_seconds{cluster="good",node_id="n1"}', values: 1x10}
      # A follower that is cut off does not know the age.
      - {series: 'chat_leader{cluster="good",node_id="n2"}', values: 0x10}
      - {series: 'chat_backup_age_seconds{cluster="good",node_id="n2"}', values: 0+60x10}
      - {series: 'chat_leader{cluster="bad",node_id="n1"}', values: 1x10}
      - {series: 'chat_backup_age_seconds{cluster="bad",node_id="n1"}', values: 0+60x10}
      - {series: 'chat_backup_restorable{cluster="good",node_id="n1"}', values: NaN NaN NaN 1x7}
      - {series: 'chat_backup_restorable{cluster="good",node_id="n2"}', values: 0x10}
      - {series: 'chat_backup_restorable{cluster="bad",node_id="n1"}', values: 1x5 0x4}
    alert_rule_test:
      - alertname: ChatBackupUnusable
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: bad}
            exp_annotations:
              summary: The present state cannot be restored from the continuous backup
              description: Run "standalone status" to see the reason, and "standalone backup" to have a copy meanwhile.
      - alertname: ChatBackupBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: bad}
            exp_annotations:
              summary: The continuous backup lacks the changes of more than five minutes
              description: Run "standalone status" to see the error of the bucket, or the progress of the base.
