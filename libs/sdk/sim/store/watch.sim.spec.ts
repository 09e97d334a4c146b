import type { ChangeBatch, KeyWatch } from '@synod/sdk';
import { ShardRouter } from '@synod/routing';
import { calmBut, World } from '@synod/simulation';
import { type ClientHost, type ClusterShape, DEFAULT_LOG_LIMITS, SimulatedCluster, sleep } from '@synod/simulator';

const SECOND_US = 1_000_000;
const SHAPE = {
  consensus: 1,
  storage: 3,
  coordinators: 2,
  clients: 2,
  shards: 8,
  sessionRetentionMs: 600_000,
  logLimits: DEFAULT_LOG_LIMITS,
  undisturbed: true,
};

/** Runs a test against a cluster without faults, on virtual time. */
async function withCluster(test: (bench: Bench) => Promise<void>, shape: Partial<ClusterShape> = {}): Promise<void> {
  const world = new World({ seed: 1, shape: calmBut({}) });
  const cluster = new SimulatedCluster(world, { ...SHAPE, ...shape });
  cluster.start();
  expect(await world.run(() => cluster.healthy, 60 * SECOND_US)).toBe(true);
  let isDone = false;
  const running = test(new Bench(world, cluster));
  void Promise.allSettled([running]).then(() => (isDone = true));
  expect(await world.run(() => isDone, 400 * SECOND_US)).toBe(true);
  await running;
}

class Bench {
  constructor(
    readonly world: World,
    readonly cluster: SimulatedCluster,
  ) {}

  get client(): ClientHost['client'] {
    return this.host(0).client;
  }

  get nodes(): NonNullable<SimulatedCluster['storage'][number]['host']>[] {
    return this.cluster.storage.flatMap(({ host }) => host ?? []);
  }

  get scans(): number {
    return this.nodes.reduce((sum, { watches }) => sum + watches.backlogs.scans, 0);
  }

  host(index: number): ClientHost {
    return this.cluster.clients[index]?.host as ClientHost;
  }

  sleep(us: number): Promise<void> {
    return sleep(this.host(0), us);
  }

  async fill(prefix: string, count: number, value = 'x'): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, index) => this.client.kv.put(`${prefix}${index}`, value)));
  }
}

async function next(watch: KeyWatch): Promise<ChangeBatch> {
  return (await watch[Symbol.asyncIterator]().next()).value as ChangeBatch;
}

/** Reads batches until they hold `count` changes. Returns the changes as text, and the last cursor. */
async function take(watch: KeyWatch, count: number): Promise<{ lines: string[]; cursor: string }> {
  const taken = { lines: [] as string[], cursor: '' };
  while (taken.lines.length < count) {
    const { changes, cursor } = await next(watch);
    taken.lines.push(...changes.map(({ key, value = '-' }) => `${key}=${value}`));
    taken.cursor = cursor;
  }
  return taken;
}

afterEach(() => jest.restoreAllMocks());

it('a watch reports puts, whole transactions, deletions and expiry in commit order', () =>
  withCluster(async ({ client }) => {
    await client.kv.put('a/old', '0');
    const [watch, ofKey] = [client.kv.watch('a/'), client.kv.watch({ key: 'a/1' })];
    await Promise.all([watch.ready, ofKey.ready]);
    await client.kv.put('a/1', 'one');
    await client.kv.put('a0', 'outside');
    await client.kv.compareAndSet('a/1', 'other', 'refused');
    await client.transaction(async (tx) => ['a/4', 'a/3', 'a/10', 'b/1'].forEach((key) => tx.put(key, 'tx')));
    await client.kv.delete('a/1');
    await client.kv.put('a/5', 'brief', { ttlMs: 100 });
    const expected = ['a/1=one', 'a/10=tx', 'a/3=tx', 'a/4=tx', 'a/1=-', 'a/5=brief', 'a/5=-'];
    expect((await take(watch, 7)).lines).toEqual(expected);
    expect((await take(ofKey, 2)).lines).toEqual(['a/1=one', 'a/1=-']);
  }));

