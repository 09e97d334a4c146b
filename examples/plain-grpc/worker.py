"""Worker that counts the words of messages such as {"text": "to be or not"}. It needs only Debian's python3-grpcio.

    python3 worker.py QUEUE COORDINATOR...

It reads SYNOD_NAMESPACE. For a secure cluster, set SYNOD_CERTS_DIR and SYNOD_USER, a user with a certificate.
"""

import itertools
import json
import os
import pathlib
import sys
import threading
import time
import uuid

import grpc
from google.protobuf import descriptor_pb2, empty_pb2, json_format, message_factory, unknown_fields

PACKAGE = "synod.store.v1"
LEASE_MS = 10_000
WAIT_MS = 20_000
Code = grpc.StatusCode
# After these, another try may succeed. The request id makes it safe, even if the first try has taken effect.
TRANSIENT = {Code.UNAVAILABLE, Code.UNKNOWN, Code.DEADLINE_EXCEEDED, Code.CANCELLED, Code.RESOURCE_EXHAUSTED, Code.ABORTED}
RETRY_SECONDS = 120


class Store:
    """Calls the service Store with dictionaries, at whichever coordinator answers."""

    def __init__(self, addresses):
        self.channels = itertools.cycle([connect(address) for address in addresses])
        self.channel = next(self.channels)
        namespace = os.environ.get("SYNOD_NAMESPACE")
        self.headers = [] if namespace is None else [("synod-namespace", namespace)]
        self.types = self.retrying(load_types)

    def call(self, method, **fields):
        request_type, response_type = (self.types[f"{PACKAGE}.{method}{end}"] for end in ("Request", "Response"))
        if "request_id" in request_type.DESCRIPTOR.fields_by_name:
            fields["request_id"] = str(uuid.uuid4())
        request = json_format.ParseDict(fields, request_type()).SerializeToString()
        path, timeout = f"/{PACKAGE}.Store/{method}", 10 + fields.get("wait_ms", 0) / 1000
        answer = self.retrying(lambda channel: channel.unary_unary(path)(request, timeout, self.headers))
        return response_type.FromString(answer)

    def retrying(self, send):
        end = time.monotonic() + RETRY_SECONDS
        while True:
            try:
                return send(self.channel)
            except grpc.RpcError as error:
                if error.code() not in TRANSIENT or time.monotonic() > end:
                    raise
                self.channel = next(self.channels)
                time.sleep(0.2)


def connect(address):
    if "SYNOD_CERTS_DIR" not in os.environ:
        return grpc.insecure_channel(address)
    certs, user = pathlib.Path(os.environ["SYNOD_CERTS_DIR"]), os.environ["SYNOD_USER"]
    files = ["ca.pem", f"users/{user}.key", f"users/{user}.pem"]
    return grpc.secure_channel(address, grpc.ssl_channel_credentials(*((certs / file).read_bytes() for file in files)))


def load_types(channel):
    """Fetches the message types by reflection. A larger program would generate them from store.proto with protoc."""
    symbol = f"{PACKAGE}.Store".encode()
    question = bytes([4 << 3 | 2, len(symbol)]) + symbol  # Field 4 is file_containing_symbol.
    reflect = channel.stream_stream("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo")
    [answer] = reflect(iter([question]), 10)
    fields = unknown_fields.UnknownFieldSet(empty_pb2.Empty.FromString(answer))
    [files] = [field.data for field in fields if field.field_number == 4]  # Field 4 lists the files.
    return message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(files).file)


def count_words(data):
    return len(data["text"].split())


def keep_lease(store, attempt, done):
    try:
        while not done.wait(LEASE_MS / 3000):
            store.call("Extend", **attempt)
    except grpc.RpcError:
        pass  # If the lease is lost, the acknowledgement fails too.


def process(store, queue, message):
    attempt = {"queue": queue, "receipt": message.receipt}
    done = threading.Event()
    threading.Thread(target=keep_lease, args=(store, attempt, done), daemon=True).start()
    try:
        words = count_words(json.loads(message.data))
    except Exception as error:
        dead = store.call("Fail", **attempt, error=repr(error)).dead
        return "is a dead letter" if dead else "has failed"
    finally:
        done.set()
    # The total commits with the acknowledgement, so each message counts exactly once.
    total = {"increment": {"key": "words/total", "by": words}}
    store.call("Execute", then=[total, {"acknowledge": {**attempt, "result": json.dumps(words)}}])
    return f"has {words} words"


def main(queue, *addresses):
    store = Store(addresses)
    while True:
        for message in store.call("Take", queue=queue, wait_ms=WAIT_MS, lease_ms=LEASE_MS).messages:
            try:
                print(message.id, process(store, queue, message), flush=True)
            except grpc.RpcError as error:
                if error.code() != Code.FAILED_PRECONDITION:
                    raise
                print(message.id, error.details(), file=sys.stderr)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    try:
        main(*sys.argv[1:])
    except KeyboardInterrupt:
        pass
    except grpc.RpcError as error:
        sys.exit(f"{error.code().name}: {error.details()}")
