import { jsonOf } from './row-lines';

it.each<[string, () => object, string]>([
  ['an array', () => [1], '[1]'],
  ['a Date', () => new Date(0), '"1970-01-01T00:00:00.000Z"'],
  ['bytes', () => Buffer.from('a'), '"\\\\x61"'],
])('SQL takes %s, but not with a named field', (kind, make, json) => {
  expect(jsonOf({ v: make() })).toBe(`{"v":${json}}`);
  const v = Object.assign(make(), { note: 1 });
  for (const row of [{ v }, { list: [{ v }] }])
    expect(() => jsonOf(row)).toThrow(new TypeError(`SQL cannot hold ${kind} with the field "note"`));
});
