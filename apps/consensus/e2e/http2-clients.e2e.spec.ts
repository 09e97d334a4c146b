import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { Client, credentials } from '@grpc/grpc-js';
import { finished, PYTHON, whereInstalled, wherePythonHas } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { TestAuthority } from '@synod/test-authority';
import { Etcdctl } from './etcdctl';
import { TestCluster } from './test-cluster';

const { Put, Range } = serviceDefinition('etcdserverpb.KV');
const REQUESTS = 200;
/** Value large enough to need many HTTP/2 frames and several flow-control window updates in each direction. */
const LARGE = Buffer.alloc(1_000_000, 'x');

/**
 * Python script that uses grpcio to put and read a value and to open a watch. Its arguments are the server address and the CA file (empty
 * for plaintext).
 */
const PYTHON_CLIENT = `
import grpc, sys
address, ca = sys.argv[1:]
channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(open(ca, 'rb').read())) if ca else grpc.insecure_channel(address)
def field(number, value):
    size, length = len(value), b''
    while size > 127: length += bytes([size & 127 | 128]); size >>= 7
    return bytes([number << 3 | 2]) + length + bytes([size]) + value
value = b'y' * 1000000
channel.unary_unary('/etcdserverpb.KV/Put')(field(1, b'python') + field(2, value), timeout=20)
answer, call = channel.unary_unary('/etcdserverpb.KV/Range').with_call(field(1, b'python'), timeout=20, metadata=[('x-trace-id', 'py-1')])
assert value in answer
assert ('x-trace-id', 'py-1') in [tuple(each) for each in call.trailing_metadata()]
watch = channel.stream_stream('/etcdserverpb.Watch/Watch')(iter([field(1, field(1, b'python'))]), timeout=20)
assert next(watch)
watch.cancel()
try:
    channel.unary_unary('/etcdserverpb.KV/Put')(b'', timeout=20)
except grpc.RpcError as error:
    print(error.code().name, error.details())
`;

let cluster: TestCluster;
let authority: TestAuthority;
let ca: string;

beforeAll(async () => {
  // One member listens on two client ports: with and without TLS.
  cluster = await TestCluster.plan(1);
  authority = await TestAuthority.create('clients');
  ca = authority.write(cluster.folder, 'ca');
  const { cert, key } = await authority.issue(cluster.folder, 'server');
  const [member] = cluster.members;
  if (member === undefined) throw new Error('the cluster has no member');
  const urls = [`http://${address('http')}`, `https://${address('https')}`].join();
  const peer = `http://127.0.0.1:${member.ports.peer}`;
  member.run([
    ...['--name', member.id, '--data-dir', member.folder, '--initial-cluster', `${member.id}=${peer}`],
    ...['--listen-client-urls', urls, '--advertise-client-urls', urls],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--cert-file', cert, '--key-file', key],
  ]);
  await cluster.ready();
});
afterAll(() => cluster.destroy());

/** Returns the member's client address for a URL scheme. For `https`, this test reuses the port `ports.http`. */
function address(scheme: string, host = '127.0.0.1'): string {
  const ports = cluster.members[0]?.ports;
  return `${host}:${scheme === 'http' ? ports?.client : ports?.http}`;
}

/** Returns a gRPC message with its header. */
function framed(message: Buffer): Buffer {
  const header = Buffer.alloc(5);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

const SCHEMES = ['http', 'https'];

it.each(SCHEMES)('serves grpc-js over %s', async (scheme) => {
  const secure = scheme === 'https' ? credentials.createSsl(readFileSync(ca)) : credentials.createInsecure();
  const client = new Client(address(scheme, 'localhost'), secure);
  const call = <Request, Response>(
    method: { path: string; requestSerialize(request: Request): Buffer; responseDeserialize(bytes: Buffer): Response },
    request: Request,
  ): Promise<Response> =>
    new Promise((resolve, reject) => {
      const { path, requestSerialize, responseDeserialize } = method;
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, response) => {
        if (response === undefined) reject(error ?? new Error('no response'));
        else resolve(response);
      });
    });
  const key = Buffer.from(`grpc-js-${scheme}`);
  await call(Put, { key, value: LARGE });
  expect((await call(Range, { key })).kvs[0]?.value.equals(LARGE)).toBe(true);
  client.close();
});

it.each(SCHEMES)('serves node:http2 over %s', async (scheme) => {
  const session = connect(`${scheme}://${address(scheme, 'localhost')}`, { ca: authority.pem });
  const post = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
  const stream = session.request({ ...post, ':path': Put.path });
  const trailers = new Promise((resolve) => stream.once('trailers', resolve));
  stream.resume().end(framed(Put.requestSerialize({ key: Buffer.from('node'), value: LARGE })));
  expect(await trailers).toMatchObject({ 'grpc-status': '0' });
  session.close();
});

whereInstalled('etcdctl', 'the HTTP/2 layer with grpc-go', () => {
  it.each(SCHEMES)('serves etcdctl over %s', async (scheme) => {
    const flags = scheme === 'https' ? ['--cacert', ca] : [];
    const etcdctl = new Etcdctl(() => [`${scheme}://${address(scheme)}`], flags);
    expect((await etcdctl.run(['put', 'go'], { input: LARGE })).output).toBe('OK\n');
    expect((await etcdctl.output('get', 'go', '--print-value-only')).length).toBe(LARGE.length + 1);
  });
});

wherePythonHas('grpc', "the HTTP/2 layer with Python's grpcio", () => {
  it.each(SCHEMES)('serves grpcio over %s', async (scheme) => {
    const args = ['-c', PYTHON_CLIENT, address(scheme), scheme === 'https' ? ca : ''];
    expect((await finished(PYTHON, args)).output).toBe('INVALID_ARGUMENT etcdserver: key is not provided\n');
  });
});

whereInstalled('curl', 'the HTTP/2 layer with curl', () => {
  it.each(SCHEMES)('serves curl over %s', async (scheme) => {
    const flags = [
      '--silent',
      '--show-error',
      '--cacert',
      ca,
      scheme === 'http' ? '--http2-prior-knowledge' : '--http2',
    ];
    const url = `${scheme}://${address(scheme)}`;
    const version = await finished('curl', [...flags, '--write-out', ' HTTP/%{http_version}', `${url}/version`]);
    expect(version.output).toMatch(/"etcdserver".* HTTP\/2$/s);
    const grpc = ['--header', 'content-type: application/grpc', '--header', 'te: trailers', '--data-binary', '@-'];
    const input = framed(Put.requestSerialize({ key: Buffer.from('curl'), value: LARGE }));
    const put = await finished('curl', [...flags, ...grpc, '--include', `${url}${Put.path}`], { input });
    expect(put.output).toContain('grpc-status: 0');
  });
});

whereInstalled('h2load', 'the HTTP/2 layer with h2load', () => {
  it.each(SCHEMES)('serves h2load over %s', async (scheme) => {
    const data = `${cluster.folder}/request`;
    const headers = ['--header', 'content-type: application/grpc', '--header', 'te: trailers'];
    await finished('tee', [data], { input: framed(Range.requestSerialize({ key: Buffer.from('none') })) });
    const load = ['--requests', String(REQUESTS), '--clients', '4', '--max-concurrent-streams', '20', '--data', data];
    const { output } = await finished('h2load', [...load, ...headers, `${scheme}://${address(scheme)}${Range.path}`]);
    expect(output).toContain(`${REQUESTS} succeeded, 0 failed, 0 errored, 0 timeout`);
  });
});
