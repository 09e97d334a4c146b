"""Provokes a long error, and prints the status that gRPC's C core reports."""

import json
import sys

import grpc

from synod.store.v1 import store_pb2, store_pb2_grpc

store = store_pb2_grpc.StoreStub(grpc.insecure_channel(sys.argv[1]))
try:
    store.ConfigureQueue(store_pb2.ConfigureQueueRequest(queue="mail", changes=json.dumps({"错 " * 20_000: 1})), timeout=60)
except grpc.RpcError as error:
    print(error.code().name)
