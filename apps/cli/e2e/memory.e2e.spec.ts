// Floods the client port of each service with large requests and unread answers, and compares the peak of its memory with its share.
import { readFileSync, writeFileSync } from 'node:fs';
import { type ClientHttp2Session, connect as dial } from 'node:http2';
import { eventually, RawCall } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { status } from '@synod/rpc';
import { connect } from '@synod/sdk';
import { Place, type ReadyLine } from './test-cluster';

/** Shares of `memoryShareMb`. A worker's own process has none, and gets that of a member here. */
const NODES = {
  coordinators: { id: 'txn-coordinator-1', shareMiB: 256 },
  storage: { id: 'storage-shard-1', shareMiB: 1_024 },
  consensus: { id: 'consensus-1', shareMiB: 512 },
  masters: { id: 'mapreduce-master-1', shareMiB: 256 },
  workers: { id: 'mapreduce-worker-1', shareMiB: 512 },
};
/** Size of a machine on which the nodes get these shares. On a larger one, the storage node gets more, and fills it with its cache. */
const MACHINE = { SYNOD_MEMORY_MB: '6656' };
const STORE = serviceDefinition('synod.store.v1.Store');
const TXN = serviceDefinition('synod.txn.v1.TransactionCoordinator');
const STORAGE = serviceDefinition('synod.storage.v1.Storage');
const KV = serviceDefinition('etcdserverpb.KV');
const KV_STREAM = serviceDefinition('synod.consensus.v1.KvStream').Exchange;
const { Watch } = serviceDefinition('etcdserverpb.Watch');
const { SubmitJob } = serviceDefinition('synod.mapreduce.v1.MapReduce');
const { WorkerSession } = serviceDefinition('synod.mapreduce.v1.Master');
const { Fetch } = serviceDefinition('synod.mapreduce.v1.Shuffle');
const CONNECTIONS = 20;
const MEGABYTE = 'x'.repeat(1_000_000);
const BIG_KEYS = Array.from({ length: 30 }, (_, index) => `big/${index}`);
const BIG_RANGE = { key: Buffer.from('big/'), rangeEnd: Buffer.from('big0') };

type Node = keyof typeof NODES;
interface Request {
  readonly path: string;
  readonly bytes: Buffer;
  readonly requestStream: boolean;
}

let place: Place;
let ready: ReadyLine;

beforeAll(async () => {
  place = await Place.find();
  const shape = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--workers', '1'];
  ready = await place.start(shape, { env: MACHINE });
  const synod = await connect({ endpoints: [...ready.consensus], timeoutMs: 60_000 });
  const articles = await synod.collection('articles', { key: ['id'] });
  await articles.insertMany(Array.from({ length: 100 }, (_, id) => ({ id, text: 'some words '.repeat(1_850) })));
  await articles.put({ id: 1_000, text: MEGABYTE });
  for (const key of BIG_KEYS) await Promise.all([synod.kv.put(key, MEGABYTE), synod.coordination.put(key, MEGABYTE)]);
  for (let count = 0; count < 100; count++) await synod.queues.enqueue('large', MEGABYTE);
  await synod.queues.enqueue('echo', MEGABYTE, { id: 'large', resultTtlMs: 3_600_000 });
  synod.queues.work('echo', ({ data }) => data);
  await synod.queues.result('echo', 'large');
  const scans = await synod.collection('scans', { key: ['id'] });
  for (let id = 0; id < 40; id++) await scans.put({ id, rank: -id, text: MEGABYTE });
  const clicks = await synod.collection('clicks', { key: ['id'] });
  for (let first = 0; first < 50_000; first += 5_000)
    await clicks.insertMany(Array.from({ length: 5_000 }, (_, at) => ({ id: first + at })));
  await synod.close();
});
afterAll(() => place.remove());

function request<T>(
  method: { path: string; requestStream: boolean; requestSerialize: (message: T) => Buffer },
  message: NoInfer<T>,
): Request {
  return { ...method, bytes: method.requestSerialize(message) };
}

/** Repeats a request up to a size. Protobuf joins the lists of the copies. */
function filled({ bytes, ...method }: Request, size: number): Request {
  return { ...method, bytes: Buffer.alloc(size - (size % bytes.length), bytes) };
}

