import { connect as connectHttp2, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import * as fc from 'fast-check';
import { MEMBER_METHODS } from './member-methods';
import { TestCluster, type TestMember } from './test-cluster';

/** Seed of the random messages, from the environment variable `SYNOD_FUZZ_SEED`. */
const SEED = Number(process.env['SYNOD_FUZZ_SEED'] ?? 1);
const MESSAGES = Number(process.env['SYNOD_FUZZ_MESSAGES'] ?? 12);
/** Timeout for calls that could otherwise run forever, such as streams and lock waits. */
const CALL_TIMEOUT_MS = 300;

const KV = serviceDefinition('etcdserverpb.KV');
const channels = new GrpcChannels();
let cluster: TestCluster;
let member: TestMember;
let session: ClientHttp2Session;

beforeAll(async () => {
  cluster = await TestCluster.start(1);
  [member] = cluster.members as [TestMember];
  session = connectHttp2(`http://${member.address}`);
  for (const key of ['a', 'b', 'c']) await put(key);
});

afterAll(async () => {
  channels.close();
  session.destroy();
  await cluster.destroy();
});

const options = { deadlineMs: 10_000 };

function put(key: string): Promise<unknown> {
  return channels.callUnary(member.address, KV.Put, { key: Buffer.from(key), value: Buffer.from(key) }, options);
}

/** Returns the clients' keys and values as text. Leaves out keys with a lease, because they may expire. */
async function contents(): Promise<string> {
  const request = { key: Buffer.from([1]), rangeEnd: Buffer.from([0]) };
  const { kvs } = await channels.callUnary(member.address, KV.Range, request, options);
  return JSON.stringify(kvs.filter(({ lease }) => lease === '0'));
}

const garbage = fc.uint8Array({ minLength: 1, maxLength: 200 }).map((bytes) => Buffer.from(bytes));
/** Random well-formed protobuf message. Its field numbers are small, so they often match real fields of the API. */
const { message: wellFormed } = fc.letrec<{ message: Buffer; field: Buffer }>((tie) => ({
  field: fc.oneof(
    { maxDepth: 3 },
    fc.tuple(fc.integer({ min: 1, max: 9 }), varint()).map(([field, value]) => Buffer.concat([tag(field, 0), value])),
    fc.tuple(fc.integer({ min: 1, max: 9 }), garbage).map(([field, bytes]) => prefixed(field, bytes)),
    fc.tuple(fc.integer({ min: 1, max: 9 }), fc.string()).map(([field, text]) => prefixed(field, Buffer.from(text))),
    fc.tuple(fc.integer({ min: 1, max: 9 }), tie('message')).map(([field, inner]) => prefixed(field, inner)),
  ),
  message: fc.array(tie('field'), { maxLength: 5 }).map((fields) => Buffer.concat(fields)),
}));
const truncated = wellFormed.filter(({ length }) => length > 1).map((bytes) => bytes.subarray(0, -1));
const messages = fc.oneof(garbage, wellFormed, wellFormed, truncated, fc.constant(Buffer.alloc(0)));

function varint(): fc.Arbitrary<Buffer> {
  const small = fc.nat(3).map((value) => Buffer.from([value]));
  return fc.oneof(
    small,
    fc
      .constantFrom('7f', 'ffffffff0f', 'ffffffffffffffffff01', 'feffffffffffffffff01')
      .map((hex) => Buffer.from(hex, 'hex')),
  );
}

function tag(field: number, wireType: number): Buffer {
  return Buffer.from([(field << 3) | wireType]);
}

function prefixed(field: number, bytes: Buffer): Buffer {
  const length = bytes.length < 128 ? [bytes.length] : [(bytes.length & 0x7f) | 0x80, bytes.length >> 7];
  return Buffer.concat([tag(field, 2), Buffer.from(length), bytes]);
}

/**
 * Sends bytes as a request.
 * @returns the status of the call, or undefined if the test cancelled it
 */
function send(address: string, path: string, bytes: Buffer): Promise<{ code: number; details: string } | undefined> {
  return new Promise((resolve) => {
    const call = channels.openBytes(address, path);
    const timer = setTimeout(() => {
      call.cancel();
      resolve(undefined);
    }, CALL_TIMEOUT_MS);
    call.on('data', () => undefined);
    call.on('error', () => undefined);
    call.on('status', ({ code, details }: { code: number; details: string }) => {
      clearTimeout(timer);
      resolve({ code, details });
    });
    call.write(bytes);
    call.end();
  });
}

const PATHS = MEMBER_METHODS.map(({ service, method }) => `/${service}/${method}`);
const STREAM = '/synod.consensus.v1.KvStream/Exchange';
/** gRPC status INTERNAL, which clients receive if a handler throws an unexpected exception. */
const INTERNAL = 13;
const UNDECODABLE = /^grpc: (error unmarshalling request:|failed to unmarshal the received message) /;

it('every call answers malformed requests, and a rejected request changes nothing', async () => {
  const ended = new Set<number>();
  for (const [index, path] of PATHS.entries()) {
    let before = await contents();
    for (const bytes of await fc.sample(messages, { numRuns: MESSAGES, seed: SEED + index })) {
      const outcome = await send(member.address, path, bytes);
      const after = await contents();
      if (outcome !== undefined) {
        ended.add(outcome.code);
        const shown = `${path} ${bytes.toString('hex')} ended with ${outcome.code} ${outcome.details}`;
        if (!UNDECODABLE.test(outcome.details)) expect([shown, outcome.code]).not.toEqual([shown, INTERNAL]);
        if (outcome.code !== 0) expect([shown, after]).toEqual([shown, before]);
      }
      before = after;
    }
  }
  // Require at least four different statuses: OK, INVALID_ARGUMENT, NOT_FOUND and FAILED_PRECONDITION. If one early check rejected every
  // message, there would be fewer.
  expect(ended.size).toBeGreaterThanOrEqual(4);
  expect(await put('after')).toMatchObject({});
});

/**
 * Encodes a gRPC message frame.
 * @param claimed message size that the frame header states; a test may pass a wrong size
 */
function frame(message: Buffer, claimed = message.length, compressed = 0): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt8(compressed);
  head.writeUInt32BE(claimed, 1);
  return Buffer.concat([head, message]);
}

