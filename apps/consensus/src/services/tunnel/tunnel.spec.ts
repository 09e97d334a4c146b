import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { CertsFolder } from '@synod/certificates';
import { eventually } from '@synod/harness';
import { type consensusV1, serviceDefinition } from '@synod/messages';
import type { NodeRegistration } from '@synod/metadata';
import {
  type CallContext,
  channelTls,
  clientTlsFiles,
  GrpcChannels,
  GrpcServer,
  nodeTlsFiles,
  type TlsFiles,
  TlsMaterial,
} from '@synod/rpc';
import {
  type NodeRole,
  relayedAddress,
  silentLog,
  SynodError,
  type TokenSource,
  URGENT,
  type Work,
} from '@synod/runtime';
import { SteppedTime } from '@synod/runtime/testing';
import { type TunnelPorts, tunnelService } from './tunnel';

const { Relay } = serviceDefinition('synod.consensus.v1.Tunnel');
const { Put } = serviceDefinition('etcdserverpb.KV');
const { Snapshot } = serviceDefinition('etcdserverpb.Maintenance');
const WRITE = { deadlineMs: 20_000 };
const key = Buffer.from('key');
const QUIET = { log: silentLog, fault: () => undefined };

let cleanups: (() => unknown)[];
let registered: NodeRegistration[];
let time: SteppedTime;
/** Calls of `Relay` that the member serves now. */
let relays: Set<CallContext>;

beforeEach(() => void ([cleanups, registered, time, relays] = [[], [], new SteppedTime(), new Set()]));
afterEach(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup();
});

function until(condition: () => boolean): Promise<unknown> {
  return eventually(String(condition), condition);
}

function load(files: TlsFiles | undefined): TlsMaterial | undefined {
  const material = files && new TlsMaterial(files, silentLog);
  cleanups.push(() => material?.close());
  return material;
}

async function listen(server: GrpcServer, tls?: TlsFiles): Promise<string> {
  cleanups.push(() => server.stop({ drainMs: 0 }));
  return `127.0.0.1:${(await server.listen('127.0.0.1:0', load(tls))).port}`;
}

function register(nodeId: string, address: string): consensusV1.RegisteredNode {
  const node = { service: 'consensus', nodeId, address, incarnation: '' } as const;
  registered = [...registered.filter((other) => other.nodeId !== nodeId), node];
  return node;
}

function portsWith(changes: Partial<TunnelPorts>): TunnelPorts {
  return {
    timers: time,
    isSecure: false,
    ownAddress: () => '127.0.0.1:1',
    nodes: () => Promise.resolve(registered),
    find: (service, nodeId) =>
      Promise.resolve(registered.find((node) => node.service === service && node.nodeId === nodeId)),
    endWithCredential: (context) => {
      relays.add(context);
      return Promise.resolve(() => void relays.delete(context));
    },
    workOf: () => URGENT,
    ...changes,
  };
}

function aMember(
  changes: Partial<TunnelPorts> = {},
  { relaysMax = 64, tls = undefined as TlsFiles | undefined } = {},
): Promise<string> {
  const server = new GrpcServer({ ...QUIET, limits: { queueBytesMax: 256 << 10 } });
  server.addService('synod.consensus.v1.Tunnel', tunnelService(portsWith(changes), relaysMax), {
    messageBytesMax: 64 << 10,
  });
  return listen(server, tls);
}

/** Starts and registers a node whose `Put` returns its id, its caller and the value, and whose `Snapshot` sends 256 numbered parts. */
async function aNode(nodeId: string, tls?: TlsFiles, beforePut = (): Promise<void> => Promise.resolve()) {
  const server = new GrpcServer(QUIET);
  // A handler that never ends would keep the timer of its deadline, which then fires during a later test file.
  const testEnded = new Promise<void>((resolve) => cleanups.push(resolve));
  server.addService(
    'etcdserverpb.KV',
    {
      Put: async ({ value }, { commonName = '' }) => {
        await Promise.race([beforePut(), testEnded]);
        return { prevKv: { key: Buffer.from(`${nodeId}${commonName}`), value } };
      },
      Range: () => Promise.reject(new SynodError('not-leader', 'ask another', { hint: 'other:1' })),
    },
    { messageBytesMax: 8 << 20 },
  );
  server.addService('etcdserverpb.Maintenance', {
    async *Snapshot() {
      for (let part = 0; part < 256; part++) yield await Promise.resolve({ blob: Buffer.alloc(20_000, part) });
    },
  });
  const address = await listen(server, tls);
  register(nodeId, address);
  return { address, server };
}

