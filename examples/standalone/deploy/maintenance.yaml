# A pod with the volume of a stopped node, for recover and other offline tools. examples/docs/howto/deploy.md has the steps. Set the image first.
# Do not use this file with kubectl delete, which would delete the volume, too.
apiVersion: v1
kind: PersistentVolumeClaim # if it exists, kubectl create reports that and still creates the pod
metadata: {name: data-chat-0, labels: {app: chat}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: chat-maintenance}
spec:
  automountServiceAccountToken: false
  securityContext:
    {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: chat
      image: registry.example/chat:1
      args: [node, --id=idle, --port=8443, --data-dir=/idle/chat] # the image has no sleep; this empty node listens only on localhost
      envFrom: [{secretRef: {name: chat-bucket, optional: true}}] # the credentials for the bucket
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: data, mountPath: /data}, {name: idle, mountPath: /idle}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data-chat-0}}, {name: idle, emptyDir: {}}]
