import { SynodError } from '@synod/runtime';
import { equals } from '../operators';
import { type AnyRecord, anyOf, type Collection, gte, oneOf, type RecordPage } from '../../sdk';
import { inMemory, type MemoryCollections, numbered } from '../../testing/memory-collections';
import { SharedQuery } from './shared-query';

const BY_N = { indexes: { byN: ['n'] } };

/** Runs a loop in the background. The result grows by its values, and then by `end` or the kind of its error. */
function seen<T>(loop: AsyncIterable<T>, show: (value: T) => unknown = (value) => value): unknown[] {
  const values: unknown[] = [];
  const run = async (): Promise<void> => {
    for await (const value of loop) values.push(show(value));
  };
  run().then(
    () => values.push('end'),
    (error: unknown) => values.push(error instanceof SynodError ? error.kind : error),
  );
  return values;
}

function ids({ records, cursor, previous }: RecordPage<AnyRecord>): string {
  return (previous ? '…' : '') + records.map(({ id }) => id).join() + (cursor ? '…' : '');
}

async function firstOf<T>(loop: AsyncIterable<T>): Promise<T> {
  for await (const value of loop) return value;
  throw new Error('the loop has ended');
}

/** Lets the live queries settle around each step. Returns the number of queries that the nodes got from the first step on. */
async function readsOf(client: MemoryCollections, ...steps: (() => unknown)[]): Promise<number> {
  await client.sleep(1_000);
  client.requests.length = 0;
  for (const step of steps) {
    await step();
    await client.sleep(1_000);
  }
  // The subscriptions of watches have no body.
  return client.requests.filter(Boolean).filter(({ kind }) => kind === 'query').length;
}

/** Runs `work` after the next query has taken its snapshot, and delays the query until the watches have reported that work. */
function duringNextRead({ synod, sleep }: MemoryCollections, work: () => Promise<unknown>): void {
  const { holds } = synod.store;
  const during = holds.during.bind(holds);
  jest.spyOn(holds, 'during').mockImplementationOnce(async (ts, read) => {
    await work();
    await sleep(300);
    return during(ts, read);
  });
}

async function putLarge(things: Collection, count: number): Promise<void> {
  for (const record of numbered(count)) await things.put({ ...record, text: 'x'.repeat(1_000_000) });
}

afterEach(() => jest.restoreAllMocks());