/**
 * Calls a method with exactly these bytes as the HTTP/2 body.
 * @returns status and text of the answer
 */
function sendBody(path: string, body: Buffer, headers: Record<string, string> = {}): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    });
    const answer: IncomingHttpHeaders = {};
    for (const headers of ['response', 'trailers']) {
      stream.on(headers, (all: IncomingHttpHeaders) => void Object.assign(answer, all));
    }
    stream.on('error', reject);
    stream.on('close', () =>
      resolve([Number(answer['grpc-status']), decodeURIComponent(String(answer['grpc-message'] ?? ''))]),
    );
    stream.resume();
    stream.end(body);
  });
}

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const TXN = '/etcdserverpb.KV/Txn';
const WATCH = '/etcdserverpb.Watch/Watch';
const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';
const ALARM = '/etcdserverpb.Maintenance/Alarm';
const LONGER_THAN_IT_IS = Buffer.from('0a0561', 'hex');
const key = prefixed(1, Buffer.from('k'));
const putOf = (bytes: number): Buffer =>
  Buffer.concat([key, Buffer.from([0x12]), varintOf(bytes), Buffer.alloc(bytes)]);
const compareOf = (...fields: Buffer[]): Buffer =>
  frame(prefixed(1, Buffer.concat([...fields, prefixed(3, Buffer.from('k'))])));
const MIB = 1024 * 1024;
const call = (reason: string): string => `grpc: error unmarshalling request: ${reason}`;
const stream = (reason: string): string => `grpc: failed to unmarshal the received message ${reason}`;

function varintOf(value: number): Buffer {
  const bytes: number[] = [];
  for (let rest = value; ; rest >>>= 7) {
    bytes.push(rest > 127 ? (rest & 127) | 128 : rest);
    if (rest <= 127) return Buffer.from(bytes);
  }
}

// The expected status and text are the answers of etcd 3.4 to the same requests. The README lists the exceptions.
it.each<[string, string, Buffer, number, string]>([
  ['a call that ends in a field', RANGE, frame(LONGER_THAN_IT_IS), 13, call('unexpected EOF')],
  ['a call that ends in a tag', '/v3lockpb.Lock/Lock', frame(Buffer.from('ff', 'hex')), 13, call('unexpected EOF')],
  [
    'a field of an unknown type',
    '/etcdserverpb.Auth/UserAdd',
    frame(Buffer.from('7f', 'hex')),
    13,
    call('proto: illegal wireType 7'),
  ],
  ['a watch that ends in a field', WATCH, frame(LONGER_THAN_IT_IS), 13, stream('unexpected EOF')],
  ['a keep-alive that ends in a tag', KEEP_ALIVE, frame(Buffer.from('ff', 'hex')), 13, stream('unexpected EOF')],
  [
    'a call with a stream of answers that ends in a field',
    '/v3electionpb.Election/Observe',
    frame(LONGER_THAN_IT_IS),
    13,
    stream('unexpected EOF'),
  ],
  ['a request of 1.6 MiB', PUT, frame(putOf(1.6 * MIB)), 3, 'etcdserver: request is too large'],
  [
    'a message of 2.2 MiB',
    PUT,
    frame(putOf(2306867)),
    8,
    'grpc: received message larger than max (2306875 vs. 2097152)',
  ],
  [
    'a message with a claimed size of 3 GiB',
    PUT,
    frame(key, 3 * 2 ** 30),
    8,
    'grpc: received message larger than max (3221225472 vs. 2097152)',
  ],
  [
    'a watch of 2.2 MiB',
    WATCH,
    frame(putOf(2306867)),
    8,
    'grpc: received message larger than max (2306875 vs. 2097152)',
  ],
  ['an unknown method', '/etcdserverpb.KV/Steal', frame(key), 12, 'unknown method Steal for service etcdserverpb.KV'],
  ['a service that is none', '/no.such/Service', frame(key), 12, 'unknown service no.such'],
  [
    'a compressed message that names no encoding',
    RANGE,
    frame(key, key.length, 1),
    13,
    'grpc: compressed flag set with identity or empty encoding',
  ],
  // For the following requests, Synod's answers differ from etcd's.
  ['a path of one part', '/nosuch', frame(key), 12, 'malformed method name: "/nosuch"'],
  ['a call that ends in a message', RANGE, frame(key, 9), 13, 'the request stream ended in the midst of a message'],
  ['a watch that ends in a message', WATCH, frame(key, 9), 13, 'the request stream ended in the midst of a message'],
  ['a call of no message', RANGE, Buffer.alloc(0), 12, 'the call has no request message'],
  [
    'an unknown comparison result',
    TXN,
    compareOf(Buffer.from([0x08, 9])),
    3,
    'a comparison has a target or a result that this release does not know',
  ],
  [
    'an unknown comparison target',
    TXN,
    compareOf(Buffer.from([0x10, 9])),
    3,
    'a comparison has a target or a result that this release does not know',
  ],
  [
    'an unknown sort order',
    RANGE,
    frame(Buffer.concat([key, Buffer.from([0x28, 9])])),
    3,
    'etcdserver: invalid sort option',
  ],
  [
    'an unknown sort target',
    RANGE,
    frame(Buffer.concat([key, Buffer.from([0x30, 9])])),
    3,
    'etcdserver: invalid sort option',
  ],
  [
    'an unknown action on alarms',
    ALARM,
    frame(Buffer.from([0x08, 9])),
    3,
    'an alarm has a type or an action that this release does not know',
  ],
])('%s is rejected', async (_, path, body, code, text) => {
  const before = await contents();
  expect(await sendBody(path, body)).toEqual([code, text]);
  expect(await contents()).toBe(before);
});

