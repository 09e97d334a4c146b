# Shares the folder /srv/jobs between the masters, the workers and the pod `admin`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - claim.yaml
patches:
  - target: { kind: StatefulSet, name: 'mapreduce-.*' }
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: any }
      spec:
        template:
          spec:
            containers:
              - name: node
                env:
                  - { name: SYNOD_JOB_FOLDERS, value: /srv/jobs }
                  - { name: SYNOD_SCRATCH, value: /srv/jobs/.scratch }
                volumeMounts: [{ name: jobs, mountPath: /srv/jobs }]
            volumes: [{ name: jobs, persistentVolumeClaim: { claimName: jobs } }]
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: admin }
      spec:
        template:
          spec:
            containers:
              - name: admin
                volumeMounts: [{ name: jobs, mountPath: /srv/jobs }]
            volumes: [{ name: jobs, persistentVolumeClaim: { claimName: jobs } }]
