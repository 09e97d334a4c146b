import { inMemory, numbered } from '../testing/memory-collections';
import {
  allOf,
  anyOf,
  between,
  contains,
  endsWith,
  equals,
  gt,
  gte,
  hasWords,
  lt,
  not,
  oneOf,
  some,
  startsWith,
} from './operators';

const nested = (depth: number, wrap: (part: unknown) => unknown) =>
  Array.from({ length: depth }).reduce(wrap, { n: 1 });

describe.each<[string, unknown, string]>([
  ['no condition', undefined, 'a condition is undefined'],
  ['an undefined value', { n: undefined }, 'the field "n" is undefined'],
  ['an undefined bound', { n: gte(undefined as never) }, 'the field "n" is undefined'],
  ['a hole in oneOf', { n: oneOf(new Array<number>(1)) }, 'the field "n" is undefined'],
  ['an undefined branch', anyOf({ n: 1 }, undefined), 'a condition is undefined'],
  ['an empty object', { n: {} }, 'is a plain object'],
  ['the JSON form', { n: { $gte: 0 } }, 'is a plain object'],
  ['an object inside an operator', { n: not({ gt: 0 }) }, 'is a plain object'],
  ['the likeness of an operator', { n: { 'synod.operator': ['gte', [0]] } }, 'is a plain object'],
  ['an array', { n: [1, 2] }, 'or oneOf(array)'],
  ['a text in oneOf', { n: oneOf('ab' as never) }, 'needs an array'],
  ['a regular expression', { n: contains(/./ as never) }, 'needs a text'],
  ['a null bound', { n: lt(null as never) }, 'not null'],
  ['bounds of two types', { n: between(1, 'z' as never) }, 'bounds of one type'],
  ['a misspelt option', { n: contains('a', { ignorecase: true } as never) }, 'wrong option'],
  ['a spread operator', { ...anyOf({ n: 1 }), id: 1 }, 'combine conditions with allOf'],
  ['a symbol', { [Symbol('or')]: [] }, 'has a symbol'],
  ['a comparison without a field', gt(1), 'gt needs a field'],
  ['a missing search text', { n: hasWords(undefined as never) }, 'hasWords needs a text'],
  ['a search without a field', hasWords('a'), 'either at one field'],
  ['a search with fields at a field', { n: hasWords('a', { fields: ['m'] }) }, 'either at one field'],
  ['a misspelt option of a search', { n: hasWords('a', { prefx: true } as never) }, 'wrong option'],
  ['an empty search under not', not({ id: 1, n: hasWords(' ?! ') }), 'every record would match'],
  ['the JSON form in some', { n: some({ m: { $gt: 0 } }) }, 'is a plain object'],
  ['an undefined value in some', { n: some({ m: undefined }) }, 'is undefined'],
  ['endless elements', nested(17, (part) => ({ n: some(part as object) })), 'over 16 levels'],
  ['endless depth', nested(100_000, (part) => not(part)), 'over 16 levels'],
  ['a tree that doubles', nested(60, (part) => anyOf(part, part)), 'over 256 comparisons'],
])('%s', (_, condition, text) => {
  it(
    'is refused by find at once',
    inMemory(async (client) => {
      const things = await client.things();
      expect(() => things.find(condition as never)).toThrow(text);
    }),
  );
});

it('an operator does not pass through JSON or a clone as an empty object', () => {
  expect(() => JSON.stringify(anyOf({ n: 1 }))).toThrow('JSON cannot express the operator anyOf');
  expect(() => structuredClone(anyOf({ n: 1 }))).toThrow('could not be cloned');
});