function aClient(
  endpoints: string[],
  tls?: TlsFiles,
  tokens: TokenSource = { token: undefined, renewToken: () => Promise.resolve(undefined) },
): GrpcChannels {
  const channels = new GrpcChannels({}, channelTls(load(tls)), 'built-in', undefined, {
    endpoints,
    tokens: () => tokens,
  });
  cleanups.push(() => channels.close());
  return channels;
}

async function answererAt(client: GrpcChannels, address: string): Promise<string | undefined> {
  return (await client.callUnary(address, Put, { key }, WRITE)).prevKv?.key.toString();
}

/** Starts and registers a plain TCP server. */
async function aPlainNode(): Promise<{ node: consensusV1.RegisteredNode; sockets: Socket[] }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => undefined))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanups.push(
    () => sockets.forEach((socket) => socket.destroy()),
    () => server.close(),
  );
  return { node: register('plain', `127.0.0.1:${(server.address() as AddressInfo).port}`), sockets };
}

/** Calls `Relay` without the client's tunnel. `first` resolves with the error, or with undefined once the relay is open. */
function rawRelay(member: string, request: consensusV1.RelayRequest, channels = aClient([member])) {
  let opened = (): void => undefined;
  let closed = (_: SynodError | undefined): void => undefined;
  const end = new Promise<SynodError | undefined>((resolve) => (closed = resolve));
  const first = Promise.race([end, new Promise<undefined>((resolve) => (opened = () => resolve(undefined)))]);
  const stream = channels.openStream(member, Relay, { receive: () => opened(), closed }, { idempotent: true });
  stream.send(request);
  return { first, end, stream };
}

