import type { BuildProgress, BulkProgress } from '../../../api/bulk-work';
import type { Collection } from '../../../api/collections';
import type { AnyRecord } from '../../../api/declarations';
import { inMemory, type MemoryCollections, numbered } from '../../../testing/memory-collections';
import { gte, lt } from '../../operators';

const BY_N = { indexes: { byN: { fields: ['n'], unique: true } } };
const raise = (thing: AnyRecord) => ({ ...thing, n: Number(thing['n']) + 100 });
const all = (things: Collection) => things.find({}).toArray();

/** Returns the number of batches that some work has sent as planned, and the number of records that it has read by their keys. */
async function costOf({ requests }: MemoryCollections, work: () => Promise<unknown>): Promise<number[]> {
  requests.length = 0;
  await work();
  const keys = requests.flatMap((request) => (request.kind === 'read' ? request.keys : []));
  const records = keys.filter((key) => key.includes('/things/r'));
  return [requests.filter(({ kind }) => kind === 'mutate').length, records.length];
}

it.each<[string, (things: Collection, client: MemoryCollections) => Promise<unknown>]>([
  ['updateMany', (things) => things.find({}).updateMany({ m: 1 })],
  ['a migration', (things) => things.migrate(raise, { id: 'raise' })],
  ['deleteMany', (things) => things.find({}).deleteMany({ all: true })],
  ['the build of an index', (_, client) => client.things(BY_N)],
])('%s sends one write for each batch, and reads no record again', (_, work) =>
  inMemory(async (client) => {
    const things = await client.things({}, numbered(20));
    expect(await costOf(client, () => work(things, client))).toEqual([4, 0]);
    expect((await things.check()).problems).toEqual([]);
  }, 5)(),
);

it(
  'after a mismatch, later batches are planned from new rows',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(30));
    const seen: unknown[] = [];
    const change = async (thing: AnyRecord) => {
      seen.push(thing['n']);
      await other;
      return raise(thing);
    };
    const other = client.sleep(50).then(() => Promise.all([0, 29].map((id) => things.put({ id, n: -id - 1 }))));
    expect(await things.migrate(change)).toEqual({ visited: 30, changed: 30 });
    expect(await things.getMany([{ id: 0 }, { id: 29 }])).toMatchObject([{ n: 99 }, { n: 70 }]);
    expect([seen.length, seen.includes(29)]).toEqual([31, false]);
  }, 5),
);

it(
  'a record that was left unchanged is visited again after a concurrent write',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(2));
    const other = client.sleep(50).then(() => things.put({ id: 0, n: 7 }));
    await things.migrate((thing) => other.then(() => (thing['n'] === 0 ? undefined : raise(thing))));
    expect(await all(things)).toMatchObject([{ n: 107 }, { n: 101 }]);
  }),
);

it(
  'a batch does not commit over the progress of another process',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(10));
    const rival = await client.connect().collection('things');
    const firstBatch = Promise.withResolvers<void>();
    const done = firstBatch.promise.then(() => rival.migrate(() => undefined, { id: 'raise' }));
    const change = async (thing: AnyRecord) => {
      if (Number(thing['id']) >= 5) await done;
      return raise(thing);
    };
    const result = await things.migrate(change, { id: 'raise', onProgress: () => firstBatch.resolve() });
    expect([result, await things.get({ id: 5 })]).toEqual([
      { visited: 10, changed: 5 },
      { id: 5, n: 5 },
    ]);
  }, 5),
);

it(
  'a batch that gives two records one unique value ends before the second',
  inMemory(async (client) => {
    const things = await client.things(BY_N, numbered(12));
    const change = (thing: AnyRecord) => (thing['id'] === 3 ? { ...thing, n: 101 } : raise(thing));
    await expect(things.migrate(change)).rejects.toThrow(/the same n .*3 records were changed before/);
    expect([await things.find({ n: gte(100) }).count(), (await things.check()).problems]).toEqual([3, []]);
  }, 5),
);

