import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect as connectPlain } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connect, type ConnectionOptions, createServer, type TLSSocket } from 'node:tls';
import { type CertificateFiles, CertsFolder, DAY_MS, type Holder, validFor } from '@synod/certificates';
import { serviceDefinition } from '@synod/messages';
import { type CertifiedNode, type LogFields, silentLog } from '@synod/runtime';
import { parseAddress } from '../address';
import { GrpcChannels } from '../channels';
import { GrpcServer } from '../grpc-server';
import { GRPC_ENGINES, type GrpcEngine } from '../server/server-engine';
import { clientTlsFiles, nodeTlsFiles } from './certs-folder';
import { channelTls } from './channel-tls';
import type { TlsFiles } from './tls-files';
import { TlsMaterial } from './tls-material';

const { Range } = serviceDefinition('etcdserverpb.KV');
const MEMBER: CertifiedNode = { role: 'consensus', nodeId: 'c1' };
const WORKER: CertifiedNode = { role: 'mapreduce-worker', nodeId: 'w1' };
const ALICE: Holder = { kind: 'user', name: 'alice' };
const holderOf = ({ role, nodeId }: CertifiedNode): Holder => ({
  kind: 'node',
  role,
  name: nodeId,
  hosts: ['127.0.0.1'],
});
const days = (from: number, to: number) => ({
  notBefore: new Date(Date.now() + from * DAY_MS),
  notAfter: new Date(Date.now() + to * DAY_MS),
});

let root: string;
let original: CertsFolder;
let foreign: CertsFolder;
/** Certificate folder of the current test. Each test gets a fresh copy of `original`. */
let certs: CertsFolder;
let warnings: LogFields[];
let cleanups: (() => unknown)[];

beforeAll(async () => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-secure-'));
  original = new CertsFolder(path.join(root, 'original'));
  foreign = new CertsFolder(path.join(root, 'foreign'));
  await original.ensure([holderOf(MEMBER), holderOf(WORKER), ALICE]);
  await foreign.ensure([holderOf(MEMBER), ALICE]);
});
beforeEach(() => {
  certs = new CertsFolder(mkdtempSync(path.join(root, 'copy-')));
  cpSync(original.path, certs.path, { recursive: true });
  [warnings, cleanups] = [[], []];
});
afterEach(async () => {
  jest.restoreAllMocks();
  for (const cleanup of cleanups.reverse()) await cleanup();
});
afterAll(() => rmSync(root, { recursive: true }));

function load(files: TlsFiles): TlsMaterial {
  const material = new TlsMaterial(files, { ...silentLog, warn: (_, fields = {}) => warnings.push(fields) });
  cleanups.push(() => material.close());
  return material;
}

const asNode = (node: CertifiedNode, port: 'client' | 'peer' = 'client') => load(nodeTlsFiles(certs.path, node, port));
const asUser = (name?: string) => load(clientTlsFiles(certs.path, name));

/** Loads a certificate without the checks of a secure cluster, as an attacker would. */
function unchecked({ cert, key }: CertificateFiles): TlsMaterial {
  const named = (file: string) => ({ name: 'file', path: file });
  return load({ ca: named(certs.authorityFiles.cert), identity: { cert: named(cert), key: named(key) } });
}

/** Starts a test server whose `Range` method returns the identity of the caller. */
async function serve(tls: TlsMaterial, engine: GrpcEngine = 'built-in'): Promise<string> {
  const pages = () => ({ status: 404, body: '' });
  const server = new GrpcServer({
    log: silentLog,
    fault: () => undefined,
    engine,
    pages,
  });
  server.addService('etcdserverpb.KV', {
    Range: (_, { node, commonName }) => ({ kvs: [{ value: Buffer.from(JSON.stringify({ node, commonName })) }] }),
  });
  server.addJson('/range', Range.path);
  cleanups.push(() => server.stop({ drainMs: 0 }));
  return `127.0.0.1:${(await server.listen('127.0.0.1:0', tls)).port}`;
}

function channelsOf(tls: TlsMaterial, engine?: GrpcEngine): GrpcChannels {
  const channels = new GrpcChannels({}, channelTls(tls), engine);
  cleanups.push(() => channels.close());
  return channels;
}

const CALL = { deadlineMs: 10_000, idempotent: true };

async function whoAmI(address: string, tls: TlsMaterial): Promise<unknown> {
  const { kvs } = await channelsOf(tls).callUnary(address, Range, {}, CALL);
  return JSON.parse(String(kvs[0]?.value));
}

/** Waits until the server has admitted an HTTP/2 connection and has sent its settings. */
async function admitted(socket: TLSSocket): Promise<TLSSocket> {
  cleanups.push(() => socket.destroy());
  await once(socket, 'data');
  return socket;
}

