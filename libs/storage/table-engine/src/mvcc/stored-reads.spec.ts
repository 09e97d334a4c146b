import * as fc from 'fast-check';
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
  /** Numbers of the keys that a page over parts reads. */
  chosen: fc.array(fc.nat(KEYS.length - 1)),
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

        const wanted = KEYS.filter((_, index) => chosen.includes(index));
        const suffixOf = (key: Buffer): string => key.toString('latin1', PREFIX.length);
        let list = (page.reverse ? wanted.toReversed() : wanted)
          .map(suffixOf)
          .map((start) => ({ start, end: `${start}\0` }));
        const picked: ScanEntry[] = [];
        while (list.length > 0) {
          const options = { ...page, start: PREFIX, end: undefined, parts: { prefix: PREFIX, list }, keysOnly: false };
          const { entries, resume } = await read(options);
          picked.push(...entries);
          list = resume === undefined ? [] : list.slice(list.findIndex(({ start }) => start === suffixOf(resume)));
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

it.each([false, true])(
  'a page over parts steps over short gaps, and seeks over long ones (reverse: %s)',
  async (reverse) => {
    await bench.reopen();
    const { store } = bench;
    const versions = new Versions(Buffer.from('gaps/'));
    const name = (number: number): string => String(1_000 + number);
    store.transaction((to) => {
      for (let number = 0; number < 1_000; number++) versions.put(to, Buffer.from(`k/${name(number)}`), 1n, PREFIX);
    });
    const starts = [0, 3, 6, 9, 500, 503, 990];
    const list = starts.map((start) => ({ start: name(start), end: name(start + 2) }));
    const parts = { prefix: PREFIX, list: reverse ? list.toReversed() : list };
    const seeks = jest.spyOn(versions, 'newestRows');
    const options = { start: PREFIX, end: undefined, parts, limit: 100, reverse, keysOnly: false };
    const [page] = await storedPages(store, versions, [options], {
      timestamp: 1n,
      bytesMax: 1 << 20,
      pause: () => undefined,
    });
    const expected = starts.flatMap((start) => [`k/${name(start)}`, `k/${name(start + 1)}`]);
    expect(page?.entries.map(({ key }) => key.toString())).toEqual(reverse ? expected.reverse() : expected);
    expect(seeks).toHaveBeenCalledTimes(3);
  },
);
