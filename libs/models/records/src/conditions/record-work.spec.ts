import { encodeDraft } from '../draft';
import { incremented } from '../increment';
import { Layout } from '../layout';
import { adviceFor } from '../plans/advice';
import { decodeResult } from '../queries/remote-step';
import { encodeStep } from '../queries/step-text';
import type { Goal } from '../queries/step';
import {
  type Fields,
  parseRecord,
  parseTagged,
  stringifyPlain,
  stringifyRecord,
  stringifyTagged,
} from '../record-json';
import { ArrayCollection } from '../testing/array-collection';
import { aggregationOf } from '../totals/aggregation';
import { Totals } from '../totals/totals';
import { planRows, planWrite } from '../write-plan';
import { firstMatch, isUnclear, matches } from './condition';
import { parseCondition } from './condition-json';
import { valuesAt } from './field-values';

const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const anyOf = (length: number, make: (at: number) => Fields): Fields => ({ $anyOf: times(length, make) });
const conditionOf = (where: Fields) => parseCondition(stringifyRecord(where));
const TOO_MUCH = /has too many values for so many/;

const points = times(10_000, (at) => ({ x: at % 9 }));
const someOf = (count: number): Fields => ({ points: { $some: anyOf(count, (at) => ({ [`near.p${at}`]: true })) } });

async function step(things: ArrayCollection, where: Fields, options = {}, output: Goal['output'] = 'count') {
  const plan = things.plan(where, { scan: true, ...options });
  const limits = { wanted: 1_000, rejectedMax: 1_000 };
  const text = encodeStep(plan, undefined, { goal: { output, reverse: false }, limits, mark: undefined });
  return decodeResult((await things.view.delegate?.(Buffer.alloc(0), text)) as Buffer);
}

/** Returns an object that counts the looks at its fields. */
function watched<T extends object>(value: T, looks: { count: number }): T {
  return new Proxy(value, {
    getOwnPropertyDescriptor(target, name) {
      looks.count++;
      return Reflect.getOwnPropertyDescriptor(target, name);
    },
  });
}

describe('a condition', () => {
  it.each([
    ['some', { points }, someOf(250)],
    ['paths through an array', { points }, anyOf(250, (at) => ({ [`points.p${at}`]: 1 }))],
    ['an array of values', { tags: times(20_000, () => 0) }, anyOf(250, (at) => ({ tags: { $oneOf: [-1, at + 1] } }))],
    ['searches in a text', { text: 'a'.repeat(300_000) }, anyOf(250, (at) => ({ text: { $contains: `a${at}` } }))],
    [
      'an object with many names',
      Object.fromEntries(times(5_000, (at) => [`k${at}`, 0])),
      anyOf(250, (at) => ({ [`a.b${at}`]: 1 })),
    ],
    ['long paths', { points }, anyOf(8, (at) => ({ [`points.${'a.'.repeat(450)}${at}`]: 1 }))],
  ])('with too much work on one record is refused by a node and a client alike: %s', async (_, record, where) => {
    const things = new ArrayCollection({}, [{ id: 1, ...record }]);
    await expect(step(things, where)).rejects.toThrow(/too many values for so many comparisons.*record \{"id":1\}/);
    expect(() => matches(conditionOf(where), record)).toThrow(TOO_MUCH);
    // A live query then reads again, and gets the error.
    expect(isUnclear(conditionOf(where), record)).toBe(true);
  });

  it('is refused after one look at each element', () => {
    const looks = { count: 0 };
    const record = { points: points.map((point) => watched(point, looks)) };
    expect(() => matches(conditionOf(someOf(250)), record)).toThrow(TOO_MUCH);
    expect(looks.count).toBe(points.length);
  });

  it('with eight comparisons is answered for the longest array', async () => {
    const things = new ArrayCollection({}, [
      { id: 1, points: [{ near: { p0: true } }, ...times(340_000, () => ({}))] },
    ]);
    expect((await step(things, someOf(8))).count).toBe(1);
    await expect(step(things, someOf(9))).rejects.toMatchObject({ details: { reason: 'value-too-large' } });
  });

  it('with many comparisons pays nothing for the large fields that it does not read', async () => {
    const things = new ArrayCollection({}, [{ id: 1, points, data: { points, p249: 1 } }]);
    expect(
      (
        await step(
          things,
          anyOf(250, (at) => ({ [`data.p${at}`]: 1 })),
        )
      ).count,
    ).toBe(1);
  });

  it("is not refused for another tenant's record", async () => {
    const records = [
      { id: 1, tenant: 'other', points },
      { id: 2, tenant: 'own', points: [{ near: { p7: true } }] },
    ];
    const where = { tenant: 'own', ...someOf(250) };
    expect((await step(new ArrayCollection({}, records), where)).count).toBe(1);
    expect(records.map((record) => matches(conditionOf(where), record))).toEqual([false, true]);
  });

  it('evaluates the parts that its branches share once', () => {
    const where = { ...anyOf(50, (at) => ({ [at % 2 === 0 ? 'a' : 'b']: at })), 'points.x': 1 };
    const { sources } = new ArrayCollection({ a: ['a'], b: ['b'] }).plan(where);
    const looks = { count: 0 };
    expect(firstMatch(sources, { b: 49, points: [watched({ x: 1 }, looks)] })).toBe(49);
    expect(looks.count).toBe(1);
  });
});

it('a long path has a null for each element at which it ends, unless it ends at all of them', () => {
  expect(valuesAt({ p: [0, { a: [{ b: [1, 2] }, 3] }, []] }, 'p.a.b')).toEqual([null, 1, 2, null, null]);
  expect(valuesAt({ p: [0, { a: [3, 4] }] }, 'p.a.b')).toEqual([null]);
});

