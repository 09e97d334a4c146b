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
  # Releases up to 0.4.0 lack these options, and buf takes their addition for a change. protos.spec.ts holds their values.
  ignore_only:
    FILE_SAME_GO_PACKAGE:
      - synod
    FILE_SAME_JAVA_OUTER_CLASSNAME:
      - synod
    FILE_SAME_JAVA_PACKAGE:
      - synod
    # The Java stubs of this file did not compile in 0.4.0.
    FILE_SAME_JAVA_MULTIPLE_FILES:
      - synod/store/v1/store.proto
