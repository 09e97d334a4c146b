// Refusals that docs/develop/collections.md and queries.md promise, and that belong to no other subject.
import { SynodError } from '@synod/runtime';
import { z } from 'zod';
import { inMemory, type MemoryCollections, numbered } from '../testing/memory-collections';

const BY_N = { indexes: { byN: ['n'] } };
const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `f${at}`);
const refusal = (kind: string, text: string) => ({ kind, message: expect.stringContaining(text) as string });

it.each<[what: string, max: number, call: (client: MemoryCollections, count: number) => Promise<unknown>]>([
  [
    'indexes',
    64,
    ({ things }, count) => things({ indexes: Object.fromEntries(names(count).map((name) => [name, [name]])) }),
  ],
  ['fields of an index', 16, ({ things }, count) => things({ indexes: { wide: names(count) } })],
  ['elements of an indexed array', 1_000, ({ things }, count) => things(BY_N, [{ id: 1, n: names(count) }])],
  ['records of a page', 10_000, async ({ things }, limit) => (await things()).find({}).page({ limit })],
  [
    'fields of a sort',
    16,
    async ({ things }, count) =>
      (await things())
        .find({ n: 1 }, { sort: Object.fromEntries(names(count).map((name) => [name, 'asc' as const])) })
        .page(),
  ],
])('the number of %s may be %i, and no more', (_what, max, call) =>
  inMemory(async (client) => {
    await expect(call(client, max + 1)).rejects.toMatchObject(refusal('invalid-argument', String(max)));
    await call(client, max);
  })(),
);

it.each([
  ['an object in an indexed field', { id: 1, n: { a: 1 } }, '"n"'],
  ['null in a key field', { id: null }, '"id"'],
  ['a long key', { id: 'x'.repeat(1_024) }, 'the key'],
  ['a long indexed value', { id: 1, n: 'x'.repeat(1_024) }, 'byN'],
  [
    'an ObjectId',
    {
      id: new (class ObjectId {
        readonly hex = '00';
      })(),
    },
    '"id"',
  ],
])('a record with %s is refused', (_what, record, text) =>
  inMemory(async (client) => {
    const things = await client.things(BY_N);
    await expect(things.put(record)).rejects.toMatchObject(refusal('invalid-argument', text));
    expect(await things.check()).toMatchObject({ records: 0, entries: 0 });
  })(),
);

it(
  'a schema checks an increment',
  inMemory(async (client) => {
    const things = await client.things({ schema: z.object({ id: z.number(), n: z.number().min(0) }) }, numbered(2));
    expect(await things.increment({ id: 1 }, { n: -1 })).toEqual({ id: 1, n: 0 });
    await expect(things.increment({ id: 1 }, { n: -1 })).rejects.toMatchObject(refusal('invalid-argument', 'schema'));
    await expect(things.increment({ id: 1 }, { m: 1 })).rejects.toMatchObject(refusal('invalid-argument', '"m"'));
    expect(await things.get({ id: 1 })).toEqual({ id: 1, n: 0 });
  }),
);

it(
  'a cursor without a sort is refused after the drop of its index',
  inMemory(async (client) => {
    const things = await client.things(BY_N, [
      { id: 1, n: 0 },
      { id: 2, n: 0 },
    ]);
    const { cursor } = await things.find({ n: 0 }).page({ limit: 1 });
    await things.dropIndex('byN');
    await expect(things.find({ n: 0 }).page({ after: cursor })).rejects.toMatchObject(
      refusal('invalid-argument', 'cursor'),
    );
  }),
);

it(
  'an insert that loses a race meets a conflict, and throws in the next run',
  inMemory(async (client) => {
    const things = await client.things();
    const rival = client.sleep(100).then(() => things.insert({ id: 1, by: 'rival' }));
    let runs = 0;
    const work = client.synod.transaction(async (tx) => {
      runs += 1;
      await things.in(tx).insert({ id: 1 });
      await rival;
    });
    await expect(work).rejects.toMatchObject({ kind: 'already-exists' });
    expect([runs, await things.get({ id: 1 })]).toEqual([2, { id: 1, by: 'rival' }]);
  }),
);

it(
  'an interrupted updateMany over an index does not continue without its first snapshot',
  inMemory(async (client) => {
    const things = await client.things(BY_N, numbered(12));
    const raise = (onProgress = (): void => undefined) =>
      things
        .find({}, { index: 'byN' })
        .updateMany((thing) => ({ ...thing, n: Number(thing['n']) + 100 }), { id: 'raise', onProgress });
    await expect(
      raise(() => {
        throw new Error('stopped');
      }),
    ).rejects.toThrow('stopped');
    const { reader, timestamps } = client.synod.store;
    const [safePoint, read] = [await timestamps.next(), reader.read.bind(reader)];
    jest
      .spyOn(reader, 'read')
      .mockImplementation((keys, readTs, ...rest) =>
        readTs < safePoint ? Promise.reject(new SynodError('expired', 'too old')) : read(keys, readTs, ...rest),
      );
    await expect(raise()).rejects.toMatchObject(refusal('expired', 'begin again with a new id'));
  }, 4),
);