describe('a client with a tunnel', () => {
  it('sends large messages both ways over one relay, and keeps the relay for later calls', async () => {
    const [client, { address }] = [aClient([await aMember()]), await aNode('a')];
    const value = randomBytes(5 << 20);
    const answers = await Promise.all([1, 2, 3].map(() => client.callUnary(address, Put, { key, value }, WRITE)));
    expect(answers.map(({ prevKv }) => prevKv?.value.equals(value))).toEqual([true, true, true]);
    const [relay] = relays;
    await answererAt(client, address);
    expect([...relays]).toEqual([relay]);
  });

  it('receives every message of a stream that has ended while the reader was busy', async () => {
    const [client, { address }] = [aClient([await aMember()]), await aNode('a')];
    const parts: unknown[] = [];
    for await (const { blob } of client.callServerStream(address, Snapshot, {}, {})) {
      parts.push(blob[0]);
      await answererAt(client, address);
    }
    expect(parts).toEqual([...Array(256).keys()]);
  });

  it("receives the kind and the hint of a node's error", async () => {
    const [client, { address }] = [aClient([await aMember()]), await aNode('a')];
    const reading = client.callUnary(address, serviceDefinition('etcdserverpb.KV').Range, { key }, WRITE);
    await expect(reading).rejects.toMatchObject({ kind: 'not-leader', details: { hint: 'other:1' } });
  });

  it('learns that a write had no effect if no relay opens', async () => {
    const [member, { address, server }] = [await aMember(), await aNode('a')];
    await server.stop({ drainMs: 0 });
    for (const [endpoint, node, message] of [
      [member, address, 'the member cannot connect to a: ECONNREFUSED'],
      [member, 'unknown.invalid:1', 'no node is registered at this address'],
      [address, 'unknown.invalid:1', 'ECONNREFUSED'],
    ] as const) {
      const error = { kind: 'unavailable', message: expect.stringContaining(message) as unknown };
      await expect(answererAt(aClient([endpoint]), node)).rejects.toMatchObject(error);
    }
  });

  it.each(['the relay breaks', 'the signal aborts', 'the time ends'])(
    'learns that a write may have taken effect if %s',
    async (cause) => {
      const stop = new AbortController();
      const { address } = await aNode('a', undefined, () => {
        if (cause === 'the relay breaks')
          for (const relay of relays) relay.abort(new SynodError('unavailable', 'stopping'));
        if (cause === 'the signal aborts') stop.abort();
        return new Promise(() => undefined);
      });
      const options = { deadlineMs: cause === 'the time ends' ? 50 : 600_000, signal: stop.signal };
      const writing = aClient([await aMember()]).callUnary(address, Put, { key }, options);
      await expect(writing).rejects.toMatchObject({ kind: 'outcome-unknown' });
    },
  );

  it('reaches the node that has an address now, after two nodes have swapped theirs', async () => {
    const [client, a, b] = [aClient([await aMember()]), await aNode('a'), await aNode('b')];
    await client.tunnel?.listNodes();
    register('a', b.address);
    register('b', a.address);
    expect(await answererAt(client, a.address)).toBe('a');
  });

  it('reaches the registered node, if a call names a role and an endpoint has the same address', async () => {
    const [member, { address }] = [await aMember(), await aNode('a')];
    const client = aClient([member, address]);
    await answererAt(client, address);
    expect(relays.size).toBe(0);
    await client.callUnary(address, Put, { key }, { ...WRITE, serverRole: 'consensus' });
    expect(relays.size).toBe(1);
  });

  it('passes over a member without a tunnel, and names the cause if there is no other', async () => {
    const [old, { address }] = [await listen(new GrpcServer(QUIET)), await aNode('a')];
    expect(await answererAt(aClient([old, await aMember()]), address)).toBe('a');
    const error = { kind: 'unimplemented', message: expect.stringContaining('offers no tunnel') as unknown };
    await expect(answererAt(aClient([old]), address)).rejects.toMatchObject(error);
  });

  it('logs in again if its token has expired, and reports a token that it cannot renew', async () => {
    const member = await aMember({
      endWithCredential: ({ token }) =>
        token === 'new'
          ? Promise.resolve(() => undefined)
          : Promise.reject(new SynodError('unauthenticated', 'expired')),
    });
    const { address } = await aNode('a');
    const renewable = { token: 'old', renewToken: () => Promise.resolve((renewable.token = 'new')) };
    expect(await answererAt(aClient([member], undefined, renewable), address)).toBe('a');
    const fixed = { token: 'old', renewToken: () => Promise.resolve('old') };
    await expect(answererAt(aClient([member], undefined, fixed), address)).rejects.toMatchObject({
      kind: 'unauthenticated',
    });
  });

  it('frees its relays when it closes', async () => {
    const [client, { address }] = [aClient([await aMember()]), await aNode('a')];
    await answererAt(client, address);
    expect(relays.size).toBe(1);
    client.close();
    await until(() => relays.size === 0);
  });
});

