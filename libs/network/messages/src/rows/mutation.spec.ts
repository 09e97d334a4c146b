import { addsData } from './mutation';

it.each([
  ['a definition', '\0synod/c/logs/', 100, false],
  ['the progress of a deletion', '\0synod/c/logs/p1', 100, false],
  ['a large value in its place', '\0synod/c/logs/p1', 100_000, true],
  ['a record', '\0synod/c/logs/r1', 1, true],
  ['an index entry', '\0synod/c/logs/i1', 1, true],
  ['a key', 'logs/p1', 1, true],
])('a full disk accepts only the rows that a deletion needs: %s', (_name, key, size, isRefused) => {
  expect(addsData({ key: Buffer.from(key), value: Buffer.alloc(size) })).toBe(isRefused);
});

it('a full disk accepts a deletion that reports whether its key existed', () => {
  expect(addsData({ kind: 'delete-if-exists', key: Buffer.from('a') })).toBe(false);
});