it(
  'the function of a query with select gets whole records',
  inMemory(async (client) => {
    const things = await client.things({}, [{ id: 0, n: 0, m: 1 }]);
    await things.find({}, { select: ['n'] }).updateMany(raise);
    expect(await all(things)).toEqual([{ id: 0, n: 100, m: 1 }]);
  }),
);

describe('a report of progress', () => {
  it(
    'has the total and the time that is left, also when the work is resumed',
    inMemory(async (client) => {
      const things = await client.things(BY_N, numbered(30));
      const slowly = (thing: AnyRecord) => client.sleep(100).then(() => ({ ...thing, m: 1 }));
      const query = things.find({ n: lt(20) });
      const halt = new AbortController();
      await query.updateMany(slowly, { id: 'm', signal: halt.signal, onProgress: () => halt.abort() }).catch(String);
      const reports: BulkProgress[] = [];
      const result = await query.updateMany(slowly, { id: 'm', onProgress: (report) => reports.push(report) });
      expect(reports.map(({ visited, total }) => `${visited}/${total}`)).toEqual(['10/20', '15/20', '20/20']);
      const tenths = reports.map(({ remainingMs }) => remainingMs && Math.round(remainingMs / 100));
      expect([tenths, result]).toEqual([[undefined, 1, 0], { visited: 20, changed: 20 }]);
    }, 5),
  );

  it(
    'names the index or the rule that is built',
    inMemory(async (client) => {
      await client.things({}, numbered(7));
      const reports: BuildProgress[] = [];
      const declaration = { key: ['id'], ...BY_N, checks: { small: { n: lt(9) } } };
      await client.synod.collection('things', declaration, { onProgress: (report) => reports.push(report) });
      expect(reports.map(({ index, visited, total }) => `${index} ${visited}/${total}`)).toEqual([
        'byN 5/7',
        'byN 7/7',
        'small 5/7',
        'small 7/7',
      ]);
    }, 5),
  );

  it(
    'has no total for a scan with a filter',
    inMemory(async (client) => {
      const things = await client.things({}, numbered(3));
      const onProgress = jest.fn();
      await things.find({ n: 1 }, { scan: true }).deleteMany({ onProgress });
      expect(onProgress.mock.calls).toEqual([[{ visited: 1, changed: 1 }]]);
    }),
  );
});

type HeldWork = (things: Collection, change: (thing: AnyRecord) => Promise<AnyRecord>) => Promise<unknown>;

/** Holds some work at a record, while its collection is dropped and returns with equal records. */
const outlastsADrop = (heldId: number, work: HeldWork) =>
  inMemory(async (client) => {
    const things = await client.things({}, numbered(20));
    const reached = Promise.withResolvers<void>();
    const replaced = reached.promise.then(async () => {
      await client.sleep(50);
      await (await client.connect().collection('things')).drop();
      await client.things({}, numbered(20));
    });
    const change = async (thing: AnyRecord) => {
      if (Number(thing['id']) < heldId) return raise(thing);
      reached.resolve();
      await replaced;
      return raise(thing);
    };
    await expect(work(things, change)).rejects.toMatchObject({ details: { reason: 'collection-not-found' } });
    expect(await all(things)).toEqual(numbered(20));
  }, 5);

it(
  'updateMany ends at a drop, and leaves the new collection alone',
  outlastsADrop(5, (things, change) => things.find({}).updateMany(change)),
);

it.each([0, 5])('a migration with an id ends at a drop after %i records, and does not begin again', (heldId) =>
  outlastsADrop(heldId, (things, change) => things.migrate(change, { id: 'raise' }))(),
);

it(
  'a migration goes on after its collection has got a further index',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(20));
    const indexed = client.sleep(50).then(() => client.things(BY_N));
    const result = await things.migrate((thing) => indexed.then(() => raise(thing)), { id: 'raise' });
    expect([result, (await things.check()).problems]).toEqual([{ visited: 20, changed: 20 }, []]);
  }, 5),
);
