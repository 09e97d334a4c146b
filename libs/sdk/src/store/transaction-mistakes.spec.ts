import type { AnyRecord } from '../api/declarations';
import { inMemory, numbered } from '../testing/memory-collections';

const KEY = { id: 0 };
const UNIQUE_N = { indexes: { byN: { fields: ['n'], unique: true } } };
const add = (thing: AnyRecord) => ({ ...thing, n: Number(thing['n']) + 1 });

it(
  'a write that forgets its transaction is refused, and changes nothing',
  inMemory(async (client) => {
    const [{ synod }, things] = [client, await client.things({}, numbered(1))];
    const mistakes: [() => Promise<unknown>, string][] = [
      [() => things.increment(KEY, { n: 1 }), 'in(tx)'],
      [() => things.find(KEY).deleteMany(), 'in(tx)'],
      [() => synod.kv.put('a', ''), 'through tx'],
      [() => synod.queues.enqueue('mail', 1), 'tx.enqueue'],
      [() => synod.execute({ then: [{ put: 'a', value: '' }] }), 'use the tx'],
      [() => synod.transaction(async (inner) => inner.put('a', '')), 'use the tx'],
    ];
    for (const [write, advice] of mistakes) {
      const work = synod.transaction(async (tx) => {
        await tx.outside(() => tx.get('b'));
        await write();
      });
      await expect(work).rejects.toThrow(advice);
    }
    expect([await things.get(KEY), await synod.kv.get('a')]).toEqual([{ id: 0, n: 0 }, undefined]);
  }),
);

it(
  'work that a transaction has started may write after the end of its function',
  inMemory(async ({ synod, sleep }) => {
    const other = synod.transaction(() => sleep(500));
    const { later } = await synod.transaction(async () => ({
      later: sleep(100).then(() => synod.kv.put('a', 'late')),
    }));
    await Promise.all([later, other]);
    expect(await synod.kv.get('a')).toBe('late');
  }),
);

describe('a deliberate write outside the transaction', () => {
  it.each(['alone', 'in another transaction'])('ends the transaction at its first conflict: %s', (how) =>
    inMemory(async (client) => {
      const [{ synod }, things] = [client, await client.things({}, numbered(1))];
      const work = synod.transaction(async (tx) => {
        await things.in(tx).get(KEY);
        await tx.outside(() =>
          how === 'alone' ? things.update(KEY, add) : synod.transaction((inner) => things.in(inner).update(KEY, add)),
        );
        tx.put('receipt', '');
      });
      await expect(work).rejects.toThrow(/the record \[0\] of the collection things.*in\(tx\)/);
      expect([await things.get(KEY), await synod.kv.get('receipt')]).toEqual([{ id: 0, n: 1 }, undefined]);
    })(),
  );

  it(
    'is found for a key too',
    inMemory(async ({ synod }) => {
      const work = synod.transaction(async (tx) => {
        await tx.outside(async () => synod.kv.put('a', `${(await tx.get('a')) ?? ''}x`));
        tx.put('b', '');
      });
      await expect(work).rejects.toMatchObject({ kind: 'failed-precondition' });
      expect(await synod.kv.get('a')).toBe('x');
    }),
  );

  it(
    'is no reason to stop if it comes from another task, or concerns another key',
    inMemory(async ({ synod, sleep }) => {
      const work = synod.transaction(async (tx) => {
        tx.put('b', (await tx.get('a')) ?? '');
        await tx.outside(() => synod.kv.put('log', ''));
        await sleep(100);
      });
      await Promise.all([work, sleep(50).then(() => synod.kv.put('a', 'new'))]);
      expect(await synod.kv.get('b')).toBe('new');
    }),
  );
});