describe('equal live queries', () => {
  it(
    '200 of them share one read for each change, also over two handles',
    inMemory(async (client) => {
      const [things, other] = [await client.things(BY_N, numbered(2)), await client.synod.collection('things')];
      const loops: unknown[][] = [];
      const join = (): unknown =>
        loops.push(seen((loops.length % 2 ? things : other).find({}, { index: 'byN' }).live(), ids));
      expect(await readsOf(client, () => numbered(198).map(join), join, join)).toBe(1);
      expect(await readsOf(client, () => things.put({ id: 2, n: 2 }))).toBe(1);
      expect(loops).toEqual(numbered(200).map(() => ['0,1', '0,1,2']));
    }),
  );

  it(
    'queries that differ in one argument share nothing',
    inMemory(async (client) => {
      const things = await client.things(BY_N, [...numbered(3), { id: 3, n: -1 }, { id: 4, n: '1' }]);
      const options = [{}, { sort: { n: 'asc' } }, { sort: { n: 'desc' } }, { select: ['n'] }, { index: 'byN' }];
      const queries = [
        ...options.map((each) => things.find({}, each as object)),
        things.find({ n: 1 }),
        things.find({ n: '1' }),
      ];
      for (const query of queries) {
        const { cursor } = await query.page({ limit: 2 });
        for (const request of [{}, { limit: 2 }, { reverse: true }, { after: cursor }, { before: cursor }]) {
          const pages = seen(query.live(request));
          await client.sleep(100);
          expect(pages).toEqual([await query.page(request)]);
        }
      }
    }),
  );

  it(
    'each loop gets its own objects',
    inMemory(async (client) => {
      const query = (await client.things({}, [{ id: 0, tags: ['a'] }])).find({});
      const take = ({ records }: RecordPage<AnyRecord>): unknown => (records.pop() as { tags: string[] }).tags.pop();
      const loops = [seen(query.live(), take), seen(query.live(), take)];
      await client.sleep(100);
      expect(loops).toEqual([['a'], ['a']]);
    }),
  );

  it(
    'a late loop begins with every write that has finished',
    inMemory(async (client) => {
      const things = await client.things();
      const query = things.find({});
      seen(query.live());
      seen(query.liveCount());
      await client.sleep(100);
      for (let id = 1; id < 5; id++) {
        await things.put({ id });
        const [page, count] = await Promise.all([firstOf(query.live()), firstOf(query.liveCount())]);
        expect([page.records.length, count]).toEqual([id, id]);
      }
    }),
  );

  it(
    'a late loop does not inherit the error of an older snapshot',
    inMemory(async (client) => {
      const query = (await client.things({}, numbered(2))).find({}, { index: 'byN' });
      const loops: unknown[][] = [];
      duringNextRead(client, () => client.things(BY_N).then(() => loops.push(seen(query.live(), ids))));
      loops.push(seen(query.live(), ids));
      await client.sleep(5_000);
      expect(loops).toEqual([['not-found'], ['0,1']]);
    }),
  );

  it(
    'a slow loop causes no read, delays no other, and skips to the newest page',
    inMemory(async (client) => {
      const things = await client.things();
      const slow = things.find({}).live()[Symbol.asyncIterator]();
      const put = (id: number) => () => things.put({ id });
      const next = async (): Promise<string> => ids((await slow.next()).value as RecordPage<AnyRecord>);
      await next();
      expect(await readsOf(client, put(0), put(1))).toBe(0);
      const signal = new AbortController();
      const fast = seen(things.find({}).live({ signal: signal.signal }), ids);
      await readsOf(client, put(2), () => signal.abort(), put(3));
      expect([fast, await next()]).toEqual([['0,1', '0,1,2', 'end'], '0,1,2,3']);
    }),
  );

  it(
    'the signal of the first loop does not end the shared read',
    inMemory(async (client) => {
      const query = (await client.things({}, numbered(1))).find({});
      const aborter = new AbortController();
      duringNextRead(client, async () => aborter.abort());
      const loops = [seen(query.live({ signal: aborter.signal }), ids), seen(query.live(), ids)];
      await readsOf(client, () => client.synod.close());
      expect([loops, client.timerCount]).toEqual([[['end'], ['0', 'end']], 0]);
    }),
  );

  it(
    'an abort releases a loop that never asks again',
    inMemory(async (client) => {
      const things = await client.things();
      const aborter = new AbortController();
      await things.find({}).liveCount({ signal: aborter.signal })[Symbol.asyncIterator]().next();
      aborter.abort();
      await readsOf(client, () => client.sleep(200_000));
      expect(client.requests).toEqual([]);
    }),
  );

  it(
    'an outage ends only the loops with a time limit, and those without a first page',
    inMemory(async (client) => {
      const things = await client.things({}, numbered(1));
      const query = things.find({});
      const loops = [seen(query.live({ timeoutMs: 2_000 }), ids), seen(query.live(), ids)];
      await client.sleep(200_000);
      expect(loops).toEqual([['0'], ['0']]);
      const endOutage = client.beginOutage();
      await client.sleep(100_000);
      expect(loops).toEqual([['0', 'unavailable'], ['0']]);
      loops.push(seen(query.live()), seen(query.liveCount()));
      await client.sleep(100_000);
      endOutage();
      await things.put({ id: 1 });
      await client.sleep(10_000);
      expect(loops.slice(1)).toEqual([['0', '0,1'], ['unavailable'], ['unavailable']]);
    }),
  );
});

