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
# Against the protos of the latest release: nothing may change its bytes or its JSON. A field or a value may go if its number and its name are
# reserved. Anything else may go only if tools/contracts/released.mjs lists it.
breaking:
  use:
    - PACKAGE
    - ENUM_VALUE_NO_DELETE_UNLESS_NAME_RESERVED
    - ENUM_VALUE_NO_DELETE_UNLESS_NUMBER_RESERVED
    - FIELD_NO_DELETE_UNLESS_NAME_RESERVED
    - FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED
  except:
    - ENUM_VALUE_NO_DELETE
    - FIELD_NO_DELETE
