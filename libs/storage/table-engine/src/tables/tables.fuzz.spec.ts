import { isDeepStrictEqual } from 'node:util';
import { fuzz, ofKind } from '@synod/harness';
import { type BlockList, ByteWriter, crc32, type Disk, type DiskFile, systemCompression } from '@synod/runtime';
import { hashKey } from './bloom-filter';
import { Faults } from './faults';
import { encodeManifest, MANIFEST } from './manifest';
import { ALL_KEYS, copyKey, noValue, NONE, recordEnd, recordOffsets, valueStart, writeRecord } from './record';
import type { Run } from './run';
import { DEFAULT_SIZES } from './sizes';
import { tableName } from './table';
import { TableFolder } from './table-folder';
import { compressTable, decodeSummary, INDEX_VALUE, TableBuilder } from './table-format';
import { View } from './view';

const KEYS = Array.from('abcdefghijkl', (letter) => Buffer.from(letter));
const MIDDLE = { start: Buffer.from('c'), end: Buffer.from('j') };

// The table has tombstones, shadow marks, and a block with a single record.
const builder = new TableBuilder({ blockBytes: 64, tableBytes: 4_096 });
for (const [index, key] of KEYS.entries()) {
  const record = Buffer.alloc(100);
  writeRecord(record, 0, key, index % 4 === 1 ? undefined : Buffer.alloc(index === 6 ? 60 : index, index));
  builder.add(record, 0, hashKey(key, 0, key.length), index % 4 === 1 ? 300 : 0);
}
const IMAGE = builder.finish();
const { data: DATA, summary: SUMMARY } = IMAGE;
const TABLE = Buffer.concat([DATA, SUMMARY]);

/** Returns a manifest of two runs, which both consist of the table. */
function manifestOf(summary: Buffer, data = DATA): Buffer {
  const entry = { number: 1, dataBytes: data.length, summaryBytes: summary.length, checksum: crc32(summary) };
  return encodeManifest(
    [MIDDLE, ALL_KEYS].map(({ start }) => ({ from: start, tables: [{ entry }] }) as unknown as Run),
  );
}

function fileOf(bytes: Buffer | undefined): Partial<DiskFile> {
  if (bytes === undefined) throw Object.assign(new Error('no such file'), { code: 'ENOENT' });
  const readInto = (offset: number, target: Uint8Array): number => bytes.subarray(offset).copy(target);
  const read = async (offset: number, length: number): Promise<Buffer> => {
    // A real file also allocates the whole length first.
    const target = Buffer.allocUnsafe(length);
    return target.subarray(0, readInto(offset, target));
  };
  return { read, readInto, size: async () => bytes.length, close: async () => undefined };
}

/** Opens a store, and returns the results of all kinds of read. */
async function read(manifest: Buffer, table: Buffer): Promise<unknown[]> {
  const files = { [`t/${MANIFEST}`]: manifest, [`t/${tableName(1)}`]: table };
  const disk = { list: async () => [], open: async (name: string) => fileOf(files[name]) } as unknown as Disk;
  let reported: unknown;
  const faults = new Faults('t', (corruption) => (reported = corruption));
  const folder = new TableFolder(disk, 't', faults, {
    sizes: { ...DEFAULT_SIZES, residentBytes: 0 },
    pause: () => Promise.resolve(),
    compression: systemCompression,
  });
  try {
    await folder.open('read-only');
    const view = new View([], folder.runs);
    return [...KEYS.map((key) => view.get(key)), ...folder.runs.flatMap(readRun)];
  } catch (error) {
    // The owner of a store repairs it only after a report.
    throw error === reported ? error : new Error(`not reported as corruption: ${(error as Error).stack}`);
  }
}

function readRun(run: Run): unknown[] {
  const snapshot = { purpose: 'request' } as const;
  const found: unknown[] = KEYS.map((key) =>
    run.tableWith(key)?.locate(key, hashKey(key, 0, key.length), noValue(), snapshot),
  );
  for (const span of [ALL_KEYS, MIDDLE, { ...ALL_KEYS, reverse: true }]) {
    for (const cursor = run.cursor(span); cursor.at !== NONE; cursor.next())
      found.push(
        copyKey(cursor.bytes, cursor.at),
        Buffer.from(cursor.bytes.subarray(cursor.at, recordEnd(cursor.bytes, cursor.at))),
      );
  }
  return [...found, run.bytesIn(MIDDLE), run.shadowedIn(MIDDLE)];
}

// Each of the next three functions reads the store with one part replaced, and with correct checksums for that part.

function withManifest(body: Buffer): Promise<unknown[]> {
  return read(new ByteWriter().raw(body).uint32(crc32(body)).finish(), TABLE);
}