it('a cursor resumes a snapshot in another client, and the changes follow without a gap', () =>
  withCluster(async (bench) => {
    await bench.fill('a/', 40);
    const first = await next(bench.client.kv.watch('a/', { snapshot: true }));
    expect([first.changes.length, first.partial]).toEqual([16, true]);
    await bench.client.kv.put('a/9', 'new');
    const { lines } = await take(bench.host(1).client.kv.watch('a/', { after: first.cursor }), 25);
    expect(lines.slice(-2)).toEqual(['a/9=x', 'a/9=new']);
    expect(await next(bench.client.kv.watch('none/', { snapshot: true }))).toMatchObject({
      changes: [],
      partial: false,
    });
  }));

it('large values come in batches of about 1 MiB, in the snapshot and after it', () =>
  withCluster(async (bench) => {
    const value = 'x'.repeat(600_000);
    await bench.fill('a/', 4, value);
    const watch = bench.client.kv.watch('a/', { snapshot: true });
    await watch.ready;
    await bench.fill('a/', 4, value);
    const sizeOfNext = async () => {
      const { changes, partial } = await next(watch);
      return `${changes.length} ${partial}`;
    };
    expect([await sizeOfNext(), await sizeOfNext(), await sizeOfNext()]).toEqual(['2 true', '2 false', '2 false']);
    // A node's answer also ends at 1 MiB. If that is between the last two commits, they come one by one.
    const fourth = await sizeOfNext();
    if (fourth !== '2 false') expect([fourth, await sizeOfNext()]).toEqual(['1 false', '1 false']);
  }));

it('a watch needs no scan to begin among writes, to resume, or to follow an election', () =>
  withCluster(async (bench) => {
    const { client } = bench;
    const writing = (async () => {
      for (let round = 0; round < 20; round++) await bench.fill('other/', 20);
    })();
    await bench.sleep(20_000);
    const stop = new AbortController();
    const watch = client.kv.watch('a/', { signal: stop.signal });
    await watch.ready;
    await bench.fill('a/', 20);
    const { cursor } = await take(watch, 20);
    stop.abort();
    await writing;
    await bench.fill('a/', 20, 'missed');
    await bench.sleep(SECOND_US);
    bench.cluster.storage[0]?.kill('power');
    const resumed = bench.host(1).client.kv.watch('a/', { after: cursor });
    expect((await take(resumed, 20)).lines.every((line) => line.endsWith('=missed'))).toBe(true);
    expect(bench.scans).toBe(0);
  }));

it('a watch after an earlier snapshot reads the history, with one scan for each shard', () =>
  withCluster(async (bench) => {
    const { client } = bench;
    await bench.fill('a/', 50, 'before');
    const after = await client.snapshot(async (snapshot) => snapshot.timestamp);
    for (const value of ['1', '2']) await bench.fill('a/', 50, value);
    const { lines } = await take(client.kv.watch('a/', { after, keysOnly: true }), 100);
    expect([lines.length, new Set(lines).size, bench.scans]).toEqual([100, 50, SHAPE.shards]);
  }));

it('an idle watch and a stalled reader send nothing, and writes cost nothing after the last watch', () =>
  withCluster(async (bench) => {
    const { client } = bench;
    const stop = new AbortController();
    const [idle, stalled] = ['idle/', 'a/'].map((prefix) =>
      client.kv.watch(prefix, { signal: stop.signal, progress: true }),
    );
    for (const watch of [idle, stalled] as KeyWatch[]) await next(watch);
    const waiting = next(idle as KeyWatch);
    await bench.sleep(SECOND_US);
    const { mock } = jest.spyOn(ShardRouter.prototype, 'send');
    for (let round = 0; round < 20; round++) await bench.fill('a/', 10);
    await bench.sleep(20 * SECOND_US);
    expect(mock.calls.filter(([{ kind }]) => kind === 'changes')).toEqual([]);
    expect(bench.nodes.map(({ notifier }) => notifier.count)).toEqual([2, 2, 2]);
    expect((await take(stalled as KeyWatch, 200)).lines).toHaveLength(200);
    stop.abort();
    expect(await waiting).toBeUndefined();
    await bench.sleep(160 * SECOND_US);
    for (const { notifier, watches } of bench.nodes)
      expect([notifier.count, watches.feeds.isEmpty, watches.feeds.bytes]).toEqual([0, true, 0]);
  }));

