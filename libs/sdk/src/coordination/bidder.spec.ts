import { Namespace } from '@synod/messages';
import type { CoordinationEntry, EtcdCoordination, KvRequest, WatchHandler } from '@synod/metadata';
import { ManualTime } from '@synod/metadata/testing';
import type { SynodError } from '@synod/runtime';
import type { Locks } from '../api/locks';
import { Calls } from '../calls';
import { PLACES_MAX } from './bid-admission';
import { openCoordination } from './index';

const SECOND_US = 1_000_000;
/** Time of one write. A holder needs two writes, so the lock can have 25 holders a second. */
const WRITE_US = 20_000;

/** Cluster with the keys of one lock, which applies one write at a time. */
class SlowCluster {
  readonly time = new ManualTime();
  readonly history: { readonly type: 'put' | 'delete'; readonly entry: CoordinationEntry }[] = [];
  private readonly keys = new Map<string, CoordinationEntry>();
  private readonly watches = new Set<WatchHandler>();
  private busyUntilUs = 0;
  private leases = 0n;

  connect(): Locks {
    const ports = { clock: this.time, timers: this.time };
    const etcd = {
      grantLease: async () => ++this.leases,
      keepLeaseAlive: async () => 10,
      revokeLease: async () => undefined,
      send: async (request: KvRequest) =>
        request.body.txn ? this.write(request) : { range: { header: this.header, kvs: [...this.keys.values()] } },
      watch: (_: unknown, handler: WatchHandler) => {
        this.watches.add(handler);
        return () => this.watches.delete(handler);
      },
    };
    return openCoordination(
      ports,
      etcd as unknown as EtcdCoordination,
      new Calls(this.time, () => undefined),
      Namespace.DEFAULT.coordination,
    ).locks;
  }

  private get header(): { revision: number } {
    return { revision: this.history.length };
  }

  private async write({ body, sent }: KvRequest): Promise<object> {
    sent?.();
    const nowUs = this.time.monotonicUs();
    this.busyUntilUs = Math.max(nowUs, this.busyUntilUs) + WRITE_US;
    await new Promise<void>((resolve) => this.time.after(this.busyUntilUs - nowUs, resolve));
    const { requestPut: put, requestDeleteRange } = body.txn!.success![0]!;
    const key = (put ?? requestDeleteRange)!.key as Buffer;
    const modRevision = BigInt(this.history.length + 1);
    const createRevision = this.keys.get(String(key))?.createRevision ?? modRevision;
    const lease = BigInt((put?.lease as string | undefined) ?? 0);
    const entry = { key, value: put?.value as Buffer, lease, createRevision, modRevision, version: 1n };
    if (put) this.keys.set(String(key), entry);
    else this.keys.delete(String(key));
    this.history.push({ type: put ? 'put' : 'delete', entry });
    for (const watch of this.watches) watch.events(this.history.slice(-1), modRevision);
    return { txn: { header: this.header, responses: [] } };
  }
}

let cluster: SlowCluster;
beforeEach(() => void (cluster = new SlowCluster()));

/** Starts bids with a limit of 2 s, in turn on each client. Returns a list that receives their outcomes. */
async function flood(clients: readonly Locks[], perSecond: number, seconds: number): Promise<string[]> {
  const outcomes: string[] = [];
  for (let bid = 0; bid < perSecond * seconds; bid++) {
    void clients[bid % clients.length]!.with('door', { timeoutMs: 2_000 }, async () => 'won')
      .catch(({ kind }: SynodError) => kind)
      .then((outcome) => outcomes.push(outcome));
    await cluster.time.advance(SECOND_US / perSecond);
  }
  return outcomes;
}

it.each([1, 8])('at ten times the capacity from %i clients, nearly all writes serve a winner', async (count) => {
  const clients = Array.from({ length: count }, () => cluster.connect());
  const outcomes = await flood(clients, 250, 12);
  const winnerCount = outcomes.filter((outcome) => outcome === 'won').length;
  expect(winnerCount).toBeGreaterThan(0.9 * 25 * 12);
  expect(cluster.history.length / winnerCount).toBeLessThan(2.2);
});