it(
  'conditions follow plain logic on missing values, empty lists, arrays and values that no index takes',
  inMemory(async (client) => {
    const values = [undefined, null, 'a_c', 'abc\ud83d', { deep: 1 }, [1, 9], [{ deep: 2 }]];
    const things = await client.things(
      {},
      values.map((v, id) => ({ id, v })),
    );
    const ids = async (condition: unknown) => (await things.find(condition as never).toArray()).map(({ id }) => id);
    expect(await ids({ v: not('a_c') })).toEqual([0, 1, 3, 4, 5, 6]);
    expect(await ids({ v: null })).toEqual([0, 1]);
    expect(await ids({ v: contains('A_', { ignoreCase: true }) })).toEqual([2]);
    expect(await ids({ v: startsWith('ab') })).toEqual([3]);
    expect(await ids({ v: endsWith('_C', { ignoreCase: true }) })).toEqual([2]);
    expect(await ids({ v: anyOf(endsWith('_C'), endsWith('a')) })).toEqual([]);
    expect(await ids({ 'v.deep': gt(0) })).toEqual([4, 6]);
    expect(await ids({ v: allOf(1, 9) })).toEqual([5]);
    for (const nothing of [{ v: oneOf([]) }, anyOf(), { v: allOf(gt(1), lt(9)) }, { constructor: not(null) }])
      expect(await ids(nothing)).toEqual([]);
  }),
);

it(
  'deleteMany needs all for each way to say everything',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(2));
    for (const everything of [{}, allOf(), anyOf({ n: 1 }, {}), { id: not(oneOf([])) }])
      await expect(things.find(everything as never).deleteMany()).rejects.toThrow('pass all: true');
  }),
);

it(
  'findOne takes alternatives, but no null that could match a stranger',
  inMemory(async (client) => {
    const indexes = { byMail: { fields: ['mail'], unique: true, where: { gone: null } }, byPhone: ['phone'] };
    const users = await client.things({ indexes }, [
      { id: 1, mail: 'a', gone: true },
      { id: 2, mail: 'a', phone: '7' },
    ]);
    expect(await users.findOne(anyOf({ mail: 'b' }, { phone: '7' }))).toMatchObject({ id: 2 });
    expect(await users.findOne({ mail: 'a', gone: null })).toMatchObject({ id: 2 });
    await expect(users.findOne(anyOf({ mail: 'b' }, { phone: null }))).rejects.toThrow('the field "phone" is null');
    await expect(users.findOne({ id: 2, token: null })).rejects.toThrow('the field "token" is null');
    for (const mail of ['a', equals('a')])
      await expect(users.findOne({ mail })).rejects.toThrow('{ mail } together with the condition {"gone":null}');
  }),
);

it(
  'an interrupted bulk update keeps its plan after a better index is declared',
  inMemory(async (client) => {
    const things = await client.things(
      {},
      numbered(10).map(({ id }) => ({ id, n: -Number(id), visits: 0 })),
    );
    const visit = (options: object) =>
      things
        .find({ n: lt(0) })
        .updateMany((thing) => ({ ...thing, visits: Number(thing['visits']) + 1 }), { id: 'once', ...options });
    const stop = new AbortController();
    await expect(visit({ signal: stop.signal, onProgress: () => stop.abort(new Error('stopped')) })).rejects.toThrow(
      'stopped',
    );
    await client.things({ indexes: { byN: ['n'] } });
    await visit({});
    expect(await things.find({ visits: 1 }).count()).toBe(9);
  }, 3),
);

it(
  'a loop in a transaction meets a record once, although it moves the record to another branch',
  inMemory(async (client) => {
    const things = await client.things(
      { indexes: { a: ['a'], b: ['b'] } },
      numbered(6).map(({ id }) => ({ id, a: 1, b: 1 })),
    );
    const met: unknown[] = [];
    await client.synod.transaction(async (tx) => {
      for await (const thing of things.in(tx).find(anyOf({ a: 1 }, { b: 1 })))
        met.push((await things.in(tx).update(thing, { a: 2 }))['id']);
    });
    expect(met).toEqual([0, 1, 2, 3, 4, 5]);
  }, 2),
);
