"""Writes a record through generated stubs, and reads the reason of an error. docs/develop/grpc.md generates the stubs.

    python3 client.py COORDINATOR
"""

import json
import sys
from datetime import datetime, timezone

import grpc
from google.rpc import error_details_pb2
from grpc_status import rpc_status

from synod.store.v1 import store_pb2, store_pb2_grpc

store = store_pb2_grpc.StoreStub(grpc.insecure_channel(sys.argv[1]))
store.DeclareCollection(store_pb2.DeclareCollectionRequest(collection="visits", key=["id"]), timeout=60)

now = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
insert = {"collection": "visits", "insert": json.dumps({"id": "python", "at": {"$date": now}})}

# Inserts the record unless it exists. `else` is a keyword, so a dictionary passes it.
exists = {"record": {"collection": "visits", "key": json.dumps({"id": "python"})}, "exists": True}
request = store_pb2.ExecuteRequest(conditions=[exists], **{"else": [{"write_record": insert}]})
for result in store.Execute(request, timeout=30).results:
    print(result.written.json)

try:
    store.WriteRecord(store_pb2.WriteRecordRequest(write=insert), timeout=30)
except grpc.RpcError as error:
    status, info = rpc_status.from_call(error), error_details_pb2.ErrorInfo()
    if status is None or not status.details[0].Unpack(info):
        raise
    print(info.reason, info.metadata["collection"])
