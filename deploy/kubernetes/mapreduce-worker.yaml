# node.patch.yaml adds the image, the probes, the security context and the mounts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mapreduce-worker
spec:
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/component: mapreduce-worker }
  template:
    metadata:
      labels: { app.kubernetes.io/component: mapreduce-worker }
    spec:
      serviceAccountName: jobs
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/component: mapreduce-worker }
      # Makes the pause container collect the processes that a job leaves behind.
      shareProcessNamespace: true
      containers:
        - name: node
          command: [synod-mapreduce-worker]
          envFrom: [{ secretRef: { name: jobs-s3, optional: true } }]
          env:
            # The limits for memory and disk below are for this number of tasks.
            - name: SYNOD_SLOTS
              value: '2'
          ports:
            - { name: client, containerPort: 2900 }
            - { name: http, containerPort: 3900 }
          resources:
            # A worker plans with its whole limit, so all of it is reserved: 2 GiB for each task, and 1 GiB for the worker itself.
            requests: { cpu: 250m, memory: 5Gi }
            limits: { memory: 5Gi }
      volumes:
        - { name: certs, secret: { secretName: mapreduce-worker-certs } }
        # The service stores nothing that the cluster needs. A task may have 64 GiB of temporary files; 32 GiB are for finished maps.
        - { name: data, emptyDir: { sizeLimit: 160Gi } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mapreduce-worker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: mapreduce-worker }
