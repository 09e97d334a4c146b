import { SynodError } from '@synod/runtime';
import { MemoryCluster } from '../../testing/memory-cluster';
import type { TestClient } from '../../testing/test-client';
import type { TransactionOptions } from '../parts';
import type { BufferedTransaction } from '../transaction';

type Work<T> = (tx: BufferedTransaction) => Promise<T>;

interface Scene {
  readonly client: TestClient;
  /** Runs a transaction whose function has returned before. */
  readonly run: <T>(work: Work<T>, options?: TransactionOptions) => Promise<T>;
  /** Writes both `a` and `b`, from another client. */
  readonly write: (value: string) => Promise<void>;
  /** Lets `write` happen after the next transaction's first reads, and before its timestamp. */
  readonly writeBeforeTimestamp: (value: string) => void;
  /** Returns the keys of the reads since the last call. Early reads are marked. */
  readonly reads: () => string[];
  readonly sleep: (ms: number) => Promise<void>;
}

function scene(test: (scene: Scene) => Promise<void>, roundTripUs = 36_000): () => Promise<void> {
  return async () => {
    const cluster = new MemoryCluster(1);
    cluster.finalizeUpgrade();
    const [client, other] = [cluster.client(), cluster.client('other:0')];
    const { timers } = cluster.ports('test:0');
    const sleep: Scene['sleep'] = (ms) => new Promise((resolve) => void timers.after(ms * 1_000, resolve));
    const run: Scene['run'] = async (work, options) =>
      (await client.transactions.run(work, { source: '(tx) => f.in(tx).insert()', ...options })).value;
    const write: Scene['write'] = (value) =>
      other.transaction(async (tx) => ['a', 'b'].forEach((key) => tx.put(key, value)));
    const writeBeforeTimestamp = (value: string): void =>
      void jest.spyOn(client.timestamps, 'nextFor').mockImplementationOnce(async () => {
        await sleep(500);
        await write(value);
        return cluster.nextTs();
      });
    jest.spyOn(client.router, 'roundTripUs').mockReturnValue(roundTripUs);
    const { mock } = jest.spyOn(client.reader, 'read');
    const reads = (): string[] =>
      mock.calls.splice(0).map(([keys, , , newest]) => `${newest ? 'early ' : ''}${keys.join()}`);
    const play = async (): Promise<void> => {
      await write('old');
      await client.kv.get('a');
      await run(async () => undefined);
      await test({ client, run, write, writeBeforeTimestamp, reads, sleep });
    };
    await cluster.time.until(play());
  };
}

const text = async (tx: BufferedTransaction, key: string): Promise<string> => String(await tx.get(key));
const readA: Work<string> = (tx) => text(tx, 'a');

/** Reports whether a key exists, and expects that it does not. */
async function exists(tx: BufferedTransaction, key: string): Promise<boolean> {
  return (await tx.expect([{ key: Buffer.from(key), value: undefined, version: 0n }])[0]) !== undefined;
}

