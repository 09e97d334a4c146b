import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { serviceDefinition } from '@synod/messages';
import { silentLog } from '@synod/runtime';
import { GrpcChannels } from '../channels';
import { GrpcServer } from '../grpc-server';
import { type IssuedCertificates, issueCertificates } from '../testing/issued-certificates';
import { TlsMaterial } from '../tls/tls-material';

const { Check } = serviceDefinition('grpc.health.v1.Health');
const CONNECT_MS = 1_000;

let certificates: IssuedCertificates;
const open: { close(): unknown }[] = [];

beforeAll(async () => {
  certificates = await issueCertificates();
});
afterEach(async () => {
  for (const each of open.splice(0).reverse()) await each.close();
});
afterAll(() => rmSync(certificates.folder, { recursive: true }));

function materials(): { server: TlsMaterial; client: TlsMaterial } {
  const file = (path: string) => ({ path, name: path });
  const identity = { cert: file(certificates.server.cert), key: file(certificates.server.key) };
  const server = new TlsMaterial({ identity }, silentLog);
  const client = new TlsMaterial({ ca: file(certificates.ca) }, silentLog);
  open.push(server, client);
  return { server, client };
}

/** Starts a server behind a proxy that accepts its first `lost` connections, and never answers or closes them. */
async function startLink(kind: string, lost: number) {
  const tls = kind === 'plain' ? undefined : materials();
  const server = new GrpcServer({ log: silentLog, fault: () => undefined });
  const { port } = await server.listen('127.0.0.1:0', tls?.server);
  const accepted: Socket[] = [];
  const proxy = createServer((socket) => {
    socket.on('error', () => undefined);
    if (accepted.push(socket) <= lost) socket.resume();
    else socket.pipe(connect(port, '127.0.0.1').on('error', () => socket.destroy())).pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const channels = new GrpcChannels({ connectTimeoutMs: CONNECT_MS }, tls && { material: tls.client });
  open.push({ close: () => server.stop({ drainMs: 0 }) }, proxy, channels);
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  return { accepted, check: () => channels.callUnary(address, Check, {}, { deadlineMs: 10 * CONNECT_MS }) };
}

describe.each(['plain', 'encrypted'])('%s connections', (kind) => {
  it('a handshake without an answer fails its calls as not sent, and later calls get a new connection', async () => {
    const { accepted, check } = await startLink(kind, 1);
    const failed = check();
    await expect(failed).rejects.toThrow('the server did not answer');
    await expect(failed).rejects.toMatchObject({ kind: 'unavailable' });
    while (!(await check().then(Boolean, () => false))) await sleep(20);
    expect(accepted[0]?.closed).toBe(true);
  }, 30_000);

  it('an open connection outlives the limit', async () => {
    const { accepted, check } = await startLink(kind, 0);
    await check();
    await sleep(2 * CONNECT_MS);
    await check();
    expect(accepted).toHaveLength(1);
  }, 30_000);
});
