import { serviceDefinition } from '@synod/messages';
import { formatAddress, GrpcChannels, GrpcServer, status, StatusError, statusOf } from '@synod/rpc';
import { silentLog, type SynodError, type Channels } from '@synod/runtime';
import { calmBut, World, type NodePorts } from '@synod/simulation';
import { simulatedChannels, simulatedServer } from './simulated-calls';

const { Range, Put, DeleteRange } = serviceDefinition('etcdserverpb.KV');
const { LeaseKeepAlive } = serviceDefinition('etcdserverpb.Lease');
const key = Buffer.from('k');
const refusal = new StatusError(status.UNAVAILABLE, 'etcdserver: no leader');

function addServices(server: Pick<GrpcServer, 'addService'>): void {
  server.addService('etcdserverpb.KV', {
    Range: ({ key }, context) => ({ kvs: [{ key, value: Buffer.from(context.metadata('token') ?? '') }] }),
    Put: () => Promise.reject(refusal),
    DeleteRange: () => new Promise(() => undefined),
  });
  server.addService('etcdserverpb.Lease', {
    LeaseKeepAlive: async (requests, responses) => {
      for await (const { ID } of requests) {
        if (ID === '0') throw refusal;
        if (ID === '1') return;
        responses.send({ ID });
      }
    },
  });
}

interface Bench {
  readonly channels: Channels;
  readonly address: string;
  /** Waits for a promise. On the simulated network, also runs the simulation until the promise settles. */
  settle<T>(promise: Promise<T>): Promise<T>;
  stop(): Promise<void>;
}

async function overHttp2(): Promise<Bench> {
  const server = new GrpcServer({ log: silentLog, fault: () => undefined });
  addServices(server);
  const address = formatAddress(await server.listen('127.0.0.1:0'));
  const channels = new GrpcChannels();
  const stop = (): Promise<void> => {
    channels.close();
    return server.stop({ drainMs: 0 });
  };
  return { channels, address, settle: (promise) => promise, stop };
}

async function simulated(codec: boolean): Promise<Bench> {
  // No traps for real timers: connections of the real network may still be closing.
  const world = new World({ seed: 1, shape: calmBut({ codec }), traps: false });
  world.addNode('server', (ports) => addServices(simulatedServer(ports))).start();
  const client = world.addNode<NodePorts>('client', (ports) => ports, { role: 'client' });
  client.start();
  await world.run(() => client.host !== undefined);
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    await world.run(() => settled);
    return promise;
  };
  return { channels: simulatedChannels(client.host!), address: 'server:1', settle, stop: () => Promise.resolve() };
}

// The same tests run on both networks, because the simulated one must behave like the real one.
describe.each([
  ['HTTP/2', overHttp2],
  ['the simulated network, as objects', () => simulated(false)],
  ['the simulated network, as bytes', () => simulated(true)],
])('gRPC calls over %s', (_, open) => {
  let bench: Bench;
  beforeEach(async () => void (bench = await open()));
  afterEach(() => bench.stop());

  const failure = (call: Promise<unknown>): Promise<unknown[]> =>
    bench.settle(
      call.then(
        () => [],
        (error: SynodError) => [error.kind, statusOf(error)?.details],
      ),
    );

  it('a unary call carries its request, its metadata and the answer', async () => {
    const options = { deadlineMs: 5_000, metadata: { token: 't' } };
    const { kvs } = await bench.settle(bench.channels.callUnary(bench.address, Range, { key }, options));
    expect(kvs).toMatchObject([{ key, value: Buffer.from('t') }]);
  });

  it('a failed call reports whether it may have taken effect', async () => {
    const { channels, address } = bench;
    const put = (idempotent: boolean) => channels.callUnary(address, Put, { key }, { deadlineMs: 5_000, idempotent });
    expect(await failure(put(false))).toEqual(['outcome-unknown', refusal.details]);
    expect(await failure(put(true))).toEqual(['unavailable', refusal.details]);
    const late = channels.callUnary(address, DeleteRange, { key }, { deadlineMs: 50, idempotent: true });
    expect(await failure(late)).toContain('outcome-unknown');
  });

  it.each([
    ['0', 'unavailable'],
    ['1', undefined],
  ])('a stream delivers messages until the server ends it (%s)', async (last, kind) => {
    const seen: string[] = [];
    const ended = new Promise<SynodError | undefined>((closed) => {
      const receive = ({ ID }: { ID: string }): void => void seen.push(ID);
      const options = { idempotent: true };
      const stream = bench.channels.openStream(bench.address, LeaseKeepAlive, { receive, closed }, options);
      for (const ID of ['5', '6', last]) stream.send({ ID });
    });
    expect((await bench.settle(ended))?.kind).toBe(kind);
    expect(seen).toEqual(['5', '6']);
  });
});
