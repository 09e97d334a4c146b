import { fuzz, JSON_TOKENS, ofKind } from '@synod/harness';
import { conditionText } from '../conditions/condition';
import { parseCondition } from '../conditions/condition-json';
import { OPERATOR_NAMES } from '../conditions/operators';
import { explain } from '../plans/explain';
import { planOf } from '../plans/planner';
import { stringifyRecord } from '../record-json';
import { ArrayCollection } from '../testing/array-collection';
import { stepViewOf } from '../step-view';
import { runStep } from './remote-step';
import { decodeStep, encodeStep } from './step-text';
import { aggregationOf } from '../totals/aggregation';

const things = new ArrayCollection(
  {
    byA: ['a', 'b'],
    byC: { fields: ['c.d', 'b'], descending: ['b'], nullsHigh: ['c.d'] },
    byWords: { fields: [], words: ['b', 'e'] },
    byB: { fields: ['b'], ignoreCase: ['b'] },
  },
  [{ id: 1, a: [1, 2], b: 'X' }, { id: 2 }],
);
const { layout, definition, view } = things;
const CONDITIONS = [
  { $hasWords: 'x 绿茶 é', $fields: ['b', 'e'], $prefix: true, b: { $not: { $hasWords: 'y' } } },
  { c: { $some: { d: { $oneOf: [1, null] } } }, b: { $startsWith: 'X' } },
  { a: { $oneOf: [1, 2n, null] }, b: { $gt: 'a', $lte: 'z' } },
  {
    $anyOf: [{ a: { $between: [new Date(0), new Date(1)] } }, { b: { $not: { $startsWith: 'é', $ignoreCase: true } } }],
  },
  { $not: { $$date: true, 'c.d': { $contains: 'x' } } },
];
const tokens = [...JSON_TOKENS, '"__proto__"', ...OPERATOR_NAMES.map((name) => `"$${name}"`)];
const limits = { wanted: 2, rejectedMax: 10 };

it('a changed condition is refused, or has a plan and a text that reads back as itself', () =>
  fuzz({
    samples: CONDITIONS.map((where) => Buffer.from(stringifyRecord(where))),
    tokens,
    parse: (bytes) => {
      const condition = parseCondition(bytes.toString());
      const text = conditionText(condition);
      expect(() => expect(conditionText(parseCondition(text))).toBe(text)).not.toThrow();
      explain(layout, planOf(layout, definition, { condition, sort: [], scan: false }));
    },
    isOwnError: ofKind('invalid-argument'),
  }));

it('a changed step is refused, or runs', () =>
  fuzz({
    samples: CONDITIONS.flatMap((where) => [
      encodeStep(things.plan(where, { sort: { b: 'desc' }, select: ['a'] }), 1n, {
        goal: { output: 'records', reverse: true, after: 'S', keep: 2, positions: 'last' },
        limits,
        mark: { group: 'Sx', run: 1, place: 'i' },
      }),
      encodeStep(things.plan(where), undefined, {
        goal: { output: aggregationOf({ by: ['b'], sum: ['a'] }), reverse: false },
        limits,
        mark: undefined,
      }),
    ]).map((step) => Buffer.from(step)),
    tokens,
    parse: (bytes) => runStep(stepViewOf(view, layout), layout, decodeStep(layout, bytes.toString())),
    isOwnError: ofKind('invalid-argument'),
  }));

it.each([
  ['levels', `${'{"$not":'.repeat(17)}{"a":1}${'}'.repeat(17)}`],
  ['comparisons', JSON.stringify({ $anyOf: Array.from({ length: 257 }, (_, a) => ({ a })) })],
  ['values', JSON.stringify({ a: { $oneOf: Array.from({ length: 10_001 }, (_, a) => a) } })],
  ['bytes', JSON.stringify({ a: 'x'.repeat(512 << 10) })],
])('a node refuses a condition with too many %s', (unit, where) => {
  const step = JSON.stringify({ where, choice: [0, 0], goal: { output: 'count', reverse: false }, limits });
  expect(() => decodeStep(layout, step)).toThrow(new RegExp(`the condition has over \\d+ ${unit}`));
});
