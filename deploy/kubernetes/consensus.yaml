# node.patch.yaml adds the image, the probes, the security context and the mounts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: consensus
spec:
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/component: consensus }
  template:
    metadata:
      labels: { app.kubernetes.io/component: consensus }
    spec:
      affinity:
        podAntiAffinity:
          # Two replicas on one machine would fail together.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/component: consensus }
      containers:
        - name: node
          command: [synod-consensus]
          env:
            - name: SYNOD_INITIAL_CLUSTER
              value: consensus-1=consensus-1.nodes.synod.svc:2380,consensus-2=consensus-2.nodes.synod.svc:2380,consensus-3=consensus-3.nodes.synod.svc:2380
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: http, containerPort: 3379 }
          resources:
            requests: { cpu: 250m, memory: 512Mi }
      volumes:
        - { name: certs, secret: { secretName: consensus-certs } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: consensus
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: consensus }
