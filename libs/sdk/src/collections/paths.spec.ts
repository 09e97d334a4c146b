import { not, oneOf } from '../sdk';
import { inMemory, numbered } from '../testing/memory-collections';

const CARTS = [
  { id: 1, lines: [] },
  { id: 2, lines: ['pen'] },
];
const POSITION = {
  kind: 'invalid-argument',
  message: expect.stringContaining('the field "lines.0" can mean a position') as string,
};

it(
  'each call with a condition refuses a position in an array, and changes nothing',
  inMemory(async (client) => {
    const carts = await client.things({}, CARTS);
    const where = { 'lines.0': null };
    const calls = [
      () => carts.find(where).deleteMany(),
      () => carts.find(where).updateMany({ isEmpty: true }),
      () => carts.find(where).toArray(),
      () => carts.findOne({ id: 2, 'lines.0': not(null) }),
      () => carts.delete({ id: 2 }, { if: where }),
      () => carts.update({ id: 2 }, { isEmpty: true }, { if: where }),
      () => client.synod.transaction((tx) => carts.in(tx).increment({ id: 2 }, { n: 1 }, { if: where })),
      () => client.synod.transaction((tx) => carts.in(tx).find(where).count()),
    ];
    for (const call of calls) await expect(call()).rejects.toMatchObject(POSITION);
    expect(await carts.find({}).toArray()).toEqual(CARTS);
    expect(await carts.find({ lines: null }).deleteMany()).toEqual({ visited: 1, changed: 1 });
  }),
);

it(
  'a record that makes a path unclear ends the live queries of that path, and no others',
  inMemory(async (client) => {
    const carts = await client.things({}, CARTS.slice(0, 1));
    const unclear = [
      carts.find({ 'lines.0': 'pen' }).live(),
      carts.find({ 'lines.0': 'pen' }).liveCount(),
      carts.find({ 'lines.0': null }).liveCount(),
      carts.find({}, { sort: { 'lines.0': 'asc' } }).live(),
    ].map((loop): AsyncIterator<unknown> => loop[Symbol.asyncIterator]());
    const clear = carts.find({ lines: 'pen' }).liveCount()[Symbol.asyncIterator]();
    await Promise.all([...unclear, clear].map((loop) => loop.next()));
    await carts.put({ id: 2, lines: ['pen'] });
    for (const loop of unclear) await expect(loop.next()).rejects.toMatchObject(POSITION);
    expect((await clear.next()).value).toBe(1);
    await clear.return?.();
  }),
);

it(
  'a feed of 1,100 authors has the same order in a loop, in a snapshot and in a transaction',
  inMemory(async (client) => {
    const posts = await client.things({ indexes: { byAuthor: ['author', 'n'] } });
    const records = numbered(300).map((post) => ({ ...post, author: (Number(post['n']) * 37) % 1_100 }));
    await posts.insertMany(records);
    const where = { author: oneOf(Array.from({ length: 1_100 }, (_, author) => author)) };
    const options = { sort: { n: 'desc' } } as const;
    expect((await posts.find(where, options).explain()).sortedInMemory).toEqual([]);
    const found = [
      await posts.find(where, options).toArray(),
      await client.synod.snapshot((snapshot) => posts.in(snapshot).find(where, options).toArray()),
      await client.synod.transaction((tx) => posts.in(tx).find(where, options).toArray()),
    ];
    expect(found).toEqual([0, 1, 2].map(() => records.toReversed()));
  }),
);

it(
  'a bulk change with scan meets an unclear record before its first write',
  inMemory(async (client) => {
    const carts = await client.things({}, [...numbered(20), { id: 20, lines: ['pen'] }]);
    await expect(carts.find({ 'lines.0': null }, { scan: true }).deleteMany()).rejects.toMatchObject(POSITION);
    expect(await carts.find({}).count()).toBe(21);
  }, 5),
);

it(
  'an index refuses a record that it would hide from a query, in a write and in its build',
  inMemory(async (client) => {
    const declaration = { indexes: { filled: { fields: ['id'], where: { 'lines.0': not(null) } } } };
    const carts = await client.things(declaration, CARTS.slice(0, 1));
    await expect(carts.insertMany(CARTS.slice(1))).rejects.toMatchObject(POSITION);
    await carts.dropIndex('filled');
    await carts.insertMany(CARTS.slice(1));
    await expect(client.things({ ...declaration, version: 1 })).rejects.toThrow(
      /can mean a position.*the index filled was not created/,
    );
  }),
);

it(
  'the advice for a count keeps the sort of its query, so that the new index serves the pages too',
  inMemory(async (client) => {
    const records = numbered(1_100).map((record) => ({ ...record, state: 'draft', at: 1 }));
    const posts = await client.things({ indexes: { byTime: ['at'] } }, records);
    await posts.find({ state: 'public' }, { sort: { at: 'desc' } }).count();
    expect(client.warnings).toEqual([expect.stringContaining('byStateAt: ["state", "at"]')]);
  }),
);
