# The web console, which has no rights of its own: kubectl port-forward -n synod deploy/console 3380
apiVersion: apps/v1
kind: Deployment
metadata:
  name: console
spec:
  selector:
    matchLabels: { app.kubernetes.io/component: console }
  template:
    metadata:
      labels: { app.kubernetes.io/component: console }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: console
          image: synod
          imagePullPolicy: IfNotPresent
          command: [synod, console, --listen, '[::]:3380']
          ports:
            - { name: https, containerPort: 3380 }
          readinessProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            timeoutSeconds: 5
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
            - { name: certs, mountPath: /etc/synod/nodes, readOnly: true }
      volumes:
        - { name: authority, configMap: { name: authority } }
        - { name: certs, secret: { secretName: console-certs } }
