import { Layout } from '@synod/records';
import { z } from 'zod';
import type { Collection } from '../../api/collections';
import type { AnyRecord } from '../../api/declarations';
import type { RecordCondition } from '../../api/conditions';
import { ref } from '../../sdk';
import { inMemory, type MemoryCollections, numbered } from '../../testing/memory-collections';
import { gte, lt } from '../operators';

const raise = (thing: AnyRecord) => ({ ...thing, n: Number(thing['n']) + 100 });
const all = (things: Collection) => things.find({}).toArray();

describe('a slow change', () => {
  it.each([
    [140, 300, {}],
    [140, 30, { timeoutMs: 400 }],
    [40_000, 3, {}],
  ])('that takes %i ms in turn changes %i records with one call each', (ms, count, options) =>
    inMemory(async (client) => {
      const things = await client.things({}, numbered(count));
      let turn = Promise.resolve();
      const change = jest.fn((thing: AnyRecord) => (turn = turn.then(() => client.sleep(ms))).then(() => raise(thing)));
      await things.migrate(change, { ...options, id: 'slow' });
      expect(await all(things)).toEqual(numbered(count).map(raise));
      expect(change).toHaveBeenCalledTimes(count);
    })(),
  );

  it(
    'keeps its concurrency, and runs again only for a record that was written meanwhile',
    inMemory(async (client) => {
      const things = await client.things({}, numbered(20));
      let [running, most, calls] = [0, 0, 0];
      const change = async (thing: AnyRecord) => {
        calls++;
        most = Math.max(most, ++running);
        await client.sleep(300);
        running--;
        return raise(thing);
      };
      await Promise.all([
        things.migrate(change, { concurrency: 3 }),
        client.sleep(100).then(() => things.put({ id: 0, n: 7 })),
      ]);
      expect([most, calls, await things.get({ id: 0 })]).toEqual([3, 21, { id: 0, n: 107 }]);
    }),
  );

  it(
    'is not called again after the call has failed',
    inMemory(async (client) => {
      const things = await client.things({}, numbered(5));
      const change = jest.fn((thing: AnyRecord) => client.sleep(2_000).then(() => thing));
      await expect(things.migrate(change, { concurrency: 1, timeoutMs: 1_000 })).rejects.toThrow('function');
      await client.sleep(20_000);
      expect(change).toHaveBeenCalledTimes(1);
    }),
  );
});

it.each<[string, (thing: AnyRecord) => AnyRecord | undefined]>([
  ['did not return it', (thing) => void (thing['n'] = -1)],
  ['strips the field "m"', (thing) => ({ ...thing, m: 1 })],
])('a mistaken migration fails, and keeps its id free: %s', (problem, mistaken) =>
  inMemory(async (client) => {
    const things = await client.things({ schema: z.object({ id: z.number(), n: z.number() }) }, numbered(12));
    await expect(things.migrate(mistaken, { id: 'raise' })).rejects.toThrow(problem);
    await things.migrate(raise, { id: 'raise' });
    expect(await all(things)).toEqual(numbered(12).map(raise));
  }, 5)(),
);

it(
  'updateMany refuses a change whose fields are all undefined, also in a transaction',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(1));
    const [where, change] = [{ id: 0 }, { n: undefined }];
    await expect(things.find(where).updateMany(change)).rejects.toThrow('all fields of the change are undefined');
    await expect(client.synod.transaction((tx) => things.in(tx).find(where).updateMany(change))).rejects.toThrow(
      'all fields of the change are undefined',
    );
  }),
);

it(
  'a migration that finds nothing to change is done',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(3));
    const keep = (): undefined => undefined;
    expect(await things.migrate(keep, { id: 'raise' })).toEqual({ visited: 3, changed: 0 });
    expect(await things.migrate(keep, { id: 'raise' })).toEqual({ visited: 3, changed: 0, alreadyDone: true });
    await expect(things.migrate(raise, { id: undefined as never })).rejects.toThrow('id is undefined');
    expect([await all(things), client.warnings]).toEqual([numbered(3), []]);
  }),
);

