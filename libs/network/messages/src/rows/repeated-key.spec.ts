import { indexOfRepeatedKey } from './repeated-key';

const itemsOf = (names: readonly (string | number)[]) => names.map((name) => ({ key: Buffer.from(String(name)) }));

it('the search names the first repeat of a key, and remembers nothing of it afterwards', () => {
  expect(indexOfRepeatedKey(itemsOf(['a', 'b', 'c', 'b', 'a', 'b']))).toBe(3);
  expect(indexOfRepeatedKey(itemsOf(['a', 'b']))).toBe(-1);
  expect(indexOfRepeatedKey(itemsOf(['a', 'a']))).toBe(1);
  expect(indexOfRepeatedKey([])).toBe(-1);
});

it('keys that share only their hash are no repeat', () => {
  const moreThanHashes = Array.from({ length: 70_000 }, (_, index) => index);
  expect(indexOfRepeatedKey(itemsOf(moreThanHashes))).toBe(-1);
  expect(indexOfRepeatedKey(itemsOf([...moreThanHashes, 17]))).toBe(70_000);
});