function rawSocket(address: string, holder: Holder, options: ConnectionOptions = {}): TLSSocket {
  const { cert, key } = certs.filesOf(holder);
  const pem = { ca: readFileSync(certs.authorityFiles.cert), cert: readFileSync(cert), key: readFileSync(key) };
  return connect({ ...parseAddress(address), ...pem, ALPNProtocols: ['h2'], ...options });
}

const setClockAhead = (count: number) => jest.spyOn(Date, 'now').mockReturnValue(new Date().getTime() + count * DAY_MS);
const reasons = () => [...new Set(warnings.map(({ reason }) => reason))];

const INVALID = [
  {
    flaw: 'has expired',
    issue: (holder: Holder) => certs.issue(holder, days(-2, -1)),
    code: 'CERT_HAS_EXPIRED',
    advice: 'run synod certs renew',
  },
  {
    flaw: 'is not yet valid',
    issue: (holder: Holder) => certs.issue(holder, days(1, 2)),
    code: 'CERT_NOT_YET_VALID',
    advice: 'check the clock',
  },
  {
    flaw: 'belongs to another cluster',
    issue: async (holder: Holder) => {
      for (const part of ['cert', 'key'] as const) cpSync(foreign.filesOf(holder)[part], certs.filesOf(holder)[part]);
      return certs.filesOf(holder);
    },
    code: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
    advice: 'not signed by a valid authority',
  },
];

