# Saves the cluster every night into `scheduled/` on the volume of the pod `admin`.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
spec:
  schedule: '17 3 * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A backup that hangs must not block the next one.
      activeDeadlineSeconds: 43200
      template:
        metadata:
          labels: { app.kubernetes.io/component: backup }
        spec:
          restartPolicy: Never
          affinity:
            podAffinity:
              # Only one Kubernetes node at a time can mount the volume.
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: { app.kubernetes.io/component: admin }
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: synod
              imagePullPolicy: IfNotPresent
              workingDir: /srv/files
              # A backup gets its name only after the check, and only then is an older one removed.
              command:
                - sh
                - -ec
                - |
                  [ "$KEEP" -ge 1 ] || { echo 'KEEP must be a number of backups, at least 1' >&2; exit 2; }
                  mkdir -p scheduled
                  cd scheduled
                  rm -rf ./*.partial
                  name=$(date -u +%Y%m%dT%H%M%SZ)
                  synod backup save "$name.partial"
                  synod backup verify "$name.partial"
                  mv -T "$name.partial" "$name"
                  set -- ????????T??????Z
                  while [ $# -gt "$KEEP" ]; do rm -r "$1"; shift; done
              env:
                - name: KEEP
                  value: '7'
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
