apiVersion: v1
kind: Namespace
metadata:
  name: synod
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Gives each node the name POD.nodes.synod.svc. Clients connect to single nodes, so there is no load balancer.
apiVersion: v1
kind: Service
metadata:
  name: nodes
spec:
  clusterIP: None
  # A node becomes ready only after it has found the others.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: synod
---
# Accounts to which a cloud can give a role for S3. They have no rights in Kubernetes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: jobs
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: backup
