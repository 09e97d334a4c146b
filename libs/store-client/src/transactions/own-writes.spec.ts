import { contains } from '@synod/messages';
import * as fc from 'fast-check';
import { OwnWrites } from './own-writes';

it('a range has the same own writes before and after they are sorted', async () => {
  const text = fc.stringMatching(/^[abc]{0,3}$/);
  await fc.assert(
    fc.property(fc.uniqueArray(text), fc.array(fc.tuple(text, text), { minLength: 20 }), (keys, bounds) => {
      const writes = keys.map((key) => ({ key: Buffer.from(key), value: undefined }));
      const own = new OwnWrites([...writes]);
      for (const [start, end] of bounds) {
        const range = { start: Buffer.from(start), end: Buffer.from(end) };
        expect(new Set(own.within(range))).toEqual(new Set(writes.filter(({ key }) => contains(range, key))));
      }
    }),
  );
});