describe('a time limit', () => {
  it.each([{}, { timeoutMs: 1_000 }])('names the function that has used it up: %j', (options) =>
    inMemory(async ({ synod, sleep }) => {
      const work = synod.transaction((tx) => sleep(31_000).then(() => tx.put('a', '')), options);
      await expect(work).rejects.toThrow("the transaction's function used up the time limit");
    })(),
  );

  it(
    'names the reads that have used it up, and no node',
    inMemory(async (client) => {
      const work = client.synod.transaction(async (tx) => {
        for (const key of ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']) {
          const endOutage = client.beginOutage();
          await Promise.all([tx.get(key), client.sleep(4_000).then(endOutage)]);
        }
        tx.put('a', '');
      });
      await expect(work).rejects.toMatchObject({
        details: { reason: 'time-limit' },
        message: expect.stringMatching(
          /^the transaction's function and its reads used up .* 30000 ms; nothing/,
        ) as string,
      });
      expect(await client.synod.kv.get('a')).toBeUndefined();
    }),
  );

  it(
    'names the conflicts that have used it up',
    inMemory(async ({ synod, sleep }) => {
      const rivals = numbered(40).map((_, at) => sleep(at * 100).then(() => synod.kv.put('a', '')));
      const work = synod.transaction(
        async (tx) => {
          tx.put('b', (await tx.get('a')) ?? '');
          await sleep(700);
        },
        { timeoutMs: 3_300 },
      );
      await expect(work).rejects.toThrow('conflicts used up the time limit of 3300 ms');
      await Promise.all(rivals);
    }),
  );

  it(
    'does not blame a function that has waited for the cluster',
    inMemory(async (client) => {
      client.beginOutage();
      for (const lock of [false, true])
        expect(await client.synod.transaction((tx) => tx.get('a', { lock })).catch(String)).toMatch(
          /^(?!.*used up).*shard/,
        );
    }),
  );
});

it(
  'a collection or an index that is newer than the snapshot makes the function run again',
  inMemory(async (client) => {
    await client.synod.transaction(async (tx) => (await client.things()).in(tx).put({ id: 0, n: 0 }));
    const found = await client.synod.transaction(async (tx) => {
      // The run is void even if the function catches the error.
      return (await client.things(UNIQUE_N)).in(tx).findOne({ n: 0 }).catch(String);
    });
    expect(found).toEqual({ id: 0, n: 0 });
  }),
);

it(
  'a snapshot says that a collection is newer than it',
  inMemory(async (client) => {
    const work = client.synod.snapshot(async (past) => (await client.things()).in(past).find({}).count());
    await expect(work).rejects.toThrow('newer than the snapshot');
  }),
);

it(
  'a transaction looks up more unique values than it may read ranges',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE_N, numbered(150));
    await client.synod.transaction(async (tx) => {
      for (const { n } of numbered(150)) {
        await things.in(tx).delete(
          (await things
            .in(tx)
            .find({ n: n as number }, { index: 'byN' })
            .first()) as AnyRecord,
        );
        expect(await things.in(tx).findOne({ n })).toBeUndefined();
      }
    });
    expect(await things.find({}).count()).toBe(0);
  }),
);

it(
  'a unique value that appears after a look-up is a conflict',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE_N);
    const work = client.synod.transaction(async (tx) => {
      const found = await things.in(tx).findOne({ n: 0 });
      tx.put('seen', '');
      return client.sleep(100).then(() => found);
    });
    await client.sleep(50).then(() => things.put({ id: 0, n: 0 }));
    expect(await work).toEqual({ id: 0, n: 0 });
  }),
);

it(
  'a call in a transaction ends at its own time limit, and has written nothing',
  inMemory(async (client) => {
    const things = await client.things();
    const late = { kind: 'unavailable', message: expect.stringContaining('5 ms') as string };
    await client.synod.transaction(async (tx) => {
      const end = client.beginOutage();
      await expect(things.in(tx).put(KEY, { timeoutMs: 5 } as object)).rejects.toMatchObject(late);
      await expect(
        things
          .in(tx)
          .find({})
          .count({ timeoutMs: 5 } as object),
      ).rejects.toMatchObject(late);
      end();
      await things.in(tx).put({ id: 'in time' }, { timeoutMs: 5_000 } as object);
    });
    expect(await things.find({}).toArray()).toEqual([{ id: 'in time' }]);
    expect(client.warnings).toEqual([]);
  }),
);