describe('changes', () => {
  it(
    'a page loses its cursor when the only match beyond it is deleted',
    inMemory(async (client) => {
      const things = await client.things({}, numbered(3));
      const pages = seen(things.find({}).live({ limit: 2 }), ids);
      await readsOf(client, () => things.delete({ id: 2 }));
      expect(pages).toEqual(['0,1…', '0,1']);
    }),
  );

  it.each(['live', 'liveCount'] as const)(
    'an unrelated write is parsed once, and reaches none of 1,000 calls of %s',
    (call) =>
      inMemory(async (client) => {
        const things = await client.things(BY_N);
        const loops = numbered(1_000).map((_, n) => seen<unknown>(things.find({ n }, { index: 'byN' })[call]()));
        await client.sleep(5_000);
        const [parse, receive] = [jest.spyOn(JSON, 'parse'), jest.spyOn(SharedQuery.prototype, 'receive')];
        const parsesOf = async (collection: Collection): Promise<number> => {
          parse.mockClear();
          expect(await readsOf(client, () => collection.insert({ id: 0, n: -1, text: 'unrelated' }))).toBe(0);
          return parse.mock.calls.filter(([text]) => text.includes('unrelated')).length;
        };
        const unwatched = await client.synod.collection('others', { key: ['id'], ...BY_N } as never);
        expect((await parsesOf(things)) - (await parsesOf(unwatched))).toBe(1);
        expect(
          await readsOf(
            client,
            () => things.update({ id: 0 }, { n: -2 }),
            () => things.delete({ id: 0 }),
          ),
        ).toBe(0);
        expect(receive).not.toHaveBeenCalled();
        await readsOf(client, () => things.put({ id: 1, n: 700 }));
        expect(loops.map(({ length }) => length)).toEqual(loops.map((_, n) => (n === 700 ? 2 : 1)));
      })(),
  );

  it(
    'a sorted page between cursors reads only for its own window, and yields only for its own fields',
    inMemory(async (client) => {
      const things = await client.things({}, numbered(10));
      const query = things.find({ n: gte(0) }, { sort: { n: 'desc' }, select: ['id'] });
      const { cursor } = await query.page({ limit: 5 });
      const loops = [{ before: cursor }, { after: cursor }].map((side) => seen(query.live({ limit: 2, ...side }), ids));
      const put = (id: number, n: number) => () => things.put({ id, n });
      expect(await readsOf(client, put(9, 20), put(0, 0.5), put(5, 5))).toBe(0);
      await readsOf(client, () => things.update({ id: 4 }, { note: 1 }), put(9, 4.5), put(8, -1), put(6, -1));
      expect(loops).toEqual([
        ['…7,6…', '7,6…', '7…'],
        ['…4,3…', '…9,4…'],
      ]);
    }),
  );

  it.each([
    ['live', ['0,1', '1']],
    ['liveCount', [1]],
  ] as const)('%s notices a deletion during its read', (call, values) =>
    inMemory(async (client) => {
      const things = await client.things({}, numbered(2));
      duringNextRead(client, () => things.delete({ id: 0 }));
      const loop = call === 'live' ? seen(things.find({}).live(), ids) : seen(things.find({}).liveCount());
      await client.sleep(1_000);
      expect(loop).toEqual(values);
    })(),
  );

  it(
    'a query of a partial index follows a field of the key in any letter case',
    inMemory(async (client) => {
      const older = await client.things();
      const things = await client.things({
        indexes: { byId: { fields: ['id'], ignoreCase: ['id'], where: { gone: null } } },
      });
      const condition = { id: equals('Ada', { ignoreCase: true }), gone: null };
      const queries = [things, older].map((handle) => handle.find(condition, { index: 'byId' }));
      const loops = queries.map((query) => [seen(query.live(), ids), seen(query.liveCount())]);
      const records = [{ id: 'ADA' }, { id: 'Ada', gone: true }, { id: 'ada' }, { id: 'ADA', gone: true }];
      await readsOf(client, ...records.map((record) => () => things.put(record)));
      expect(loops).toEqual(
        queries.map(() => [
          ['', 'ADA', 'ADA,ada', 'ada'],
          [0, 1, 2, 1],
        ]),
      );
    }),
  );

  it(
    'a live query is planned again when its indexes change',
    inMemory(async (client) => {
      const things = await client.things({}, [
        { id: 0, n: 2 },
        { id: 1, n: 1 },
      ]);
      const loops = [seen(things.find({ n: gte(0) }).live(), ids)];
      await readsOf(
        client,
        () => client.things(BY_N),
        () => loops.push(seen(things.find({}, { index: 'byN' }).liveCount())),
        () => things.dropIndex('byN'),
        () => things.drop(),
      );
      expect(loops).toEqual([
        ['0,1', '1,0', '0,1', 'not-found'],
        [2, 'not-found'],
      ]);
    }),
  );

  it(
    'all queries read again after their watch has lost its position',
    inMemory(async (client) => {
      const things = await client.things();
      const loops = [seen(things.find({}).live(), ids), seen(things.find({}).liveCount())];
      await client.sleep(100);
      jest.spyOn(client.synod.store.reader, 'read').mockRejectedValueOnce(new SynodError('expired', 'too old'));
      expect(await readsOf(client, () => things.insert({ id: 0 }))).toBe(2);
      expect(loops).toEqual([
        ['', '0'],
        [0, 1],
      ]);
    }),
  );
});

