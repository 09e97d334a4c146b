# Settings that the stateful sets of all five services share.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: any
spec:
  serviceName: nodes
  ordinals: { start: 1 }
  # The first node cannot become ready without the others.
  podManagementPolicy: Parallel
  # Gives a restarted node time to catch up before an update stops the next one.
  minReadySeconds: 10
  template:
    metadata:
      labels:
        app.kubernetes.io/name: synod
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: node
          image: synod
          imagePullPolicy: IfNotPresent
          env:
            - name: SYNOD_NODE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: SYNOD_HOST
              value: $(SYNOD_NODE_ID).nodes.synod.svc
            - name: SYNOD_CERTS_DIR
              value: /etc/synod
            - name: SYNOD_CONSENSUS
              value: consensus-1.nodes.synod.svc:2379,consensus-2.nodes.synod.svc:2379,consensus-3.nodes.synod.svc:2379
          # A node waits for its name in DNS before it opens its ports.
          startupProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 900
          # /healthz does not depend on other nodes. A lost majority therefore restarts nothing.
          livenessProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: '/readyz?exclude=data_corruption', port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /var/lib/synod }
            - { name: authority, mountPath: /etc/synod, readOnly: true }
            - { name: certs, mountPath: /etc/synod/nodes, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: authority, configMap: { name: authority } }
        - { name: tmp, emptyDir: {} }
