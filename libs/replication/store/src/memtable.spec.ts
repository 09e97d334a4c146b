import fc from 'fast-check';
import { Memtable, randomKeyHash } from './memtable';

const KEYS = ['a', 'ab', 'b', 'ba', 'c'];

const anyChange = fc.tuple(
  fc.constantFrom(...KEYS),
  fc.oneof(fc.string(), fc.constantFrom(undefined, 'large'.repeat(4_000), 'huge'.repeat(10_000))),
);
const anyTransaction = fc.record({ changes: fc.array(anyChange), readsRange: fc.boolean(), isUndone: fc.boolean() });

it('a memtable behaves like a map, also with equal hashes and undone changes', () => {
  fc.assert(
    fc.property(fc.array(anyTransaction), fc.constantFrom('', 'aa', 'd', ...KEYS), (transactions, start) => {
      const table = new Memtable((key) => key.length);
      const expected = new Map<string, string | undefined>();
      for (const { changes, readsRange, isUndone } of transactions) {
        const sizeBefore = table.size;
        for (const [key, value] of changes) {
          table.set(Buffer.from(key), value === undefined ? undefined : Buffer.from(value));
          if (!isUndone) expected.set(key, value);
        }
        if (readsRange) table.sortedKeys();
        if (isUndone) table.truncate(sizeBefore);
      }
      expect(table.firstKeyFrom(start)).toBe(KEYS.find((key) => key >= start && expected.has(key)));
      for (const key of KEYS) {
        expect(table.get(Buffer.from(key))?.copyValue()?.toString()).toBe(expected.get(key));
        expect(table.sortedKeys().atOrAfter(key) === key).toBe(expected.has(key));
      }
      const latest = table.latestChanges().map((change) => [change.keyText(), change.copyValue()?.toString()]);
      expect(latest.sort()).toEqual([...expected].sort());
    }),
  );
});

it('a memtable keeps its keys and its size while its index grows and is rebuilt', () => {
  const table = new Memtable(randomKeyHash());
  const keys = Array.from({ length: 1_000 }, (_, index) => Buffer.from(`key ${index}`));
  const values = (): unknown[] => keys.map((key) => table.get(key)?.copyValue()?.toString());
  for (const key of keys) for (const value of [undefined, key]) table.set(key, value);
  expect(values()).toEqual(keys.map(String));
  const { size, bytes } = table;
  for (const key of keys) table.set(key, undefined);
  table.truncate(size);
  expect(values()).toEqual(keys.map(String));
  expect(table.bytes).toBe(bytes);
});
