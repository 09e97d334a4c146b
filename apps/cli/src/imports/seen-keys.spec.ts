import { SeenKeys } from './seen-keys';

it('the set knows each key, also after its first table is full', () => {
  const seen = new SeenKeys(16);
  const keys = Array.from({ length: 100 }, (_, at) => String(at));
  expect(keys.filter((key) => seen.add(key))).toEqual(keys);
  expect(keys.filter((key) => seen.add(key))).toEqual([]);
});
