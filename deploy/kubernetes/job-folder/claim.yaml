# Inputs and outputs of jobs. User 10001 must be able to write to the volume.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: jobs
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 50Gi }