describe('early reads', () => {
  it(
    'a function reads unchanged keys once, and early',
    scene(async ({ run, reads }) => {
      await run(async (tx) => tx.put('a', (await text(tx, 'a')) + (await text(tx, 'b'))));
      expect(await run(readA)).toBe('oldold');
      expect(reads()).toEqual(['early a', 'early b', 'early a']);
    }),
  );

  it(
    'a client near the shards waits for its timestamp',
    scene(async ({ run, reads }) => {
      await run(readA);
      expect(reads()).toEqual(['a']);
    }, 200),
  );

  it(
    'a new function, and one with a limit on its runs, take no shortcut',
    scene(async ({ run, reads }) => {
      for (const options of [{ source: '(tx) => g.in(tx).insert()' }, { source: undefined }, { maxAttempts: 1 }])
        await run((tx) => exists(tx, 'c').then(() => tx.put('d', '')), options);
      expect(reads()).toEqual(['c', 'c', 'c']);
    }),
  );

  it(
    'a recent change is read again at the timestamp, and pauses early reads',
    scene(async ({ run, write, reads, sleep }) => {
      await write('new');
      const work = jest.fn(readA);
      expect([await run(work), await run(work)]).toEqual(['new', 'new']);
      expect(work).toHaveBeenCalledTimes(2);
      await sleep(1_000);
      await run(readA);
      expect(reads()).toEqual(['early a', 'a', 'a', 'early a']);
    }),
  );

  it(
    'a known timestamp below the safe point costs only a second read',
    scene(async ({ client, run, reads }) => {
      jest.spyOn(client.reader, 'read').mockRejectedValueOnce(new SynodError('expired', 'too old'));
      expect(await run(readA)).toBe('old');
      expect(reads()).toEqual(['early a', 'a']);
    }),
  );

  const laterReads: Record<string, Work<unknown>> = {
    get: (tx) => tx.get('b'),
    lock: (tx) => tx.get('b', { lock: true }),
    scan: async (tx) => (await tx.scan({ prefix: 'b' })).rows[0]?.value,
  };

  it('a write between an early read and the timestamp tears no snapshot', async () => {
    for (const later of Object.values(laterReads))
      await scene(async ({ run, writeBeforeTimestamp }) => {
        const sights: string[] = [];
        writeBeforeTimestamp('new');
        await run(async (tx) => sights.push(`${await text(tx, 'a')} ${String(await later(tx))}`));
        expect(sights).toEqual(['old old', 'new new']);
      })();
  });

  it(
    'a slow early read is dropped once another has gone on to the timestamp',
    scene(async ({ client, run, writeBeforeTimestamp, sleep }) => {
      const before = await client.direct.get(Buffer.from('a'));
      jest.spyOn(client.reader, 'read').mockImplementationOnce(() => sleep(3_000).then(() => [before]));
      writeBeforeTimestamp('new');
      expect(await run((tx) => Promise.all([text(tx, 'a'), sleep(1_000).then(() => text(tx, 'b'))]))).toEqual([
        'new',
        'new',
      ]);
    }),
  );

  it(
    'the timestamp names the state that the function has read',
    scene(async ({ client, run, writeBeforeTimestamp }) => {
      writeBeforeTimestamp('new');
      const { value, ts } = await run(async (tx) => ({ value: await text(tx, 'a'), ts: tx.readTs }));
      expect(String(await client.snapshot((past) => past.get('a'), ts))).toBe(value);
    }),
  );

  it(
    'a function that needs its timestamp at once runs again, and waits from then on',
    scene(async ({ client, run, sleep }) => {
      const before = await client.timestamps.next();
      const work = jest.fn((tx: BufferedTransaction) => Promise.resolve(tx.nowTs));
      expect(await run(work)).toBeGreaterThan(before);
      await sleep(5_000);
      await run(work);
      expect(work).toHaveBeenCalledTimes(3);
      // An error could reject a promise that the function does not await yet, and so end the process.
      expect(work).toHaveReturnedTimes(3);
    }),
  );

  it(
    'the commit checks the live version of an early row',
    scene(async ({ run }) => {
      const { reads } = await run((tx) => tx.get('a').then(() => tx.footprint()));
      expect(reads).toMatchObject([{ live: true }]);
    }),
  );

  it(
    'a transaction fails with its timestamp, and writes nothing',
    scene(async ({ client, run, sleep }) => {
      const error = new SynodError('unavailable', 'no oracle');
      jest
        .spyOn(client.timestamps, 'nextFor')
        .mockImplementationOnce(() => sleep(10).then(() => Promise.reject(error)));
      await expect(run(async (tx) => tx.put('a', 'new'))).rejects.toBe(error);
      expect(await run(readA)).toBe('old');
    }),
  );
});

describe('guesses', () => {
  it(
    'a right guess needs no read',
    scene(async ({ run, reads }) => {
      await run(async (tx) => tx.put('c', String(await exists(tx, 'c'))));
      expect(reads()).toEqual([]);
    }),
  );

  it(
    'a wrong guess decides no result of a function that writes nothing',
    scene(async ({ run }) => {
      expect(await run((tx) => exists(tx, 'a'))).toBe(true);
    }),
  );

  it(
    'a function gets no row after a wrong guess',
    scene(async ({ run }) => {
      const sights: unknown[] = [];
      await run(async (tx) => sights.push([await exists(tx, 'a'), await text(tx, 'b')]));
      expect(sights).toEqual([[true, 'old']]);
    }),
  );

  it(
    'a function that has read after an insert guesses no more',
    scene(async ({ run, reads }) => {
      await run((tx) => {
        tx.shortcuts?.noteInsert();
        return tx.get('a');
      });
      reads();
      await run((tx) => exists(tx, 'c').then(() => tx.put('c', '')));
      expect(reads()).toEqual(['early c']);
    }),
  );
});