/** Runs a flood, during which the node must answer health checks and stay within its share. */
async function flood<T>(node: Node, run: (open: (sent: Request) => RawCall) => Promise<T>): Promise<T> {
  const { id, shareMiB } = NODES[node];
  const proc = `/proc/${ready.processes.find((each) => each.id === id)?.pid}`;
  const connection = (): ClientHttp2Session =>
    dial(`http://${ready[node][0]}`, { maxSessionMemory: 10_000 }).on('error', () => undefined);
  const [probe, sessions] = [connection(), Array.from({ length: CONNECTIONS }, connection)];
  const answers = new Set<unknown>();
  let [count, isOver] = [0, false];
  writeFileSync(`${proc}/clear_refs`, '5'); // Resets the peak.
  const probing = eventually(
    'the end of the flood',
    async () => {
      answers.add(await new RawCall(probe, '/grpc.health.v1.Health/Check').send(Buffer.alloc(0)).end().read());
      return isOver;
    },
    120_000,
  );
  probing.catch(() => undefined);
  try {
    const result = await run(({ path, bytes, requestStream }) => {
      const call = new RawCall(sessions[count++ % CONNECTIONS]!, path).send(bytes);
      return requestStream ? call : call.end();
    }).finally(() => (isOver = true));
    await probing;
    const peakMiB = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`${proc}/status`, 'utf8'))?.[1]) / 1_024;
    expect([...answers]).toEqual([status.OK]);
    expect(peakMiB).toBeLessThan(shareMiB);
    return result;
  } finally {
    for (const session of [probe, ...sessions]) session.destroy();
  }
}

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);
const emptyObjects = `{"id":1,"list":[${'{},'.repeat(2_600_000)}{}]}`;

it.each<[Node, string, Request]>([
  ['coordinators', 'operations', filled(request(STORE.Execute, { then: [{}] }), 8e6)],
  ['coordinators', 'operations on bytes', filled(request(TXN.Execute, { then: [{}] }), 16e6)],
  ['coordinators', 'requests in a batch', filled(request(TXN.Exchange, { requests: [{}] }), 16e6)],
  [
    'coordinators',
    'objects in a record',
    request(STORE.WriteRecord, { write: { collection: 'articles', put: emptyObjects } }),
  ],
  ['coordinators', 'objects in a message', request(STORE.Enqueue, { message: { queue: 'mail', data: emptyObjects } })],
  [
    'coordinators',
    'objects in a condition',
    request(STORE.CountRecords, { query: { collection: 'articles', condition: emptyObjects } }),
  ],
  ['storage', 'mutations', filled(request(STORAGE.Mutate, { mutations: [{}] }), 16e6)],
  ['storage', 'requests in a batch', filled(request(STORAGE.Exchange, { requests: [{}] }), 16e6)],
  ['consensus', 'operations', filled(request(KV.Txn, { success: [{}] }), 2e6)],
  ['consensus', 'requests in a batch', filled(request(KV_STREAM, { requests: [{}] }), 16e6)],
  ['masters', 'inputs', request(SubmitJob, { spec: { inputs: new Array<object>(2e6).fill({}) } })],
  ['masters', 'messages in a batch', filled(request(WorkerSession, { messages: [{}] }), 16e6)],
  ['workers', 'sources', filled(request(Fetch, { sources: [{}] }), 16e6)],
])('%s: a request with a million %s is refused', async (node, _, sent) => {
  expect(await flood(node, async (open) => [await open(sent).read()])).toEqual([status.INVALID_ARGUMENT]);
});

const puts = BIG_KEYS.slice(0, 7).map((key) => ({ put: { key: `other/${key}`, text: MEGABYTE } }));
const gets = BIG_KEYS.slice(0, 4);