describe('liveCount', () => {
  it(
    'a count follows inserts, updates and deletions without counting again',
    inMemory(async (client) => {
      const things = await client.things(BY_N, numbered(3));
      const counts = seen(things.find(anyOf({ n: oneOf([1, 2]) }, { hot: true }), { sort: { n: 'asc' } }).liveCount());
      const reads = await readsOf(
        client,
        () => things.put({ id: 3, n: [1, 2], hot: true }),
        () => things.update({ id: 1 }, { n: 2 }),
        () => things.update({ id: 1 }, { n: 9 }),
        () =>
          client.synod.transaction((tx) =>
            Promise.all([things.in(tx).delete({ id: 2 }), things.in(tx).put({ id: 0, n: 1 })]),
          ),
        () => things.delete({ id: 7 }),
        () => things.delete({ id: 3 }),
      );
      expect([counts, reads]).toEqual([[2, 3, 2, 1], 0]);
    }),
  );

  it(
    'a count stays at its limit until fewer records are left',
    inMemory(async (client) => {
      const things = await client.things({}, numbered(4));
      const counts = seen(things.find({}).liveCount({ limit: 2 }));
      await readsOf(client, ...[0, 1].map((id) => () => things.delete({ id })));
      expect(counts).toEqual([2]);
      await readsOf(client, () => things.delete({ id: 2 }), ...[0, 1].map((id) => () => things.put({ id })));
      expect(counts).toEqual([2, 1, 2]);
    }),
  );

  it(
    'a count is read again if the changes during its read, or the old records, are too large to hold',
    inMemory(async (client) => {
      const things = await client.things(BY_N);
      duringNextRead(client, () => putLarge(things, 18));
      const counts = seen(things.find({}, { index: 'byN' }).liveCount());
      await client.sleep(5_000);
      const deleteAll = (): Promise<unknown> =>
        client.synod.transaction(async (tx) => {
          for (const { id } of numbered(18)) await things.in(tx).delete({ id });
        });
      expect([await readsOf(client, deleteAll), counts]).toEqual([1, [0, 18, 0]]);
    }),
  );

  it.each([{ limit: 0 }, { limit: '1' }, { reverse: true }, { signal: 1 }, { timeoutMs: -1 }, 5])(
    'the options %j are refused',
    (options) =>
      inMemory(async (client) => {
        const query = (await client.things()).find({});
        await expect(firstOf(query.liveCount(options as never))).rejects.toMatchObject({ kind: 'invalid-argument' });
      })(),
  );
});