function withSummary(summary: Buffer, data = DATA): Promise<unknown[]> {
  return read(manifestOf(summary, data), Buffer.concat([data, summary]));
}

function withBlocks(blocks: Buffer): Promise<unknown[]> {
  const [data, summary] = [Buffer.concat([blocks], DATA.length), Buffer.from(SUMMARY)];
  const { index } = decodeSummary(summary);
  let start = 0;
  for (const at of recordOffsets(index, 0, index.length)) {
    const end = index.readUInt32LE(valueStart(index, at) + INDEX_VALUE.end);
    index.writeUInt32LE(crc32(data.subarray(start, end)), valueStart(index, at) + INDEX_VALUE.checksum);
    start = end;
  }
  return withSummary(summary, data);
}

const manifestBody = (): Buffer => manifestOf(SUMMARY).subarray(0, -4);
const isOwnError = ofKind('corrupt');

it('a damaged table or manifest is never misread', () =>
  fuzz({
    samples: [TABLE, manifestOf(SUMMARY)],
    parse: (bytes, sample) => (sample === 0 ? read(manifestOf(SUMMARY), bytes) : read(bytes, TABLE)),
    matches: (value, original) => isDeepStrictEqual(value, original),
    isOwnError,
  }));

describe('with correct checksums', () => {
  it.each([
    ['manifest', manifestBody(), withManifest],
    ['summary', SUMMARY, withSummary],
    ['block', DATA, withBlocks],
  ])('a changed %s is read or reported as corrupt', (_, sample, parse) =>
    fuzz({ samples: [sample], parse: (bytes) => parse(bytes), isOwnError }),
  );

  it.each([-6, 2 ** 30])('a record with the length field %i is corrupt', async (field) => {
    const [data, summary] = [Buffer.from(DATA), Buffer.from(SUMMARY)];
    for (const records of [data, decodeSummary(summary).index]) records.writeInt32LE(field, 2);
    await expect(withBlocks(data)).rejects.toMatchObject({ kind: 'corrupt' });
    await expect(withSummary(summary)).rejects.toMatchObject({ kind: 'corrupt' });
  });

  it('a manifest with more runs than an array holds is corrupt', async () => {
    const body = Buffer.from('SYNODTBL\xff\xff\xff\xff\x7f', 'latin1');
    await expect(withManifest(body)).rejects.toMatchObject({ kind: 'corrupt' });
  });

  it('a summary that is larger than its file is not read', async () => {
    const body = manifestBody();
    body.writeUInt32BE(2 ** 32 - 1, body.length - 8);
    await expect(withManifest(body)).rejects.toThrow('is shorter than');
  });
});

describe.each(['deflate', 'zstd'] as const)('a table compressed with %s', (codec) => {
  /** Reads a table whose blocks are the output of a faulty compressor, with correct checksums. */
  async function withCompressor(compress: (blocks: BlockList) => Promise<BlockList>): Promise<unknown[]> {
    const { data, summary } = await compressTable(IMAGE, { ...systemCompression, compress }, codec);
    return withSummary(summary, data);
  }

  it('gives the answers of the plain table, or none if it is damaged', async () => {
    const { data, summary } = await compressTable(IMAGE, systemCompression, codec);
    expect(await withSummary(summary, data)).toEqual(await withSummary(SUMMARY));
    await fuzz({
      samples: [Buffer.concat([data, summary])],
      parse: (bytes) => read(manifestOf(summary, data), bytes),
      matches: (value, original) => isDeepStrictEqual(value, original),
      isOwnError,
    });
  });

  it('is read or reported as corrupt if its summary has changed under a correct checksum', async () => {
    const { data, summary } = await compressTable(IMAGE, systemCompression, codec);
    await fuzz({ samples: [summary], parse: (bytes) => withSummary(bytes, data), isOwnError });
  });

  it('is read or reported as corrupt if a block has changed under a correct checksum', async () => {
    let sound: BlockList = { bytes: DATA, ends: [] };
    await withCompressor(async (blocks) => (sound = await systemCompression.compress(blocks, codec)));
    const parse = (bytes: Buffer): Promise<unknown[]> =>
      withCompressor(async () => ({ ...sound, bytes: Buffer.concat([bytes], sound.bytes.length) }));
    await fuzz({ samples: [sound.bytes], parse, isOwnError });
  });

  it('is corrupt if a block holds more than its index says', async () => {
    const inflated = ({ bytes, ends }: BlockList): Promise<BlockList> =>
      systemCompression.compress(
        { bytes: Buffer.alloc(6_000 * bytes.length), ends: ends.map((end) => 6_000 * end) },
        codec,
      );
    await expect(withCompressor(inflated)).rejects.toThrow('is malformed');
  });
});
