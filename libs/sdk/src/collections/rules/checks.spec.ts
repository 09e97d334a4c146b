import { z } from 'zod';
import { inMemory, numbered } from '../../testing/memory-collections';
import { anyOf, gte, lt, not, oneOf, some, startsWith } from '../operators';

const notNegative = { checks: { notNegative: { n: gte(0) } } };
const FAILED = { kind: 'invalid-argument', details: { reason: 'check-failed', rule: 'notNegative' } };

it(
  'a check refuses every kind of write, whichever handle makes it',
  inMemory(async (client) => {
    const { synod } = client;
    const older = await client.things({}, numbered(2));
    const declared = await client.things(notNegative);
    for (const things of [older, declared, await synod.collection('things', undefined, { raw: true })]) {
      const writes = [
        () => things.insert({ id: 7, n: -1 }),
        () => things.insertMany([{ id: 8, n: 1 }, { id: 7 }]),
        () => things.put({ id: 1, n: -1 }),
        () => things.update({ id: 1 }, { n: -1 }),
        () => things.upsert({ id: 7 }, () => ({ n: '1' })),
        () => things.find({ id: 1 }).updateMany({ n: -1 }),
        () => synod.transaction((tx) => things.in(tx).increment({ id: 1 }, { n: -2 })),
      ];
      for (const write of writes) await expect(write()).rejects.toMatchObject(FAILED);
    }
    expect(await declared.find({}).toArray()).toEqual(numbered(2));
  }),
);

it(
  'the error of a check names the rule, its condition and the record',
  inMemory(async (client) => {
    const things = await client.things(notNegative);
    await expect(things.put({ id: 'tea', n: -1 })).rejects.toThrow(
      'collection things: the record {"id":"tea"} fails the check notNegative: {"n":{"$gte":0}}',
    );
  }),
);

it.each([
  [{ 'lines.n': gte(1) }, { lines: [{ n: 1 }, { n: 2 }] }, true],
  [{ 'lines.n': gte(1) }, { lines: [{ n: 1 }, { n: -2 }] }, false],
  [{ 'lines.n': gte(1) }, { lines: [{ n: 1 }, {}] }, false],
  [{ 'lines.n': gte(1) }, { lines: [] }, false],
  [{ 'lines.n': not(lt(1)) }, { lines: [] }, true],
  [{ 'lines.n': not(lt(1)) }, { lines: [{ n: 1 }, { n: 0 }] }, false],
  [{ tags: oneOf(['a', 'b']) }, { tags: ['a', 'b'] }, true],
  [{ tags: oneOf(['a', 'b']) }, { tags: ['a', 'c'] }, false],
  [{ tags: startsWith('a') }, { tags: ['ab', 'b'] }, false],
  [{ lines: some({ n: 1 }) }, { lines: [{ n: 1 }, { n: 2 }] }, true],
  [{ 'lines.off': anyOf(null, gte(0)) }, { lines: [{ off: 5 }, {}] }, true],
  [{ 'lines.off': anyOf(null, gte(0)) }, { lines: [{ off: 5 }, {}, { off: -1 }] }, false],
  [anyOf({ tags: 'a' }, { tags: startsWith('b') }, { n: 1 }), { tags: ['a', 'bc'] }, true],
  [anyOf({ tags: 'a' }, { n: 1 }), { tags: ['a', 'bc'] }, false],
  [{ n: gte(0) }, {}, false],
  [{ n: anyOf(null, gte(0)) }, {}, true],
])('a comparison in a check holds for every element, and a missing field is null: case %#', (check, fields, isMet) =>
  inMemory(async (client) => {
    const things = await client.things({ checks: { rule: check } });
    const outcome = await things.put({ id: 1, ...fields }).then(
      () => 'stored',
      (error: { details: { reason: string } }) => error.details.reason,
    );
    expect(outcome).toBe(isMet ? 'stored' : 'check-failed');
  })(),
);

it(
  'a new check that stored records break fails with their number and first keys, and can be declared after they are mended',
  inMemory(async (client) => {
    const things = await client.things(
      {},
      numbered(30).map(({ id }) => ({ id, n: Number(id) - 12 })),
    );
    const declaration = { checks: { ...notNegative.checks, small: { n: lt(100) } } };
    const error = await client.things(declaration).catch((failure: unknown) => failure);
    expect(error).toMatchObject({
      kind: 'failed-precondition',
      details: { reason: 'rule-broken', rule: 'notNegative' },
    });
    expect(String(error)).toMatch(
      /fails for 12 records \(\{"id":0\}, .*\{"id":9\}, …\); the check notNegative was not created/,
    );
    expect((await things.describe()).checks).toEqual([
      { name: 'small', condition: '{"n":{"$lt":100}}', state: 'ready' },
    ]);

    await things.find({ n: lt(0) }).deleteMany();
    await client.things(declaration);
    await expect(things.put({ id: 1, n: -1 })).rejects.toMatchObject(FAILED);
  }, 7),
);

it(
  'a dropped check no longer binds a handle that has seen it',
  inMemory(async (client) => {
    const things = await client.things(notNegative);
    const other = await client.synod.collection('things');
    expect([await other.dropCheck('notNegative'), await other.dropCheck('notNegative')]).toEqual([true, false]);
    await expect(things.put({ id: 1, n: -1 })).resolves.toEqual({ id: 1, n: -1 });
    expect(await things.describe()).toEqual({ name: 'things', key: ['id'], indexes: [] });
  }),
);

it.each([
  [{ checks: { rule: () => true } }, 'is a function'],
  [{ checks: { rule: {} } }, 'checks nothing'],
  [{ checks: { rule: { n: oneOf([]) } } }, 'matches no record'],
  [{ checks: { 'a b': { n: 1 } } }, 'the name of a check'],
  [{ checks: { rule: { m: 1 } }, schema: z.object({ id: z.int(), n: z.int() }) }, 'is not in the schema'],
  [{ checks: { rule: { n: gte('0') } }, schema: z.object({ id: z.int(), n: z.int() }) }, 'is a number in the schema'],
  [{ version: 1.5 }, 'version'],
])('a declaration with a bad rule is refused: case %#', (declaration, message) =>
  inMemory(async (client) => {
    await expect(client.things(declaration as never)).rejects.toThrow(message);
    expect(await client.synod.collections()).toEqual([]);
  })(),
);
