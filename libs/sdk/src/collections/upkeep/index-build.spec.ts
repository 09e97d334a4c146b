import { inMemory, numbered } from '../../testing/memory-collections';
import { gte } from '../operators';

it(
  'a build reads the nested fields, the words and the condition of an index, and keeps an expiring record whole',
  inMemory(async (client) => {
    const record = { id: 1, text: 'red fox', place: { city: 'Oslo' }, n: 5, at: new Date(7), other: [1] };
    await (await client.things({}, [{ ...record, id: 2, n: 1 }])).put(record, { ttlMs: 3_600_000 });
    const things = await client.things({
      indexes: { some: { fields: ['place.city', 'at'], where: { n: gte(2) } }, byWords: { words: ['text'] } },
    });
    expect(await things.check()).toEqual({ records: 2, entries: 5, problems: [] });
    expect(await things.get({ id: 1 })).toEqual(record);
  }),
);

it(
  'a new index takes in the stored records, and goes with dropIndex',
  inMemory(async (client) => {
    await client.things({}, numbered(12));
    const things = await client.things({ indexes: { byN: ['n'] } });
    expect(await things.find({}, { index: 'byN' }).toArray()).toEqual(numbered(12));
    expect(await things.dropIndex('byN')).toBe(true);
    expect(await things.check()).toEqual({ records: 12, entries: 0, problems: [] });
  }, 5),
);

it(
  'a unique index over duplicates names them, and is removed',
  inMemory(async (client) => {
    await client.things({}, [...numbered(12), { id: 12, n: 0 }]);
    await expect(client.things({ indexes: { byN: { fields: ['n'], unique: true } } })).rejects.toThrow(
      '{"id":0} and {"id":12}',
    );
    expect(await client.synod.collections()).toEqual([{ name: 'things', key: ['id'], indexes: [] }]);
  }, 5),
);
