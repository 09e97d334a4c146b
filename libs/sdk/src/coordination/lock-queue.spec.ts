import type { EtcdCoordination, KvRequest, WatchHandler } from '@synod/metadata';
import { ManualTime } from '@synod/metadata/testing';
import { SynodError, Turnstile, UNLIMITED } from '@synod/runtime';
import { Leases } from './leases';
import { LockQueue, type Place } from './lock-queue';

const TTL_SECONDS = 10;

/** Returns a client's queue for one lock, and a scripted cluster. */
function aLockQueue() {
  // Timers have their own time, so that the clock can advance while no timer fires.
  const time = { clock: new ManualTime(), timers: new ManualTime() };
  const cluster = { answersPuts: true, deleted: [] as unknown[], watch: undefined as WatchHandler | undefined };
  const header = { revision: 1 };
  const etcd = {
    grantLease: () => Promise.resolve(7n),
    watch: (_: unknown, handler: WatchHandler) => {
      cluster.watch = handler;
      return () => (cluster.watch = undefined);
    },
    send: ({ body, sent }: KvRequest) => {
      sent?.();
      const { requestPut, requestDeleteRange } = body.txn?.success?.[0] ?? {};
      if (requestPut && !cluster.answersPuts) return Promise.reject(new SynodError('outcome-unknown', 'no answer'));
      if (requestDeleteRange) cluster.deleted.push(requestDeleteRange.key);
      return Promise.resolve(body.txn ? { txn: { header: { revision: 2 }, responses: [] } } : { range: { header } });
    },
  } as unknown as EtcdCoordination;
  const turns = new Turnstile(time, 1);
  const ports = { ...time, etcd, turns, revocations: turns, closed: new AbortController().signal };
  const leases = new Leases(ports);
  const queue = new LockQueue({ ...ports, leases }, Buffer.from('door'), () => undefined);
  const settle = () => time.timers.advance(100_000);
  const enter = async (): Promise<Place> => {
    const place = queue.enter(await leases.join(TTL_SECONDS, UNLIMITED), Buffer.alloc(0), 'the lock');
    await settle();
    return place;
  };
  /** Reports the creation of a place's key to the client's watch. */
  const appear = ({ key, lease }: Place, revision: bigint): Promise<void> => {
    const revisions = { createRevision: revision, modRevision: revision, version: 1n };
    cluster.watch?.events(
      [{ type: 'put', entry: { key, value: Buffer.alloc(0), lease: lease.id, ...revisions } }],
      revision,
    );
    return settle();
  };
  return { clock: time.clock, cluster, enter, appear };
}

// Invariant `one-holder`.
it('the signal of a lock reports an expired lease before any timer has fired', async () => {
  const { clock, enter, appear } = aLockQueue();
  const holder = await enter();
  await appear(holder, 2n);
  expect(holder.signal.aborted).toBe(false);
  await clock.advance(TTL_SECONDS * 1_000_000);
  expect(holder.signal.aborted).toBe(true);
});

it('a client deletes a key that appears after its place has ended', async () => {
  const { cluster, enter, appear } = aLockQueue();
  // The holder keeps the shared lease alive, so the late key would never expire.
  await appear(await enter(), 2n);
  cluster.answersPuts = false;
  const waiter = await enter();
  expect(waiter.signal.aborted).toBe(true);
  await appear(waiter, 3n);
  expect(cluster.deleted).toEqual([waiter.key]);
});
