import * as fc from 'fast-check';
import { crc32, type Entry } from '@synod/runtime';
import { DatabaseReader } from './reader';
import { databaseBody, databaseStart, type Bucket } from './writer';

const PAGE_BYTES = 4_096;

const bucketOf = (name: string, records: readonly Entry[]): Bucket => ({
  name,
  records: async function* () {
    // Pages of an uneven size, because the writer must not depend on their borders.
    for (let at = 0; at < records.length; at += 7) yield await Promise.resolve(records.slice(at, at + 7));
  },
});

async function written(...buckets: Bucket[]): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of databaseBody(buckets)) pieces.push(piece);
  const body = Buffer.concat(pieces);
  return Buffer.concat([databaseStart(body.length), body]);
}

const readerOf = (file: Buffer): DatabaseReader =>
  new DatabaseReader({ name: 'FILE', size: file.length, read: (at, size) => file.subarray(at, at + size) });

const recordsOf = (file: Buffer, bucket: string): string[] => digests([...readerOf(file).records(bucket)].flat());

/** Returns a short digest of each record. Tests compare digests because Jest is very slow at comparing large buffers. */
function digests(records: readonly Entry[]): string[] {
  return records.map(({ key, value }) => `${key.toString('hex')} ${value.length} ${crc32(value)}`);
}

/** Returns records with keys of 8 bytes, in order. */
const numbered = (count: number, valueBytes = 10): Entry[] =>
  Array.from({ length: count }, (_, index) => {
    const key = Buffer.alloc(8);
    key.writeUInt32BE(index, 4);
    return { key, value: Buffer.alloc(valueBytes, index) };
  });

describe('a database file', () => {
  it.each([0, 1, 100, 60_000])('returns %i records in their order', async (count) => {
    const records = numbered(count);
    const file = await written(bucketOf('a', []), bucketOf('b', records), bucketOf('c', numbered(3)));
    expect(file.length % PAGE_BYTES).toBe(0);
    expect(readerOf(file).bucketNames).toEqual(['a', 'b', 'c']);
    expect(recordsOf(file, 'b').join('\n')).toBe(digests(records).join('\n'));
    expect([recordsOf(file, 'a'), recordsOf(file, 'c'), recordsOf(file, 'd')]).toEqual([[], digests(numbered(3)), []]);
  });

  it('returns records from a tree with several levels of branches', async () => {
    const records = numbered(2_000).map(({ key, value }) => ({
      key: Buffer.concat([key, Buffer.alloc(1_500)]),
      value,
    }));
    expect(recordsOf(await written(bucketOf('a', records)), 'a').join('\n')).toBe(digests(records).join('\n'));
  });

  it('returns records of any size', async () => {
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 40 }),
      fc.integer({ min: PAGE_BYTES - 60, max: PAGE_BYTES + 60 }).map((size) => new Uint8Array(size).fill(7)),
      fc.constant(new Uint8Array(200_000).fill(9)),
    );
    const entries = fc.uniqueArray(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 600 }), bytes), {
      maxLength: 30,
      selector: ([key]) => Buffer.from(key).toString('hex'),
    });
    await fc.assert(
      fc.property(entries, async (pairs) => {
        const records = pairs
          .map(([key, value]) => ({ key: Buffer.from(key), value: Buffer.from(value) }))
          .sort((a, b) => Buffer.compare(a.key, b.key));
        expect(recordsOf(await written(bucketOf('a', records)), 'a')).toEqual(digests(records));
      }),
      { numRuns: 50 },
    );
  });

  it('with one damaged meta page is readable', async () => {
    const file = await written(bucketOf('a', numbered(3)));
    for (const meta of [0, 1]) {
      const damaged = Buffer.from(file).fill(0xff, meta * PAGE_BYTES + 40, meta * PAGE_BYTES + 44);
      expect(recordsOf(damaged, 'a')).toEqual(digests(numbered(3)));
    }
  });

  describe('is rejected', () => {
    const complaint = async (change: (file: Buffer) => Buffer | void): Promise<string> => {
      const file = await written(bucketOf('a', numbered(1_000)));
      try {
        recordsOf(change(file) ?? file, 'a');
        return 'read';
      } catch (error) {
        return (error as Error).message;
      }
    };

    it('if it is cut off', async () => {
      expect(await complaint((file) => file.subarray(0, 9_000))).toMatch(
        /^FILE is corrupt at offset 9000: the file ends here, \d+ bytes are missing$/,
      );
      expect(await complaint((file) => file.subarray(0, 50))).toBe(
        'FILE is no bbolt database, or its first two pages are damaged',
      );
    });

    it('if its keys are out of order', async () => {
      const file = await written(bucketOf('a', numbered(3).reverse()));
      expect(() => recordsOf(file, 'a')).toThrow('FILE is corrupt at offset 8192: the keys are out of order');
    });

    it('if a page is damaged', async () => {
      const third = 2 * PAGE_BYTES;
      const at = (offset: number, value: number) => (file: Buffer) => void file.writeUInt32LE(value, third + offset);
      expect(await complaint(at(0, 9))).toBe('FILE is corrupt at offset 8192: a page has a wrong number');
      expect(await complaint(at(8, 4))).toBe('FILE is corrupt at offset 8192: a page is of an unexpected kind');
      expect(await complaint(at(8, 0xffff0002))).toBe('FILE is corrupt at offset 8192: a page has too many elements');
      expect(await complaint(at(12, 99))).toBe('FILE is corrupt at offset 8192: a page is outside the database');
      expect(await complaint(at(28, 99_999))).toBe(
        'FILE is corrupt at offset 8192: an element reaches beyond its page',
      );
    });
  });
});
