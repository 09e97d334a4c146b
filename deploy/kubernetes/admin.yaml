# A pod for the command line, as the user root: kubectl exec -n synod deploy/admin -- synod status
# Its second container keeps a backup current. They share a pod, because only one Kubernetes node at a time can mount the volume.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: admin
spec:
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/component: admin }
  template:
    metadata:
      labels: { app.kubernetes.io/component: admin }
      annotations: { kubectl.kubernetes.io/default-container: admin }
    spec:
      serviceAccountName: backup
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: admin
          image: synod
          imagePullPolicy: IfNotPresent
          command: [node, -e, 'setInterval(() => 0, 1e9)']
          workingDir: /srv/files
          envFrom: [{ secretRef: { name: backup-s3, optional: true } }]
          env:
            - name: SYNOD_CERTS_DIR
              value: /etc/synod
            - name: SYNOD_ENDPOINTS
              value: consensus-1.nodes.synod.svc:2379,consensus-2.nodes.synod.svc:2379,consensus-3.nodes.synod.svc:2379
          resources:
            requests: { cpu: 50m, memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: authority, mountPath: /etc/synod, readOnly: true }
            - { name: certs, mountPath: /etc/synod/users, readOnly: true }
            - { name: files, mountPath: /srv/files }
            - { name: tmp, mountPath: /tmp }
        - name: follower
          image: synod
          imagePullPolicy: IfNotPresent
          command: [synod, backup, follow, followed, --keep, 2d, --take-turns]
          workingDir: /srv/files
          envFrom: [{ secretRef: { name: backup-s3, optional: true } }]
          env:
            - name: SYNOD_CERTS_DIR
              value: /etc/synod
            - name: SYNOD_ENDPOINTS
              value: consensus-1.nodes.synod.svc:2379,consensus-2.nodes.synod.svc:2379,consensus-3.nodes.synod.svc:2379
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: authority, mountPath: /etc/synod, readOnly: true }
            - { name: certs, mountPath: /etc/synod/users, readOnly: true }
            - { name: files, mountPath: /srv/files }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: authority, configMap: { name: authority } }
        - { name: certs, secret: { secretName: root-certs } }
        - { name: files, persistentVolumeClaim: { claimName: files } }
        - { name: tmp, emptyDir: {} }
---
# Backups, and the code of jobs. It needs room for twelve full backups (eight of backup.yaml, four of the follower) and three days of changes.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: files
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 50Gi }