it('a sort by many fields of one long array is refused', async () => {
  const things = new ArrayCollection({}, [{ id: 1, points: times(100_000, () => ({})) }]);
  const sort = Object.fromEntries(times(16, (at) => [`points.p${at}`, 'asc']));
  await expect(step(things, {}, { sort }, 'records')).rejects.toThrow(/so many sorted fields/);
});

describe('a report', () => {
  const columns = times(200, (at) => `c${at}`);
  const numbers = Object.fromEntries(columns.map((name) => [name, 1]));

  it.each([
    ['many totals of one array', { points }, { sum: columns.map((name) => `points.${name}`) }, TOO_MUCH],
    [
      'each beside a path through another array',
      { points, q: times(10_000, () => 0) },
      { each: 'points', sum: ['q.x'] },
      /would repeat/,
    ],
    [
      'many totals in many groups',
      { p: times(500, () => ({ g: times(100, (at) => at) })), ...numbers },
      { each: 'p', by: ['p.g'], min: columns },
      TOO_MUCH,
    ],
    [
      'a long text in many groups',
      { g: times(1_000, (at) => at), text: 'a'.repeat(100_000) },
      { by: ['g'], min: ['text'] },
      TOO_MUCH,
    ],
  ])('refuses %s', async (_, record, options, problem) => {
    const things = new ArrayCollection({}, [{ id: 1, ...record }]);
    await expect(step(things, {}, {}, aggregationOf(options))).rejects.toThrow(problem);
  });

  it('adds long bigints exactly, and counts their size', () => {
    const long = 10n ** 5_000n;
    const totals = new Totals(aggregationOf({ sum: ['n'] }));
    totals.add({ n: [1n, long, 2n, -3n * long] });
    expect(totals.result()[0]?.sum).toEqual({ n: 3n - 2n * long });
    expect(totals.bytes).toBeGreaterThan(4_000);
  });
});

describe('a write', () => {
  const layout = new Layout('things');
  const declared = { key: ['id'], indexes: [] };

  it('is refused if all partial indexes together need too much work, but not a delete or a restore', () => {
    const where = stringifyRecord(anyOf(4, (at) => ({ 'points.x': at + 100 })));
    const { definition } = new ArrayCollection(
      Object.fromEntries(times(30, (at) => [`i${at}`, { fields: [`f${at}`], where }])),
    );
    const draft = encodeDraft(layout, declared, { id: 1, points });
    const row = { key: layout.keyAt(draft.place), value: layout.recordValue(draft.json, []), version: 1n };
    expect(() => planWrite({ layout }, definition, draft.place, undefined, { draft })).toThrow(TOO_MUCH);
    expect(planRows(layout, definition, draft.place, undefined, { draft }).writes).toHaveLength(1);
    expect(planWrite({ layout }, definition, draft.place, row, { draft: undefined }).writes).toHaveLength(1);
  });

  it('of several amounts in one object changes only a copy', () => {
    const before = { id: 1, inner: { n: 1 } };
    const amounts = parseRecord('{"inner.n":1,"inner.m":2,"inner.__proto__":3}') as Record<string, number>;
    const { json } = incremented(layout, { key: layout.keyAt('r') }, before, amounts);
    expect(json).toBe('{"id":1,"inner":{"n":2,"m":2,"__proto__":3}}');
    expect(before).toEqual({ id: 1, inner: { n: 1 } });
  });

  it('of a value that shares its parts ends before the text is built', () => {
    const looks = { count: 0 };
    let value: unknown = watched({ text: 'a'.repeat(1_000) }, looks);
    for (let level = 0; level < 60; level++) value = [value, value];
    expect(() => encodeDraft(layout, declared, { id: 1, value })).toThrow('is too large');
    expect(() => stringifyPlain(value, 'the value')).toThrow('is too large');
    expect(looks.count).toBeLessThan(5_000);
  });

  it('of an oversized record is refused before its key is read', () => {
    expect(() => encodeDraft(layout, declared, { text: 'a'.repeat(1 << 20) })).toThrow('has 1048588 bytes');
  });
});

it.each([1, [], {}, new Date(0), 1n, Buffer.of(1)])(
  'a value and its text have the same limit of depth, around %p',
  (leaf) => {
    const isLevel = ['[]', '{}'].includes(stringifyTagged(leaf, 'it'));
    const nested = (count: number): unknown => (count === 0 ? leaf : { a: nested(count - 1) });
    const deepest = nested(isLevel ? 99 : 100);
    const text = stringifyRecord(deepest);
    expect([stringifyRecord(parseRecord(text)), stringifyTagged(parseTagged(text, 'it'), 'it')]).toEqual([text, text]);
    expect(() => stringifyRecord({ a: deepest })).toThrow('over 100 levels');
    expect(() => parseRecord(`{"a":${text}}`)).toThrow('over 100 levels');
    expect(() => parseTagged(`[${text}]`, 'it')).toThrow('over 100 levels');
  },
);

it('the search for advice splits a long text a few times, however many branches ask', () => {
  const things = new ArrayCollection({});
  const plan = things.plan(anyOf(60, (at) => ({ text: { $hasWords: 'b' }, [`f${at}`]: 1 })));
  const sample = [{ place: 'r', record: { id: 1, text: 'a'.repeat(500_000) } }];
  const entriesOf = jest.spyOn(things.layout, 'entriesOf');
  adviceFor(things.layout, plan, 'filter', sample);
  expect(entriesOf.mock.calls.length).toBeGreaterThan(0);
  expect(entriesOf.mock.calls.length).toBeLessThan(5);
});