it('a transaction reaches a watch of its second shard without the delay of its resolve', () =>
  withCluster(async ({ client, world }) => {
    const { routing } = client.store;
    await routing.ready();
    const key = ['z1', 'z2', 'z3'].find(
      (each) => routing.shardOf(Buffer.from(each)) !== routing.shardOf(Buffer.from('a')),
    );
    const watch = client.kv.watch('z', { progress: true });
    await next(watch);
    const arriving = next(watch);
    await client.transaction(async (tx) => ['a', key as string].forEach((each) => tx.put(each, '')));
    const committedUs = world.now;
    await arriving;
    expect(world.now - committedUs).toBeLessThan(50_000);
  }));

it('an old cursor expires, and an idle watch does not', () =>
  withCluster(async (bench) => {
    const { client } = bench;
    const { cursor } = await next(client.kv.watch('a/', { progress: true }));
    const arriving = next(client.kv.watch('a/'));
    await bench.cluster.admin.changeSettings({ retentionMs: 1_000 });
    for (let round = 0; round < 10; round++) await bench.fill('other/', 20).then(() => bench.sleep(SECOND_US));
    await client.kv.put('a/1', 'late');
    expect((await arriving).changes).toMatchObject([{ key: 'a/1' }]);
    await expect(next(client.kv.watch('a/', { after: cursor }))).rejects.toMatchObject({ kind: 'expired' });
  }));

it('a watch refuses wrong arguments, and fails when its cluster is replaced', () =>
  withCluster(async (bench) => {
    const { kv } = bench.client;
    await bench.fill('a/', 2);
    const running = kv.watch('a/', { progress: true });
    const { cursor, timestamp } = await next(running);
    const page = kv.entries('a/', { limit: 1 });
    await page.toArray();
    const refusals: [unknown, unknown, RegExp][] = [
      ['b/', { after: cursor }, /another key or prefix/],
      [{ key: 'a/' }, { after: cursor }, /another key or prefix/],
      ...[
        'garbage',
        cursor.slice(0, -1),
        `${cursor}\n`,
        `${cursor.slice(0, 18)}__${cursor.slice(20)}`,
        page.cursor,
      ].map((after): [unknown, unknown, RegExp] => ['a/', { after }, /not the cursor of a watch/]),
      ['a/', { after: timestamp << 1n }, /oracle has only reached/],
      ['a/', { after: -1n }, /position of the watch/],
      ['a/', { after: 7 }, /after is 7/],
      ['a/', { cursor }, /did you mean after/],
      ['a/', { snapshot: 'yes' }, /true or false/],
      ['a/', null, /options is null/],
      [undefined, {}, /the prefix is undefined/],
      [{ prefix: undefined }, {}, /either a prefix or a key/],
      [{ start: 'a' }, {}, /has no field start/],
      [{ key: '' }, {}, /the key/],
      ['a'.repeat(1_025), {}, /at most 1024/],
    ];
    for (const [keys, options, message] of refusals) {
      const watch = kv.watch(keys as string, options as undefined);
      const error = { kind: 'invalid-argument', message: expect.stringMatching(message) as unknown };
      await expect(watch.ready).rejects.toMatchObject(error);
      await expect(next(watch)).rejects.toMatchObject(error);
    }
    bench.cluster.replace({ shards: SHAPE.shards });
    await expect(next(running)).rejects.toThrow(/another cluster/);
  }));

it('a lone put beside 200 watches on each of two connections causes one request for each, and one read at the node', () =>
  withCluster(
    async (bench) => {
      const watches = Array.from({ length: 400 }, (_, index) => bench.host(index % 2).client.kv.watch('a/'));
      const batches = Promise.all(watches.map(next));
      await bench.sleep(SECOND_US);
      const { mock } = jest.spyOn(ShardRouter.prototype, 'send').mockClear();
      await bench.client.kv.put('a/1', 'x');
      expect(new Set((await batches).map(({ changes }) => changes.map(({ key }) => key).join()))).toEqual(
        new Set(['a/1']),
      );
      expect(mock.calls.filter(([{ kind }]) => kind === 'changes')).toHaveLength(2);
      expect(
        bench.nodes.map(({ notifier, watches }) => [notifier.count, watches.sentChanges, watches.readChanges]),
      ).toEqual([[2, 2, 1]]);
    },
    { storage: 1 },
  ));
