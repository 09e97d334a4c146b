import { inMemory, numbered } from '../testing/memory-collections';
import { anyOf, gte, lt, oneOf } from './operators';

const UNIQUE_N = { indexes: { byN: { fields: ['n'], unique: true }, byOwner: ['owner'] } };

it(
  'findOne finds a record by a unique index or by its key',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE_N, numbered(3));
    const found = await Promise.all([{ n: 1 }, { id: 2 }, { n: '1' }].map((values) => things.findOne(values)));
    expect(found).toEqual([{ id: 1, n: 1 }, { id: 2, n: 2 }, undefined]);
  }),
);

it(
  'findOne refuses whatever could match a stranger',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE_N, [...numbered(1), { id: 1 }]);
    for (const n of [{}, { gte: 0 }, Object.create(null) as object, [], [0], null, undefined, /./])
      await expect(things.findOne({ n })).rejects.toThrow('the field "n"');
    for (const values of [{}, { owner: 'ada' }])
      await expect(things.findOne(values)).rejects.toThrow('findOne takes { id } or { n }');
    await expect(things.findOne(undefined as never)).rejects.toThrow('a condition is undefined');
    expect(await things.findOne({ n: 0, owner: 'ada' })).toBeUndefined();
  }),
);

it(
  'find refuses the name of an index, and shows the form with a condition',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE_N);
    const advice = "write find({ city: 'Oslo', age: gte(18) }, { index: 'byCity' })";
    expect(() => things.find('key' as never)).toThrow(advice);
    expect(() => things.find('byN' as never, { n: 1 } as never)).toThrow(advice);
    const inSnapshot = client.synod.snapshot((past) =>
      things
        .in(past)
        .find('byN' as never)
        .count(),
    );
    await expect(inSnapshot).rejects.toThrow(advice);
  }),
);

it(
  'find refuses a third argument',
  inMemory(async (client) => {
    const things = await client.things();
    // @ts-expect-error no third argument
    expect(() => things.find({}, {}, { limit: 1 })).toThrow(/takes no argument 3/);
  }),
);

it(
  'a watch takes only values for the leading fields of the key',
  inMemory(async (client) => {
    const things = await client.things();
    for (const key of [{ id: gte(1) }, { id: oneOf([1]) }, anyOf({ id: 1 }), { n: 1 }])
      expect(() => things.watch(key as never)).toThrow('leading fields');
  }),
);

it(
  'a live query yields its page, and again after a change',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE_N, numbered(2));
    const pages = [];
    for await (const { records } of things.find({}, { index: 'byN' }).live({ limit: 1 })) {
      if (pages.push(records) === 2) break;
      await things.put({ id: 7, n: -1 });
    }
    expect(pages).toEqual([numbered(1), [{ id: 7, n: -1 }]]);
  }),
);

it(
  'an expiring record with too many index entries is refused in the words of collections',
  inMemory(async (client) => {
    const things = await client.things({
      indexes: Object.fromEntries(numbered(11).map((_, at) => [`by${at}`, ['n']])),
    });
    const record = { id: 1, n: numbered(1_000).map(({ n }) => n) };
    await expect(things.put(record, { ttlMs: 1_000 })).rejects.toThrow('things: the record has 11000 index entries');
  }),
);

it(
  'skip passes records, and its page has the cursors of both neighbours',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(9));
    for (const query of [things.find({}), things.find({}, { sort: { n: 'asc' } })]) {
      const ids = async (options: object): Promise<unknown[]> =>
        (await query.page({ limit: 2, ...options })).records.map(({ n }) => n);
      const { cursor: after, previous: before } = await query.page({ skip: 4, limit: 2 });
      const pages = [
        { skip: 4 },
        { after },
        { before },
        { after, skip: 2 },
        { before, skip: 1 },
        { skip: 1, reverse: true },
        { skip: 10_000 },
      ];
      expect(await Promise.all(pages.map(ids))).toEqual([[4, 5], [6, 7], [2, 3], [8], [1, 2], [7, 6], []]);
      for (const skip of [-1, 0.5, '1', 10_001]) await expect(ids({ skip })).rejects.toThrow(/skip.*10000/);
    }
  }),
);

it(
  'a live page moves when a skipped record leaves its condition, or moves past the page',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(8));
    const query = things.find({ n: lt(50) }, { sort: { n: 'asc' } });
    const pages = query.live({ skip: 3, limit: 1 })[Symbol.asyncIterator]();
    expect((await pages.next()).value).toMatchObject({ records: [{ id: 3 }] });
    await things.put({ id: 0, n: 50 });
    expect((await pages.next()).value).toMatchObject({ records: [{ id: 4 }] });
    await things.put({ id: 1, n: 40 });
    expect((await pages.next()).value).toMatchObject({ records: [{ id: 5 }] });
    await pages.return?.();
  }),
);

it(
  'a live page moves when a skipped record comes or goes',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(6));
    const pages = things.find({}).live({ skip: 3, limit: 1 })[Symbol.asyncIterator]();
    expect((await pages.next()).value).toMatchObject({ records: [{ id: 3 }] });
    await things.delete({ id: 0 });
    expect((await pages.next()).value).toMatchObject({ records: [{ id: 4 }] });
    await things.insert({ id: -1 });
    expect((await pages.next()).value).toMatchObject({ records: [{ id: 3 }] });
    await pages.return?.();
  }),
);