describe.each(GRPC_ENGINES)('with the %s engine', (engine) => {
  it('a client port tells nodes, users and callers without a certificate apart', async () => {
    const address = await serve(asNode(MEMBER), engine);
    expect(await whoAmI(address, asNode(WORKER))).toEqual({ node: WORKER });
    expect(await whoAmI(address, asUser('alice'))).toEqual({ commonName: 'alice' });
    expect(await whoAmI(address, asUser())).toEqual({});
  });

  it('a stream sends no byte to a server of the wrong role', async () => {
    let receivedBytes = 0;
    const impostor = createServer({ ...asNode(WORKER).serverOptions, ALPNProtocols: ['h2'] }, (socket) => {
      socket.on('data', (bytes: Buffer) => (receivedBytes += bytes.length)).on('error', () => undefined);
    });
    await once(impostor.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(impostor.address() as AddressInfo).port}`;
    const channels = channelsOf(asUser(), engine);
    const end = await new Promise<{ details: string }>((ended) => {
      const events = { answered: () => undefined, message: () => undefined, ended };
      channels
        .dial(address, '/synod.storage.v1.Storage/Exchange', events)
        .write(Buffer.from('secret'), () => undefined);
    });
    channels.close();
    await once(impostor.close(), 'close');
    expect(end.details).toContain('mapreduce-worker node w1, but a storage-shard node is required');
    expect(receivedBytes).toBe(0);
  });

  it('a connection that was checked for one role is not used for another role', async () => {
    const address = await serve(asNode(WORKER));
    const channels = channelsOf(asUser(), engine);
    const endOf = (method: string) =>
      new Promise<{ details: string }>((ended) =>
        channels.dial(address, method, { answered: () => undefined, message: () => undefined, ended }),
      );
    const [own, other] = await Promise.all([
      endOf('/synod.mapreduce.v1.Shuffle/Fetch'),
      endOf('/etcdserverpb.Watch/Watch'),
    ]);
    expect(own.details).toContain('unknown service');
    expect(other.details).toContain('a consensus node is required');
  });
});

it('the JSON gateway does not take a node for a user', async () => {
  const socket = rawSocket(await serve(asNode(MEMBER)), holderOf(WORKER), { ALPNProtocols: ['http/1.1'] });
  socket.write('POST /range HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}');
  expect((await socket.toArray()).join('')).toContain(
    `"${Buffer.from(JSON.stringify({ node: WORKER })).toString('base64')}"`,
  );
});

describe.each(INVALID)('a certificate that $flaw', ({ issue, code, advice }) => {
  it('ends the connection of a client, although the port requires no certificate', async () => {
    const address = await serve(asNode(MEMBER));
    await expect(whoAmI(address, unchecked(await issue(ALICE)))).rejects.toMatchObject({ kind: 'unavailable' });
    expect(warnings[0]).toEqual({ kind: 'certificate', from: '127.0.0.1', reason: code });
  });

  it('is not accepted from a server', async () => {
    const address = await serve(unchecked(await issue(holderOf(MEMBER))));
    await expect(whoAmI(address, asUser('alice'))).rejects.toMatchObject({ kind: 'unavailable' });
    expect(warnings[0]).toEqual({ kind: 'server-certificate', server: address, reason: code });
  });

  it('keeps a node from starting, and does not replace the certificate of a running node', async () => {
    const running = asNode(MEMBER);
    const address = await serve(running);
    await issue(holderOf(MEMBER));
    expect(() => asNode(MEMBER)).toThrow(advice);
    running.look();
    running.look();
    expect(warnings).toHaveLength(1);
    expect(await whoAmI(address, asUser())).toEqual({});
  });
});

it('a node does not start with the certificate of another role, another node or a user', () => {
  expect(() => asNode({ ...WORKER, role: 'consensus' })).toThrow(
    'is for mapreduce-worker node w1, but this is consensus node w1',
  );
  const other = { ...MEMBER, nodeId: 'c2' };
  for (const [holder, named] of [
    [holderOf(MEMBER), 'consensus node c1'],
    [ALICE, 'user alice'],
  ] as const) {
    for (const part of ['cert', 'key'] as const)
      cpSync(certs.filesOf(holder)[part], certs.filesOf(holderOf(other))[part]);
    expect(() => asNode(other)).toThrow(`is for ${named}, but this is consensus node c2`);
  }
});

it('a peer port admits only nodes of its own role', async () => {
  const address = await serve(asNode(MEMBER, 'peer'));
  expect(await whoAmI(address, asNode(MEMBER, 'peer'))).toEqual({ node: MEMBER });
  for (const caller of [asUser(), asUser('alice'), asNode(WORKER)]) {
    await expect(whoAmI(address, caller)).rejects.toMatchObject({ kind: 'unavailable' });
  }
  expect(reasons()).toEqual([
    'this port requires a certificate',
    'the certificate is for user alice, but a consensus node is required',
    'the certificate is for mapreduce-worker node w1, but a consensus node is required',
  ]);
});

it('a node expects its own role from a peer', () => {
  expect(asNode(MEMBER, 'peer').serverRole('/synod.peer.v1.Peer/Exchange')).toBe('consensus');
});

it('a client can neither resume a session nor renegotiate', async () => {
  const address = await serve(asNode(MEMBER));
  const first = await admitted(rawSocket(address, ALICE, { maxVersion: 'TLSv1.2' }));
  const second = await admitted(rawSocket(address, ALICE, { maxVersion: 'TLSv1.2', session: first.getSession() }));
  expect(second.isSessionReused()).toBe(false);
  const outcome = await new Promise((resolve) => second.on('error', resolve).renegotiate({}, resolve));
  expect(outcome).toMatchObject({ code: 'ERR_SSL_NO_RENEGOTIATION' });
});

it('a server logs a client without TLS, but not a probe that only connects', async () => {
  const target = parseAddress(await serve(asNode(MEMBER)));
  for (const text of ['', 'GET / HTTP/1.1\r\n\r\n']) await once(connectPlain(target).end(text).resume(), 'close');
  expect(warnings).toEqual([{ kind: 'handshake', from: '127.0.0.1', reason: 'ERR_SSL_HTTP_REQUEST' }]);
});

it('a certificate from a machine with an early clock comes into use when it becomes valid', async () => {
  const node = asNode(MEMBER);
  const before = node.expiryMs;
  await certs.issue(holderOf(MEMBER), days(1, 500));
  node.look();
  expect(node.expiryMs).toBe(before);
  setClockAhead(2);
  node.look();
  expect(node.expiryMs).toBeGreaterThan(before);
});

// Invariant `connection-ends-with-certificate`.
describe('an open connection', () => {
  it.each(['server', 'client'] as const)(
    'is closed by the %s when the certificate of the other end expires',
    async (side) => {
      await certs.issue(side === 'server' ? ALICE : holderOf(MEMBER), validFor(2 * DAY_MS));
      const ends = { server: asNode(MEMBER), client: asUser('alice') };
      const socket = await admitted(ends.client.dial(parseAddress(await serve(ends.server)), 'consensus'));
      setClockAhead(1);
      ends[side].look();
      expect(reasons()).toEqual([]);
      setClockAhead(3);
      ends[side].look();
      expect(reasons()).toEqual(['the certificate of an open connection has expired']);
      await once(socket, 'close');
    },
  );

  it('survives a new authority and a renewal, and ends when its authority is retired', async () => {
    const node = asNode(MEMBER);
    const address = await serve(node);
    const socket = await admitted(rawSocket(address, ALICE));
    await certs.rotate();
    for (const holder of [holderOf(MEMBER), holderOf(WORKER), ALICE]) await certs.issue(holder);
    node.look();
    const stolen = unchecked(original.filesOf(ALICE));
    expect(await whoAmI(address, asUser('alice'))).toEqual({ commonName: 'alice' });
    expect(await whoAmI(address, stolen)).toEqual({ commonName: 'alice' });
    expect(reasons()).toEqual([]);

    certs.retire();
    node.look();
    expect(reasons()).toEqual(['the authority of the certificate is no longer trusted']);
    await once(socket, 'close');
    await expect(whoAmI(address, stolen)).rejects.toMatchObject({ kind: 'unavailable' });
    expect(await whoAmI(address, asUser('alice'))).toEqual({ commonName: 'alice' });
  });
});
