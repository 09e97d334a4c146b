import { conditionOf, type Fields, matches } from '@synod/records';
import * as fc from 'fast-check';
import { allOf, anyOf, between, contains, equals, gt, gte, lte, not, oneOf, startsWith } from '../../sdk';
import { ConditionLookup } from './lookup';

function found(lookup: ConditionLookup<number>, record: Fields): number[] {
  const owners = new Set<number>();
  lookup.search(record, (owner) => owners.add(owner));
  return [...owners];
}

const number = fc.nat(9);
const text = fc.constantFrom('', 'a', 'A', 'ab', 'aB', 'b');
const value = fc.oneof(number, text, fc.constant(null));
const stored = fc.oneof(value, value, fc.array(value, { maxLength: 3 }), fc.constant({ nested: 1 }));
const comparison = fc.oneof(
  value,
  fc.array(value, { maxLength: 3 }).map((values) => oneOf(values)),
  fc.tuple(number, number).chain(([a, b]) => fc.constantFrom(gt(a), lte(a), between(a, b))),
  fc
    .tuple(text, fc.record({ ignoreCase: fc.boolean() }))
    .chain((args) => fc.constantFrom<unknown>(equals(...args), startsWith(...args), contains(...args))),
);
const { condition } = fc.letrec<{ condition: unknown }>((tie) => ({
  condition: fc.oneof(
    { maxDepth: 3 },
    fc.record({ a: comparison, b: comparison }, { requiredKeys: [] }),
    tie('condition').map((part) => not(part as never)),
    fc.array(tie('condition'), { maxLength: 3 }).map((parts) => anyOf(...(parts as never[]))),
    fc.array(tie('condition'), { maxLength: 3 }).map((parts) => allOf(...(parts as never[]))),
  ),
}));

it('a record finds every condition that it matches, and none that was removed', async () => {
  const records = fc.array(fc.record({ a: stored, b: stored }, { requiredKeys: [] }), { minLength: 5 });
  await fc.assert(
    fc.property(fc.array(condition.map(conditionOf), { minLength: 20 }), records, (conditions, samples) => {
      const lookup = new ConditionLookup<number>();
      const present = new Map<number, () => void>();
      const errors = (): unknown[] =>
        samples.flatMap((record) => {
          const owners = found(lookup, record);
          return conditions.filter((each, at) =>
            owners.includes(at) ? !present.has(at) : present.has(at) && matches(each, record),
          );
        });
      for (const [at, each] of conditions.entries()) {
        present.set(at, lookup.add(each, at));
        expect(errors()).toEqual([]);
      }
      for (const [at, remove] of present) {
        remove();
        present.delete(at);
        expect(errors()).toEqual([]);
      }
    }),
  );
});

it.each<[string, (n: number) => unknown]>([
  ['a value', (n) => ({ n })],
  ['oneOf', (n) => ({ n: oneOf([n, n + 5_000]) })],
  ['anyOf over two fields', (n) => anyOf({ other: n }, { n })],
  ['a range', (n) => ({ n: between(n - 0.5, n + 0.5) })],
  ['a prefix in any case', (n) => ({ text: startsWith(`USER ${n}:`, { ignoreCase: true }) })],
  ['a value beside a common one', (n) => ({ kind: 'open', n })],
  ['a range beside a common value', (n) => ({ kind: 'open', n: between(n, n) })],
  ['a value beside overlapping ranges', (n) => ({ at: gte(-n), kind: not(null), n })],
])('a record finds at most 3 of 1,000 conditions that differ in %s', (_, conditionFor) => {
  const lookup = new ConditionLookup<number>();
  for (let n = 0; n < 1_000; n++) lookup.add(conditionOf(conditionFor(n)), n);
  const owners = found(lookup, { at: 0, kind: 'open', n: 700, text: 'User 700: hello' });
  expect(owners).toContain(700);
  expect(owners.length).toBeLessThanOrEqual(3);
});

it('a record with a long array visits each condition once, and not once for each element', () => {
  const lookup = new ConditionLookup<number>();
  for (let owner = 0; owner < 100; owner++) lookup.add(conditionOf({ a: gte(owner) }), owner);
  let visits = 0;
  lookup.search({ a: Array.from({ length: 20_000 }, (_, at) => at) }, () => visits++);
  expect(visits).toBe(100);
});
