# Three nodes of each service on three or more Kubernetes nodes, with TLS and users. See README.md in this folder.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The namespace is part of the host names in the certificates and in SYNOD_INITIAL_CLUSTER.
namespace: synod
images:
  - { name: synod, newName: synod, newTag: latest }

resources:
  - namespace.yaml
  - consensus.yaml
  - storage-shard.yaml
  - txn-coordinator.yaml
  - mapreduce-master.yaml
  - mapreduce-worker.yaml
  - console.yaml
  - admin.yaml
  - backup.yaml
# For jobs over files, if a storage class offers ReadWriteMany:
# components: [job-folder]
patches:
  - path: node.patch.yaml
    target: { kind: StatefulSet }

# Nodes load renewed certificates while they run, so the secrets keep their names.
generatorOptions:
  disableNameSuffixHash: true
configMapGenerator:
  - name: authority
    files: [certs/ca.pem]
secretGenerator:
  - name: root-certs
    files: [certs/users/root.pem, certs/users/root.key]
  - name: console-certs
    files: [certs/nodes/console.pem, certs/nodes/console.key]
  - name: consensus-certs
    files:
      - certs/nodes/consensus-1.pem
      - certs/nodes/consensus-1.key
      - certs/nodes/consensus-2.pem
      - certs/nodes/consensus-2.key
      - certs/nodes/consensus-3.pem
      - certs/nodes/consensus-3.key
  - name: storage-shard-certs
    files:
      - certs/nodes/storage-shard-1.pem
      - certs/nodes/storage-shard-1.key
      - certs/nodes/storage-shard-2.pem
      - certs/nodes/storage-shard-2.key
      - certs/nodes/storage-shard-3.pem
      - certs/nodes/storage-shard-3.key
  - name: txn-coordinator-certs
    files:
      - certs/nodes/txn-coordinator-1.pem
      - certs/nodes/txn-coordinator-1.key
      - certs/nodes/txn-coordinator-2.pem
      - certs/nodes/txn-coordinator-2.key
      - certs/nodes/txn-coordinator-3.pem
      - certs/nodes/txn-coordinator-3.key
  - name: mapreduce-master-certs
    files:
      - certs/nodes/mapreduce-master-1.pem
      - certs/nodes/mapreduce-master-1.key
      - certs/nodes/mapreduce-master-2.pem
      - certs/nodes/mapreduce-master-2.key
      - certs/nodes/mapreduce-master-3.pem
      - certs/nodes/mapreduce-master-3.key
  - name: mapreduce-worker-certs
    files:
      - certs/nodes/mapreduce-worker-1.pem
      - certs/nodes/mapreduce-worker-1.key
      - certs/nodes/mapreduce-worker-2.pem
      - certs/nodes/mapreduce-worker-2.key
      - certs/nodes/mapreduce-worker-3.pem
      - certs/nodes/mapreduce-worker-3.key
