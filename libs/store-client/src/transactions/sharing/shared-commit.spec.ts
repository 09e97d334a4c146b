import type { StorageRequest } from '@synod/messages';
import { type Call, callWithin, SynodError, UNLIMITED } from '@synod/runtime';
import { MemoryCluster } from '../../testing/memory-cluster';
import { serveMemoryCoordinator } from '../../testing/memory-coordinator';
import { OutcomeUnknownError } from '../outcome-unknown-error';
import type { Committed, TransactionOptions } from '../parts';
import type { BufferedTransaction } from '../transaction';

/** Function of a transaction in all runs but its first. `n` is the value of the counter that it has read. */
type Work = (tx: BufferedTransaction, n: number) => unknown;
type Entrant = Work | { readonly work: Work; readonly options: TransactionOptions };

const add: Work = (tx, n) => {
  tx.put('{t}n', String(n + 1));
  return n + 1;
};

function bench() {
  const cluster = new MemoryCluster();
  serveMemoryCoordinator(cluster, 'txn-coordinator-1', 'txn-coordinator-1:2700');
  const { time } = cluster;
  const [client, other] = [cluster.client(), cluster.client()];
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => void time.after(ms * 1_000, resolve));
  const calls: Promise<Committed<unknown>>[] = [];
  const runs: number[] = [];
  const counter = async (tx: BufferedTransaction): Promise<number> => Number((await tx.get('{t}n')) ?? 0);

  /** Starts transactions that all meet a conflict, and wait behind one turn. Returns their results or errors. */
  async function crowd(...entrants: Entrant[]) {
    const haveRead = Promise.withResolvers<void>();
    const changed = haveRead.promise.then(() => other.kv.put('{t}n', '0'));
    const blocking = Promise.withResolvers<void>();
    let readCount = 0;
    const start = (work: Work, options: TransactionOptions, at: number, mayGoOn: Promise<unknown>) =>
      client.transactions.run(
        async (tx) => {
          const n = await counter(tx);
          runs[at] = (runs[at] ?? 0) + 1;
          if (runs[at] > 1) return work(tx, n);
          if (++readCount === entrants.length + 1) haveRead.resolve();
          await mayGoOn;
          return add(tx, n);
        },
        { mayShare: true, ...options },
      );
    const block: Work = () => {
      blocking.resolve();
      return sleep(5);
    };
    const blocker = start(block, {}, entrants.length, changed);
    for (const [at, entrant] of entrants.entries()) {
      const { work, options } = typeof entrant === 'function' ? { work: entrant, options: {} } : entrant;
      calls.push(start(work, options, at, blocking.promise));
    }
    const [ends] = await time.until(Promise.all([Promise.allSettled(calls), blocker]), 200_000_000);
    const committed = ends.flatMap((end) => (end.status === 'fulfilled' ? end.value : []));
    return {
      ends: ends.map((end): unknown => (end.status === 'fulfilled' ? end.value.value : end.reason)),
      commits: new Set(committed.map(({ ts }) => ts)).size,
      runs: runs.slice(0, -1),
    };
  }
  const stored = async (key = '{t}n'): Promise<string | undefined> => (await time.until(other.kv.get(key)))?.toString();
  /** Changes a key behind the back of the running function. */
  const change = (key: string): Promise<void> => other.kv.put(key, 'changed');
  return { cluster, time, client, calls, sleep, crowd, stored, change };
}

/** Returns a function that behaves as `first` in its first shared run, and as `add` afterwards. */
function once(first: Work): Work {
  let isFirst = true;
  return (tx, n) => {
    const work = isFirst ? first : add;
    isFirst = false;
    return work(tx, n);
  };
}

const within = (work: Work, call: Partial<Call>): Entrant => ({ work, options: { call: { ...UNLIMITED, ...call } } });

