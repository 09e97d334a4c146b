import type { Fields } from './record-json';
import { refuseOperators } from './update-operators';

const updating = (stored: unknown, value: unknown) => (): void =>
  refuseOperators('c', { n: stored }, { n: value }, 'advice');

it.each([[1], [null], [undefined], [{ a: 1 }], [[1]]])('an operator cannot replace %j', (stored) => {
  for (const value of [{ $inc: 1 }, { a: 1, $unset: '' }, { a: { $addToSet: 1 } }, { $increment: 1 }])
    expect(updating(stored, value)).toThrow('an update has no operators');
});

it.each([[1], [null], [undefined]])("Prisma's arithmetic cannot replace %j", (stored) => {
  for (const value of [{ increment: 1 }, { divide: 2n }]) expect(updating(stored, value)).toThrow('has no operators');
});

it('other names with a dollar sign, and names that are stored already, are data', () => {
  expect(updating(1, { $ref: '#/a' })).not.toThrow();
  expect(updating({ a: { $inc: 1 } }, { a: { $inc: 2 } })).not.toThrow();
});

it('the search ends in a value that contains itself', () => {
  const value: Fields = {};
  expect(updating(1, Object.assign(value, { a: value, b: value }))).not.toThrow();
});
