version: v2
lint:
  use:
    - STANDARD
  except:
    # The services are named by the architecture, and grpcurl users type these names: Storage, not StorageService.
    - SERVICE_SUFFIX
  # Contracts that others wrote and that we must match byte for byte: etcd's and gRPC's own. Their names and shapes are not ours to
  # choose, so nothing of them is linted.
  ignore:
    - etcdserverpb
    - mvccpb
    - authpb
    - leasepb
    - v3lockpb
    - v3electionpb
    - grpc
# Against the protos of every release: nothing that was ever released may vanish from its package, or change its bytes or its JSON.
breaking:
  use:
    - PACKAGE