it('undecodable bytes get the error text of etcd on every call, with another text for streams', async () => {
  const services = [...new Set(MEMBER_METHODS.map(({ service }) => service))].filter(
    (name) => !name.startsWith('synod.'),
  );
  for (const service of services) {
    const methods: Readonly<
      Record<string, Pick<MethodDefinition<MessageShape, MessageShape>, 'path' | 'requestStream' | 'responseStream'>>
    > = serviceDefinition(service);
    for (const { path, requestStream, responseStream } of Object.values(methods)) {
      const answer = (requestStream || responseStream ? stream : call)('unexpected EOF');
      expect([path, await sendBody(path, frame(Buffer.from('ff', 'hex')))]).toEqual([path, [13, answer]]);
    }
  }
});

it('an unknown encoding gets the error text of etcd; services of Synod have texts of their own', async () => {
  const body = frame(key, key.length, 1);
  expect(await sendBody(RANGE, body, { 'grpc-encoding': 'snappy' })).toEqual([
    12,
    'grpc: Decompressor is not installed for grpc-encoding "snappy"',
  ]);
  expect(await sendBody(STREAM, frame(LONGER_THAN_IT_IS))).toEqual([
    3,
    `a request to ${STREAM} cannot be decoded; its bytes are not of the type that the method takes`,
  ]);
});

it('random bytes on any port do not harm a member', async () => {
  const before = await contents();
  const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  const noise = await fc.sample(fc.uint8Array({ minLength: 1, maxLength: 4_000 }), { numRuns: 20, seed: SEED });
  const { client, peer, http } = member.ports;
  for (const port of [client, peer, http]) {
    for (const bytes of noise) {
      await sendNoise(port, Buffer.from(bytes));
      await sendNoise(port, Buffer.concat([preface, bytes]));
    }
    await sendNoise(port, Buffer.from('GET / HTTP/1.1\r\n\r\n'));
  }
  expect(await contents()).toBe(before);
});

it('random messages on the peer port do not harm a member', async () => {
  const before = await contents();
  const address = `127.0.0.1:${member.ports.peer}`;
  const paths = ['/synod.peer.v1.Peer/Exchange', '/synod.consensus.v1.Forward/Exchange', '/synod.peer.v1.Peer/Found'];
  // Requests to append undecodable commands to the log. If the leader appended them, no member could apply them.
  const propose = (command: Buffer): Buffer =>
    prefixed(1, Buffer.concat([tag(1, 0), Buffer.from([1]), prefixed(2, prefixed(1, command))]));
  const commands = (await fc.sample(garbage, { numRuns: MESSAGES, seed: SEED })).map(propose);
  for (const path of paths) {
    for (const bytes of [...(await fc.sample(messages, { numRuns: 2 * MESSAGES, seed: SEED })), ...commands]) {
      await send(address, path, bytes);
    }
  }
  expect(await contents()).toBe(before);
  expect(await put('still there')).toMatchObject({});
});

/** Sends bytes to a TCP port and waits until the server closes the connection. */
function sendNoise(port: number, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const socket = connectSocket(port, '127.0.0.1', () => socket.write(bytes));
    socket.setTimeout(30, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('data', () => undefined);
    socket.on('close', () => resolve());
  });
}
