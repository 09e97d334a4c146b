import * as fc from 'fast-check';
import { successor } from '@synod/runtime';
import { RowBench } from '../testing/row-bench';
import { type StoredPageOptions, storedPages, type StoredVersions, VersionCursor } from './stored-reads';
import { type ScanEntry, Versions } from './versions';

const PREFIX = Buffer.from('k/');
const KEYS = Array.from({ length: 24 }, (_, number) => Buffer.from(`k/${number}`)).sort((a, b) => a.compare(b));
/** Timestamps pass both the sign bit and the end of their lower 32 bits. */
const timeOf = (index: number): bigint => BigInt(index) << 29n;

const write = fc.record({
  key: fc.constantFrom(...KEYS),
  size: fc.constantFrom(undefined, 0, 3, 512, 513, 3_000),
  deadline: fc.constantFrom(undefined, 1n << 50n),
});
const reading = fc.record({
  at: fc.nat(60),
  flushed: fc.nat(60),
  limit: fc.integer({ min: 1, max: 30 }),
  bytesMax: fc.constantFrom(1, 2_000, 1 << 20),
  reverse: fc.boolean(),
  /** One bit for each pair of keys that a page over parts reads. */
  chosen: fc.nat(4_095),
});

const bench = new RowBench();
afterAll(() => bench.remove());

const textOf = (row: ScanEntry | undefined) => row && [row.key, row.value, row.version, row.deadline].join();

it('pages and cursors over stored rows equal a copy of the past', async () => {
  await bench.reopen();
  const { store } = bench;
  let runs = 0;
  await fc.assert(
    fc.property(
      fc.array(write, { maxLength: 60, size: 'max' }),
      reading,
      async (writes, { at, flushed, chosen, ...page }) => {
        const versions = new Versions(Buffer.from(`${runs++}/`));
        const past = new Map<Buffer, ScanEntry | undefined>();
        for (const [index, { key, size, deadline }] of writes.entries()) {
          const [version, value] = [timeOf(index + 1), size === undefined ? size : Buffer.alloc(size, `${index} `)];
          store.transaction((to) => versions.put(to, key, version, value, value && deadline));
          if (index < at) past.set(key, value && { key, value, version, deadline });
          if (index === flushed) await store.flush();
        }
        const expected = KEYS.map((key) => textOf(past.get(key)));

        const shared = { timestamp: timeOf(at), bytesMax: page.bytesMax, pause: () => undefined };
        // An earlier page of the same snapshot must leave no trace in the next.
        const read = async (options: StoredPageOptions) =>
          (
            await storedPages(
              store,
              versions,
              [{ ...options, reverse: !options.reverse, parts: undefined }, options],
              shared,
            )
          )[1] as StoredVersions;
        const listed: ScanEntry[] = [];
        for (let [start, end]: [Buffer, Buffer?] = [PREFIX]; ;) {
          const options = { ...page, start, end, keysOnly: false };
          const { entries, resume } = await read(options);
          expect(entries.length).toBeLessThanOrEqual(page.limit);
          expect(entries.slice(0, -1).reduce((sum, { size }) => sum + size, 0)).toBeLessThan(page.bytesMax);
          listed.push(...entries);
          if (resume === undefined) break;
          if (page.reverse) end = Buffer.concat([resume, Buffer.of(0)]);
          else start = resume;
        }
        expect((page.reverse ? listed.reverse() : listed).map(textOf)).toEqual(expected.filter(Boolean));

        const wanted = KEYS.filter((_, index) => (chosen >> (index >> 1)) % 2 === 1);
        let parts = (page.reverse ? wanted.toReversed() : wanted).map((start) => ({ start, end: successor(start) }));
        const picked: ScanEntry[] = [];
        while (parts.length > 0) {
          const options = { ...page, start: PREFIX, end: undefined, parts, keysOnly: false };
          const { entries, resume } = await read(options);
          picked.push(...entries);
          parts = resume === undefined ? [] : parts.slice(parts.findIndex(({ start }) => start.equals(resume)));
        }
        expect((page.reverse ? picked.reverse() : picked).map(textOf)).toEqual(
          wanted.map((key) => textOf(past.get(key))).filter(Boolean),
        );

        const suffixes = KEYS.map((bytes) => ({ bytes, start: PREFIX.length, end: bytes.length }));
        const cursor = new VersionCursor(store, versions, timeOf(at), PREFIX, suffixes);
        const located: (ScanEntry | undefined)[] = [];
        while (located.length < KEYS.length) {
          const row = cursor.next();
          if (row instanceof Promise) await row;
          else located.push(row?.keep());
        }
        cursor.close();
        expect(located.map(textOf)).toEqual(expected);
      },
    ),
  );
});