it(
  'a change that writes its record itself runs once',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(1));
    await expect(things.migrate((thing) => things.update(thing, raise))).rejects.toThrow('the record {"id":0} itself');
    expect(await all(things)).toEqual(numbered(1).map(raise));
  }),
);

describe('deleteMany in a collection that refers to itself', () => {
  /** Returns a tree whose parents come before their children, and lie in other batches. */
  async function treeOf(client: MemoryCollections, onDelete: 'restrict' | 'cascade' | 'setNull'): Promise<Collection> {
    const things = await client.things({ references: { parent: ref('things', { id: 'parent' }, { onDelete }) } });
    await things.insertMany(numbered(20).map((thing, id) => ({ ...thing, parent: id === 0 ? null : (id - 1) >> 1 })));
    return things;
  }

  it.each(['restrict', 'cascade', 'setNull'] as const)('deletes and counts a whole tree with %s', (onDelete) =>
    inMemory(async (client) => {
      const things = await treeOf(client, onDelete);
      expect(await things.find({ id: gte(1) }).deleteMany()).toEqual({ visited: 19, changed: 19 });
      expect([(await all(things)).length, (await things.check()).problems]).toEqual([1, []]);
    }, 5)(),
  );

  it(
    'does not count the children that only the cascade deletes',
    inMemory(async (client) => {
      const things = await treeOf(client, 'cascade');
      expect(await things.find({ id: lt(10) }).deleteMany()).toEqual({ visited: 10, changed: 10 });
      expect(await all(things)).toEqual([]);
    }, 5),
  );

  it(
    'ends just before a record whose child must stay',
    inMemory(async (client) => {
      const things = await treeOf(client, 'restrict');
      await things.insert({ id: -1, parent: 13 });
      await expect(things.find({ id: gte(10) }).deleteMany()).rejects.toMatchObject({
        kind: 'failed-precondition',
        message: expect.stringMatching(/\{"id":13\}.*3 records were changed before/) as unknown,
        details: { reason: 'record-referenced', rule: 'parent' },
      });
      expect(await things.find({ id: gte(10) }).count()).toBe(7);
    }),
  );
});

describe.each([
  ['later', 1_000],
  ['earlier', 0],
])('in a restored store with a %s time', (_time, ticks) => {
  const DECLARATION = { indexes: { byPlan: ['plan'], byN: ['n'] } };
  const RECORDS = numbered(12).map((thing) => ({ ...thing, plan: 'gold' }));

  /** Interrupts an update after one batch, copies the rows to a new store, and calls the update there. */
  async function continued(index: string, where: RecordCondition<AnyRecord>) {
    const { prefix } = new Layout('things');
    const update = (things: Collection, options = {}) =>
      things.find(where, { index }).updateMany(raise, { ...options, id: 'raise' });
    const rowsOf = ({ synod }: MemoryCollections) => synod.stored.kv.entries(prefix).toArray();
    let rows: Awaited<ReturnType<typeof rowsOf>> = [];
    let end: unknown;
    await inMemory(async (client) => {
      client.cluster.nextTs(500);
      const halt = new AbortController();
      const things = await client.things(DECLARATION, RECORDS);
      await expect(update(things, { signal: halt.signal, onProgress: () => halt.abort() })).rejects.toThrow('abort');
      rows = await rowsOf(client);
    }, 5)();
    await inMemory(async (client) => {
      client.cluster.nextTs(ticks);
      const things = await client.things(DECLARATION);
      await client.synod.stored.transaction(async (tx) => {
        await tx.getBytes(prefix);
        for (const { keyBytes, bytes } of rows) tx.put(keyBytes, bytes);
      });
      end = await update(things).then(() => all(things), String);
    })();
    return end;
  }

  it('an update by values changes each remaining record once', async () => {
    expect(await continued('byPlan', { plan: 'gold' })).toEqual(RECORDS.map(raise));
  });

  it('an update of a range says that it cannot continue', async () => {
    expect(await continued('byN', { n: gte(0) })).toMatch(/has changed 5 .* cannot continue/);
  });
});
