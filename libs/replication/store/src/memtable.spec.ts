import fc from 'fast-check';
import { Memtable } from './memtable';

const KEYS = ['a', 'ab', 'b', 'ba', 'c'];

const anyChange = fc.tuple(
  fc.constantFrom(...KEYS),
  fc.oneof(fc.string(), fc.constantFrom(undefined, 'large'.repeat(4_000), 'huge'.repeat(10_000))),
);
const anyTransaction = fc.record({ changes: fc.array(anyChange), readsRange: fc.boolean(), isUndone: fc.boolean() });

it('a memtable behaves like a map, also with equal hashes and undone changes', () => {
  fc.assert(
    fc.property(fc.array(anyTransaction), (transactions) => {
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
      for (const key of KEYS) {
        expect(table.get(Buffer.from(key))?.copyValue()?.toString()).toBe(expected.get(key));
        expect(table.sortedKeys().atOrAfter(key) === key).toBe(expected.has(key));
      }
      const latest = table.latestChanges().map((change) => [change.keyText(), change.copyValue()?.toString()]);
      expect(latest.sort()).toEqual([...expected].sort());
    }),
  );
});
