import { inMemory, numbered } from '../../testing/memory-collections';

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