it.each<[Node, number, string, Request, status]>([
  ['coordinators', 30, 'large transactions', request(STORE.Execute, { then: puts }), status.OK],
  ['coordinators', 200, 'pages', request(STORE.QueryRecords, { query: { collection: 'articles' } }), status.OK],
  [
    'coordinators',
    12,
    'sorts in memory',
    request(STORE.QueryRecords, { query: { collection: 'scans' }, sort: [{ field: 'rank' }] }),
    status.OK,
  ],
  [
    'coordinators',
    12,
    'totals with many groups',
    request(STORE.AggregateRecords, { query: { collection: 'clicks', scan: true }, by: ['id'] }),
    status.OK,
  ],
  ['coordinators', 60, 'lists', request(STORE.ListKeys, { prefix: 'big/' }), status.OK],
  [
    'coordinators',
    300,
    'gets of a large record',
    request(STORE.GetRecord, { collection: 'articles', key: '{"id":1000}' }),
    status.OK,
  ],
  ['coordinators', 300, 'gets of a large result', request(STORE.GetResult, { queue: 'echo', id: 'large' }), status.OK],
  ['coordinators', 100, 'large reads', request(STORE.Execute, { then: gets.map((get) => ({ get })) }), status.OK],
  [
    'coordinators',
    100,
    'large reads of bytes',
    request(TXN.Execute, { then: gets.map((key) => ({ get: Buffer.from(key) })) }),
    status.OK,
  ],
  ['coordinators', 100, 'takes of large messages', request(STORE.Take, { queue: 'large' }), status.OK],
  [
    'storage',
    100,
    'large mutations',
    request(STORAGE.Mutate, {
      mutations: puts.map(({ put }) => ({ key: Buffer.from(put.key), put: Buffer.from(put.text) })),
    }),
    status.OK,
  ],
  ['storage', 100, 'scans', request(STORAGE.Scan, { prefix: BIG_RANGE.key }), status.OK],
  [
    'consensus',
    300,
    'large puts',
    request(KV.Put, { key: Buffer.from('other'), value: Buffer.from(MEGABYTE) }),
    status.OK,
  ],
  ['consensus', 30, 'large ranges', request(KV.Range, BIG_RANGE), status.OK],
  [
    'masters',
    40,
    'large programs',
    request(SubmitJob, { spec: { user: { bundle: Buffer.alloc(8e6) } } }),
    status.INVALID_ARGUMENT,
  ],
  ['workers', 40, 'large fetches', request(Fetch, { sources: [{ attempt: MEGABYTE.repeat(8) }] }), status.OK],
])('%s: %i %s at once are served or refused', async (node, count, _, sent, served) => {
  const statuses = await flood(node, (open) => Promise.all(times(count, () => open(sent).read())));
  expect(new Set(statuses.filter((each) => each !== status.RESOURCE_EXHAUSTED))).toEqual(new Set([served]));
});

it.each<[Node, number, string, Request]>([
  ['coordinators', 200, 'pages', request(STORE.QueryRecords, { query: { collection: 'articles' } })],
  ['storage', 200, 'scans', request(STORAGE.Scan, { prefix: BIG_RANGE.key })],
  ['storage', 200, 'watches', request(STORAGE.Watch, { prefix: BIG_RANGE.key, snapshot: true })],
  ['consensus', 600, 'large values', request(KV.Range, { key: Buffer.from('big/0') })],
  ['consensus', 200, 'watches', request(Watch, { createRequest: { ...BIG_RANGE, startRevision: 1 } })],
  [
    'consensus',
    20,
    'batches',
    request(KV_STREAM, {
      requests: Array.from({ length: 100 }, (_, id) => ({ id, range: { key: Buffer.from('big/0') } })),
    }),
  ],
])('%s: %i %s that nobody reads wait, until a stalled call is reset', async (node, count, _, sent) => {
  await flood(node, async (open) => {
    const calls = times(count, () => open(sent));
    await eventually('a reset', () => calls.some(({ stream }) => stream.destroyed && stream.rstCode === 2));
  });
});

it('a burst of large values through the SDK only takes longer', async () => {
  const synod = await connect({ endpoints: [...ready.consensus], timeoutMs: 60_000 });
  try {
    const entries = await Promise.all(times(100, () => synod.coordination.get('big/0')));
    expect(entries.map((entry) => entry?.value.length)).toEqual(times(100, () => MEGABYTE.length));
  } finally {
    await synod.close();
  }
});

it('coordinators: large transactions of several SDKs at once all commit', async () => {
  let count = 0;
  const commit = async (): Promise<void> => {
    const [own, synod] = [count++, await connect({ endpoints: [...ready.consensus], timeoutMs: 100_000 })];
    await synod
      .transaction(async (tx) => puts.forEach(({ put }) => tx.put(`${own}/${put.key}`, put.text)))
      .finally(() => synod.close());
  };
  await flood('coordinators', () => Promise.all(times(20, commit)));
});