describe('a tunnel into a secure cluster', () => {
  let certs: CertsFolder;
  const NODES = [
    ['member', 'consensus', 'member.test'],
    ['a', 'consensus', '127.0.0.1'],
    ['elsewhere', 'consensus', 'elsewhere.test'],
    ['worker', 'mapreduce-worker', '127.0.0.1'],
  ] as const;
  const asNode = (nodeId: string, role: NodeRole = 'consensus'): TlsFiles =>
    nodeTlsFiles(certs.path, { role, nodeId }, 'client');
  const clientOf = (member: string): GrpcChannels =>
    aClient([member], { ...clientTlsFiles(certs.path, 'alice'), forwarded: [member] });

  beforeAll(async () => {
    certs = new CertsFolder(mkdtempSync(path.join(tmpdir(), 'synod-tunnel-')));
    const nodes = NODES.map(([name, role, host]) => ({ kind: 'node', name, role, hosts: [host] }) as const);
    await certs.ensure([...nodes, { kind: 'user', name: 'alice' }]);
  });
  afterAll(() => rmSync(certs.path, { recursive: true }));

  it("shows the client's certificate to the node, through a member whose certificate names another host", async () => {
    const [client, { address }] = [
      clientOf(await aMember({}, { tls: asNode('member') })),
      await aNode('a', asNode('a')),
    ];
    const value = randomBytes(3 << 20);
    const { prevKv } = await client.callUnary(address, Put, { key, value }, WRITE);
    expect([prevKv?.key.toString(), prevKv?.value.equals(value)]).toEqual(['aalice', true]);
  });

  it.each([
    ['elsewhere', 'consensus', 'does not match'],
    ['worker', 'mapreduce-worker', 'a consensus node is required'],
  ] as const)('sends nothing to a node with the certificate of %s', async (nodeId, role, reason) => {
    const put = jest.fn(() => Promise.resolve());
    const [client, { address }] = [
      clientOf(await aMember({}, { tls: asNode('member') })),
      await aNode('a', asNode(nodeId, role), put),
    ];
    await expect(answererAt(client, address)).rejects.toMatchObject({
      kind: 'unavailable',
      message: expect.stringContaining(reason) as unknown,
    });
    expect(put).not.toHaveBeenCalled();
  });

  it('does not begin at a node of another role', async () => {
    const [client, { address }] = [
      clientOf(await aMember({}, { tls: asNode('worker', 'mapreduce-worker') })),
      await aNode('a', asNode('a')),
    ];
    await expect(answererAt(client, address)).rejects.toThrow('a consensus node is required');
  });

  it("reports a member's refusal, and a relay that breaks during a write", async () => {
    const { address } = await aNode('a', asNode('a'), () => {
      for (const relay of relays) relay.abort(new SynodError('unauthenticated', 'removed'));
      return new Promise(() => undefined);
    });
    const refusing = { endWithCredential: () => Promise.reject(new SynodError('unauthenticated', 'removed')) };
    const kindAt = (member: string): Promise<unknown> =>
      answererAt(clientOf(member), address).catch((error: SynodError) => error.kind);
    expect(await kindAt(await aMember(refusing, { tls: asNode('member') }))).toBe('unauthenticated');
    expect(await kindAt(await aMember({}, { tls: asNode('member') }))).toBe('outcome-unknown');
  });
});

