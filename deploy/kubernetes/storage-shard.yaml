# node.patch.yaml adds the image, the probes, the security context and the mounts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: storage-shard
spec:
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/component: storage-shard }
  template:
    metadata:
      labels: { app.kubernetes.io/component: storage-shard }
    spec:
      affinity:
        podAntiAffinity:
          # Two replicas on one machine would fail together.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/component: storage-shard }
      containers:
        - name: node
          command: [synod-storage-shard]
          env:
            # Keep this equal to the request. Without it, the cache would follow the memory of the whole machine.
            - { name: SYNOD_MEMORY_MB, value: '1024' }
          ports:
            - { name: client, containerPort: 2500 }
            - { name: peer, containerPort: 2600 }
            - { name: http, containerPort: 3500 }
          resources:
            requests: { cpu: 250m, memory: 1Gi }
      volumes:
        - { name: certs, secret: { secretName: storage-shard-certs } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 50Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: storage-shard
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: storage-shard }