it('an empty name, as from an unset variable, takes no lock', async () => {
  await expect(cluster.connect().acquire('')).rejects.toThrow('is empty');
});

it('bids behind a lasting holder fail as busy, and few of them write', async () => {
  await cluster.time.until(cluster.connect().acquire('door'));
  const outcomes = await flood([cluster.connect()], 20, 10);
  await cluster.time.advance(3 * SECOND_US);
  expect(outcomes).toEqual(new Array(200).fill('busy'));
  expect(cluster.history.length).toBeLessThan(40);
});

it('bids stop timing out after a long hold, if the lock can serve them all', async () => {
  const { time } = cluster;
  const held = await time.until(cluster.connect().acquire('door'));
  const clients = Array.from({ length: 4 }, () => cluster.connect());
  const outcomes: string[] = [];
  const work = async (locks: Locks): Promise<void> => {
    while (time.monotonicUs() < 15 * SECOND_US)
      outcomes.push(await locks.with('door', { timeoutMs: 2_000 }, async () => 'won').catch(() => 'failed'));
  };
  // One turn for each of the 35 workers takes 1.4 s.
  const workers = Array.from({ length: 35 }, (_, worker) => work(clients[worker % clients.length]!));
  await time.advance(3 * SECOND_US);
  void held.release();
  await time.until(Promise.all(workers));
  expect(outcomes).toContain('failed');
  expect(outcomes.slice(-200)).toEqual(new Array(200).fill('won'));
});

it('bids that wait in the process get the lock in order, one at a time, if the holder leaves in time', async () => {
  const held = await cluster.time.until(cluster.connect().acquire('door'));
  const locks = cluster.connect();
  const order: number[] = [];
  for (let bid = 0; bid < 8; bid++) {
    void locks.with('door', { timeoutMs: 10_000 }, async () => {
      order.push(bid);
      await new Promise<void>((resolve) => cluster.time.after(50_000, resolve));
      order.push(bid);
    });
    await cluster.time.advance(SECOND_US);
  }
  void held.release();
  await cluster.time.advance(SECOND_US);
  expect(order.join('')).toBe('0011223344556677');
});

it('an aborted bid leaves the process without a write', async () => {
  await cluster.time.until(cluster.connect().acquire('door'));
  const locks = cluster.connect();
  for (let bid = 0; bid < PLACES_MAX; bid++) void locks.acquire('door', { timeoutMs: 60_000 });
  await cluster.time.advance(SECOND_US);
  const caller = new AbortController();
  const bid = locks.acquire('door', { timeoutMs: 1_000, signal: caller.signal });
  await cluster.time.advance(SECOND_US / 2);
  caller.abort(new Error('enough'));
  await expect(bid).rejects.toThrow('enough');
  await cluster.time.advance(SECOND_US);
  expect(cluster.history).toHaveLength(1 + PLACES_MAX);
});

it('tryAcquire of a held lock writes nothing', async () => {
  await cluster.time.until(cluster.connect().tryAcquire('door'));
  expect(await cluster.time.until(cluster.connect().tryAcquire('door'))).toBeUndefined();
  expect(cluster.history).toHaveLength(1);
});

it('a lasting holder that had to wait publishes the time at which it got the lock', async () => {
  const { time } = cluster;
  const first = await time.until(cluster.connect().acquire('door'));
  const second = cluster.connect().acquire('door');
  await time.advance(SECOND_US);
  await time.until(Promise.all([first.release(), second]));
  const since = new Date(time.wallMs());
  await time.advance(SECOND_US);
  const refused = time.until(cluster.connect().acquire('door', { timeoutMs: 0 }));
  await expect(refused).rejects.toMatchObject({ holder: { since } });
});
