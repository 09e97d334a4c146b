# node.patch.yaml adds the image, the probes, the security context and the mounts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mapreduce-master
spec:
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/component: mapreduce-master }
  template:
    metadata:
      labels: { app.kubernetes.io/component: mapreduce-master }
    spec:
      serviceAccountName: jobs
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/component: mapreduce-master }
      containers:
        - name: node
          command: [synod-mapreduce-master]
          envFrom: [{ secretRef: { name: jobs-s3, optional: true } }]
          ports:
            - { name: client, containerPort: 2800 }
            - { name: http, containerPort: 3800 }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
      volumes:
        - { name: certs, secret: { secretName: mapreduce-master-certs } }
        # The service stores nothing that the cluster needs.
        - { name: data, emptyDir: {} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mapreduce-master
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: mapreduce-master }