describe('a shared commit', () => {
  it('runs the functions oldest first, and commits them together', async () => {
    const { crowd, stored, cluster } = bench();
    expect(await crowd(add, add, add, add)).toEqual({ ends: [1, 2, 3, 4], commits: 1, runs: [2, 2, 2, 2] });
    expect(await stored()).toBe('4');
    expect(cluster.quiet).toBe(true);
  });

  it('keeps nothing of a function that throws', async () => {
    const { crowd, stored } = bench();
    const refuse: Work = (tx, n) => {
      tx.put('{t}n', '100');
      tx.put('{t}trace', '');
      throw new Error(`saw ${n}`);
    };
    expect(await crowd(add, refuse, add)).toMatchObject({ ends: [1, new Error('saw 1'), 2], commits: 1 });
    expect([await stored(), await stored('{t}trace')]).toEqual(['2', undefined]);
  });

  it('lets no result or error escape that rests on a failed commit', async () => {
    const { crowd, change } = bench();
    const doomed = once(async (tx) => {
      await tx.get('{t}other');
      await change('{t}other');
      tx.put('{t}n', '100');
    });
    const refuse: Work = (_, n) => Promise.reject(new Error(`saw ${n}`));
    const { ends } = await crowd(doomed, refuse, (_, n) => n);
    expect(ends.map(String).join()).not.toContain('100');
    expect(ends[0]).toBe(1);
  });

  it('validates the reads of a function that throws', async () => {
    const { crowd, change } = bench();
    const refuse: Work = async (tx) => {
      const seen = await tx.get('{t}other');
      if (seen === undefined) await change('{t}other');
      throw new Error(`saw ${String(seen)}`);
    };
    expect((await crowd(add, refuse)).ends[1]).toEqual(new Error('saw changed'));
  });

  it('shows the writes of earlier members to a scan, and commits its range', async () => {
    const { crowd, cluster, change, time } = bench();
    await time.until(change('{t}row/b'));
    const ranges: unknown[] = [];
    cluster.network.fate = ({ message }) => {
      const { body } = message as { body?: StorageRequest };
      if (body?.kind === 'commit-one-phase') ranges.push(...body.ranges);
      return 'delivered';
    };
    const move: Work = (tx) => {
      tx.put('{t}row/a', '');
      tx.delete('{t}row/b');
    };
    const list: Work = async (tx) => (await tx.scan({ prefix: '{t}row/' })).rows.map(({ key }) => key.toString());
    expect(await crowd(move, list)).toMatchObject({ ends: [undefined, ['{t}row/a']], commits: 1 });
    expect(ranges).toMatchObject([{ start: Buffer.from('{t}row/') }]);
  });

  it('gives no version for the write of an earlier member', async () => {
    const { crowd } = bench();
    const look: Work = async (tx, n) => {
      const version = (await tx.getRow('{t}n'))?.version;
      add(tx, n);
      return version;
    };
    const { ends, runs } = await crowd(add, look, add);
    expect(ends[1]).toBeGreaterThan(0n);
    expect(runs).toEqual([2, 3, 2]);
  });

  it('runs a function alone that has seen the timestamp and the write of an earlier member', async () => {
    const { crowd, client, time } = bench();
    const look: Work = (tx, n) => {
      tx.isReadTsShown = true;
      return [n, tx.readTs];
    };
    const [n, ts] = (await crowd(add, look)).ends[1] as [number, bigint];
    expect(Number(await time.until(client.snapshot((past) => past.get('{t}n'), ts)))).toBe(n);
  });

  it('drops the writes of a member that is aborted before the commit, and the runs that have read them', async () => {
    const { crowd, stored } = bench();
    const caller = new AbortController();
    const abortOther = once((tx, n) => {
      caller.abort(new SynodError('unavailable', 'given up'));
      return add(tx, n);
    });
    const { ends } = await crowd(add, within(add, { signal: caller.signal }), abortOther);
    expect(ends).toMatchObject([1, { kind: 'unavailable' }, 2]);
    expect(await stored()).toBe('2');
  });

  it('keeps the time limit of each member apart', async () => {
    const { crowd, stored, time, sleep } = bench();
    const slow = once((tx, n) => sleep(30).then(() => add(tx, n)));
    const { ends } = await crowd(within(add, callWithin(time, 25_000)), add, slow);
    expect(ends).toMatchObject([{ kind: 'unavailable' }, expect.any(Number), expect.any(Number)]);
    expect(await stored()).toBe('2');
  });

  it('does not wait for a slow function', async () => {
    const { crowd, calls, sleep, stored } = bench();
    let hasFirstEnded = false;
    const slow = once(async (tx, n) => {
      void calls[0]?.then(() => (hasFirstEnded = true));
      await sleep(500);
      expect(hasFirstEnded).toBe(true);
      return add(tx, n);
    });
    expect((await crowd(add, slow, add, add)).ends).toEqual([1, 4, 2, 3]);
    expect(await stored()).toBe('4');
  });

  it.each([0, 2])('ends although a function awaits the member %d', async (awaited) => {
    const { crowd, calls } = bench();
    const wait: Work = async (tx, n) => {
      await calls[awaited];
      return add(tx, n);
    };
    expect((await crowd(add, wait, add)).ends).toEqual([1, 3, 2]);
  });

  it('holds the transactions of one user only', async () => {
    const { crowd } = bench();
    const of = (user: string): Entrant => within(add, { origin: `shop\t${user}` });
    expect(await crowd(of('ada'), of('bob'), of('ada'), of('bob'))).toMatchObject({ ends: [1, 3, 2, 4], commits: 2 });
  });

  it('leaves out a transaction that may not share, and the last run of any', async () => {
    const { crowd } = bench();
    const entrants = [{ mayShare: false }, { maxAttempts: 2 }].map((options) => ({ work: () => 'read', options }));
    expect((await crowd(add, add, ...entrants)).commits).toBe(3);
  });

  it('lets each member write as much as a transaction may', async () => {
    const { crowd } = bench();
    const large =
      (name: string): Work =>
      (tx, n) => {
        for (let index = 0; index < 6_000; index++) tx.put(`{t}${name}${index}`, '');
        return add(tx, n);
      };
    expect((await crowd(large('a'), add, large('b'))).ends).toEqual([2, 1, 3]);
  });

  it('gives each member its own bytes', async () => {
    const { crowd } = bench();
    const spoil: Work = async (tx) => (await tx.get('{t}n'))?.fill('7') && undefined;
    expect((await crowd(spoil, add, spoil, add)).ends).toEqual([undefined, 1, undefined, 2]);
  });

  it('reports an unknown outcome to every member with writes, and runs none of them again', async () => {
    const { crowd, cluster, time } = bench();
    const cut: Work = (tx, n) => {
      // A commit across shards gives up on its coordinator while the members still wait.
      for (const key of ['a', 'b', 'x-far']) tx.put(key, '');
      cluster.network.fate = ({ direction }) => (direction === 'down' ? 'lost' : 'delivered');
      return add(tx, n);
    };
    const { ends, runs } = await crowd(add, within(add, callWithin(time, 900_000)), cut);
    expect(ends.map((end) => end instanceof OutcomeUnknownError)).toEqual([true, true, true]);
    expect(runs).toEqual([2, 2, 2]);
  });
});
