# node.patch.yaml adds the image, the probes, the security context and the mounts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: txn-coordinator
spec:
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/component: txn-coordinator }
  template:
    metadata:
      labels: { app.kubernetes.io/component: txn-coordinator }
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/component: txn-coordinator }
      containers:
        - name: node
          command: [synod-txn-coordinator]
          ports:
            - { name: client, containerPort: 2700 }
            - { name: http, containerPort: 3700 }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
      volumes:
        - { name: certs, secret: { secretName: txn-coordinator-certs } }
        # The service stores nothing that the cluster needs.
        - { name: data, emptyDir: {} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: txn-coordinator
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: txn-coordinator }
