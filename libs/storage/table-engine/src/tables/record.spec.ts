import * as fc from 'fast-check';
import { countBelow, HEADER_BYTES, recordOffsets, writeRecord } from './record';

// With few different bytes, keys share long prefixes, and many are prefixes of others.
const key = fc.array(fc.constantFrom(0, 1, 255), { maxLength: 7 }).map((bytes) => Buffer.from(bytes));
const keys = fc.uniqueArray(key, { maxLength: 60, size: 'max', selector: (each) => each.toString('hex') });

it('a search counts the records below a key', async () => {
  await fc.assert(
    fc.property(keys, key, (stored, wanted) => {
      const bytes = Buffer.alloc(stored.length * (HEADER_BYTES + 8));
      const end = stored
        .sort((a, b) => a.compare(b))
        .reduce((at, each) => writeRecord(bytes, at, each, Buffer.of(1)), 0);
      for (const sought of [wanted, ...stored])
        expect(countBelow(bytes, recordOffsets(bytes, 0, end), sought)).toBe(
          stored.filter((each) => each.compare(sought) < 0).length,
        );
    }),
  );
});
