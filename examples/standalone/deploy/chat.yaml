# Three nodes for Kubernetes 1.30 or later. examples/docs/howto/deploy.md has the steps. Set the image before you apply this file.
apiVersion: v1
kind: Service # for clients and the Ingress: selects the nodes that are ready
metadata: {name: chat}
spec:
  selector: {app: chat}
  ports: [{name: chat, port: 8443}]
---
apiVersion: v1
kind: Service # for the nodes: gives each pod a name, such as chat-0.chat-nodes
metadata: {name: chat-nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the nodes have to find each other before they are ready
  selector: {app: chat}
  ports: [{name: chat, port: 8443}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: chat}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: chat}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: chat}
spec:
  serviceName: chat-nodes
  replicas: 3
  podManagementPolicy: Parallel # the default never starts the second pod, because the first one waits for it
  minReadySeconds: 10 # load balancers add a pod before an update stops the next one
  selector: {matchLabels: {app: chat}}
  template:
    metadata: {labels: {app: chat}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # the Service chat would set CHAT_PORT to a URL
      securityContext:
        {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints: # evenly over the zones, if the machines have any
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: chat}}}
      affinity: # never two nodes on one machine
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: chat}}}
      containers:
        - name: chat
          image: registry.example/chat:1
          args:
            - node
            - --port=8443
            - --metrics=:9100
            - --data-dir=/data/chat # not /data, which belongs to root
            - --expect=3 # for the first start; keep it when you change the number of replicas
            - --join=chat-0.chat-nodes:8443,chat-1.chat-nodes:8443,chat-2.chat-nodes:8443
            # - --webhook=http://shop/webhook # for a backend beside the nodes
          env:
            - {name: CHAT_ID, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: CHAT_HOST, value: $(CHAT_ID).chat-nodes}
            - {name: CHAT_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}} # empty before 1.35
            - {name: CHAT_SECRET_FILE, value: /secret/cluster}
            - {name: CHAT_ORIGINS, value: http://chat:8443} # add the origin of your Ingress, such as https://chat.example
            # - {name: CHAT_PROXIES, value: 10.0.0.0/24} # the addresses of your Ingress
            # - {name: CHAT_BUCKET, value: "s3://my-bucket/chat?region=eu-west-1"} # for files
            # - {name: CHAT_BACKUP_WINDOW, value: 7d} # for a continuous backup in the bucket
            # - {name: CHAT_RESTORE, value: "true"} # restores that backup after the loss of all volumes
            - {name: CHAT_SERVERS, value: "localhost:8443"} # for kubectl exec chat-0 -- /standalone status
          envFrom:
            - secretRef: {name: chat-bucket, optional: true} # the credentials for the bucket
            - secretRef: {name: chat-backend, optional: true} # the secrets of examples/docs/howto/backend.md
          ports: [{name: chat, containerPort: 8443}, {name: metrics, containerPort: 9100}]
          startupProbe: {httpGet: {path: /livez, port: chat}, periodSeconds: 5, failureThreshold: 720} # one hour
          readinessProbe: {httpGet: {path: /readyz, port: chat}, periodSeconds: 5} # not /livez: an update must wait until the pod has all data
          livenessProbe: {httpGet: {path: /livez, port: chat}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          lifecycle: {preStop: {sleep: {seconds: 5}}} # load balancers remove the pod first
          # The node sets Go's memory limit to two thirds of limits.memory, and closes connections before the memory runs out.
          resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 4Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /secret, readOnly: true}]
      volumes: [{name: secret, secret: {secretName: chat, defaultMode: 0440}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