describe('a member', () => {
  it('connects to nothing but the registered address of a registered node', async () => {
    const [member, { node, sockets }] = [await aMember(), await aPlainNode()];
    register('other', '127.0.0.1:1');
    const requests = [
      { node: { ...node, nodeId: 'absent' } },
      { node: { ...node, nodeId: 'other' } },
      { node: { ...node, service: 'ssh' } },
      { data: key },
    ];
    const errors = await Promise.all(requests.map((request) => rawRelay(member, request).first));
    expect(errors.map((error) => error?.kind)).toEqual([
      'not-found',
      'not-found',
      'invalid-argument',
      'invalid-argument',
    ]);
    expect(sockets).toEqual([]);
  });

  it('ends a relay whose client names a second node', async () => {
    const { node } = await aPlainNode();
    const { stream, end } = rawRelay(await aMember(), { node });
    stream.send({ node });
    expect(await end).toMatchObject({ kind: 'invalid-argument' });
  });

  it('opened to other machines does not relay them to a node that has stayed on loopback', async () => {
    const { node } = await aPlainNode();
    const { Relay: serve } = tunnelService(portsWith({ ownAddress: () => 'm1:2379' }), 1);
    const requests = (async function* () {
      yield await Promise.resolve(Relay.requestDeserialize(Relay.requestSerialize({ node })));
    })();
    const responses = { send: () => true, drained: () => Promise.resolve() };
    await expect(serve(requests, responses, { peer: '192.0.2.1:5' } as CallContext)).rejects.toThrow(
      'serves only its own machine',
    );
    expect(await rawRelay(await aMember({ ownAddress: () => 'm1:2379' }), { node }).first).toBeUndefined();
  });

  it('limits the relays of each client and of all, and frees the place of one that ends', async () => {
    const [member, { node, sockets }] = [await aMember({}, { relaysMax: 4 }), await aPlainNode()];
    const [a, b, c] = [aClient([member]), aClient([member]), aClient([member])];
    const kinds = [];
    for (const client of [a, a, a, b, b, c]) kinds.push((await rawRelay(member, { node }, client).first)?.kind);
    expect(kinds).toEqual([undefined, undefined, 'overloaded', undefined, undefined, 'overloaded']);
    sockets[0]?.end();
    await until(() => relays.size === 3);
    expect(await rawRelay(member, { node }, c).first).toBeUndefined();
  });

  it('ends a relay that has carried nothing for a minute, and closes its connection to the node', async () => {
    const { node, sockets } = await aPlainNode();
    const { first, stream, end } = rawRelay(await aMember(), { node });
    await first;
    await until(() => sockets.length === 1);
    const [socket] = sockets as [Socket];
    const passHalfAMinute = (): Promise<void> => {
      time.nowUs += 30_000_000;
      return time.turn();
    };
    for (let count = 0; count < 5; count++) {
      await passHalfAMinute();
      stream.send({ data: key });
      await once(socket, 'data');
    }
    await passHalfAMinute();
    await passHalfAMinute();
    expect((await end)?.message).toContain('carried nothing');
    await until(() => socket.destroyed);
  });

  it('relays each piece in a slice of long work', async () => {
    const slices: { lane: unknown; start: () => void }[] = [];
    const work: Work = { slice: (lane) => new Promise((start) => slices.push({ lane, start })) };
    const { node, sockets } = await aPlainNode();
    rawRelay(await aMember({ workOf: () => work }), { node }).stream.send({ data: key });
    await until(() => sockets.length === 1);
    const [socket] = sockets as [Socket];
    socket.write('answer');
    await until(() => slices.length === 2);
    expect([slices.map(({ lane }) => lane), socket.bytesRead]).toEqual([['long', 'long'], 0]);
    for (const { start } of slices) start();
    expect(await once(socket, 'data')).toEqual([key]);
  });

  it('takes no further bytes from a client while the node does not read, and from a node while the client does not', async () => {
    const { node, sockets } = await aPlainNode();
    const piece = Buffer.alloc(32 << 10);
    let [piecesTaken, offers] = [0, 0];
    const requests = (async function* () {
      yield await Promise.resolve({ node } as consensusV1.RelayRequest__Output);
      for (; piecesTaken < 8_192; piecesTaken++) yield { data: piece } as consensusV1.RelayRequest__Output;
    })();
    const stop = new AbortController();
    const context = { peer: '127.0.0.1:5', signal: stop.signal, aborted: false } as CallContext;
    const responses = { send: () => ++offers === 1, drained: () => new Promise<void>(() => undefined) };
    void tunnelService(portsWith({}), 1).Relay(requests, responses, context);
    cleanups.push(() => stop.abort());
    await until(() => sockets.length === 1 && piecesTaken > 0);
    sockets[0]?.write(Buffer.alloc(64 << 20));
    await until(() => offers === 2);
    for (let turn = 0; turn < 10_000; turn++) await new Promise(setImmediate);
    // The kernel's buffers take some megabytes of the 256.
    expect([offers, piecesTaken < 2_048, sockets[0]?.writableLength !== 0]).toEqual([2, true, true]);
  });
});

it('channels without a tunnel relay only the calls to a relayed address, through the member that it names', async () => {
  const { address } = await aNode('far');
  const [member, stranger] = [await aMember(), await aMember({ nodes: () => Promise.resolve([]) })];
  const channels = new GrpcChannels();
  cleanups.push(() => channels.close());
  await channels.callUnary(address, Put, { key }, { ...WRITE, travelsAlone: true });
  expect(relays.size).toBe(0);
  expect(await answererAt(channels, relayedAddress({ node: address, member }))).toBe('far');
  expect(relays.size).toBe(1);
  await expect(answererAt(channels, relayedAddress({ node: address, member: stranger }))).rejects.toMatchObject({
    kind: 'unavailable',
  });
});
