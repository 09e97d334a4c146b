import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { ByteWriter, crc32 } from '@synod/runtime';
import { LevelRows } from './level-rows';
import { maskedCrc32c } from './fields';
import { readLogFile } from './log-file';

const bytes = (text: string) => Buffer.from(text);
const rowOf = (key: Buffer, value: Buffer) =>
  new ByteWriter()
    .raw(value)
    .uint32(crc32(value, crc32(key)))
    .finish();
const watermark = (number: number) => Buffer.concat([Buffer.alloc(1_901, 0xff), Buffer.of(0, 0, 0, 0, 0, number)]);
let folder = '';
let batches = 0;

const fileOf = (pattern: RegExp) => join(folder, readdirSync(folder).find((name) => pattern.test(name)) ?? 'missing');
const rows = () =>
  Array.from(new LevelRows(folder), ({ key, value }) => `${String(key)}=${value.toString('utf8', 0, 9)}`);

async function withLevelDb<T>(work: (db: ClassicLevel<Buffer, Buffer>) => Promise<T>, writeBufferSize = 32 << 20) {
  const options = { keyEncoding: 'buffer', valueEncoding: 'buffer', compression: false, writeBufferSize };
  const db = new ClassicLevel<Buffer, Buffer>(folder, options);
  await db.open();
  return work(db).finally(() => db.close());
}

/** Writes a batch as the releases with LevelDB did. */
function commit(db: ClassicLevel<Buffer, Buffer>, changes: Record<string, Buffer | undefined>) {
  const batch = db.batch();
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) batch.del(bytes(key));
    else batch.put(bytes(key), rowOf(bytes(key), value));
  }
  if (batches === 0) batch.put(watermark(0), bytes(''));
  else batch.del(watermark(batches));
  return batch.put(watermark(++batches), bytes('0')).write();
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-leveldb-'));
  batches = 0;
});
afterEach(() => rmSync(folder, { recursive: true }));

it('the rows equal what was written, from a journal and tables on several levels', async () => {
  const model = new Map<string, string>();
  const levels = await withLevelDb(async (db) => {
    for (let round = 0; round < 200; round++) {
      const changes: Record<string, Buffer | undefined> = {};
      for (let i = 0; i < 40; i++) {
        const key = `key/${(round * 7_919 + i * i * 31) % 3_000}`;
        changes[key] = (round + i) % 4 === 0 ? undefined : Buffer.alloc(150, `${round}.${i};`);
        if (changes[key] === undefined) model.delete(key);
        else model.set(key, `${key}=${changes[key].toString('utf8', 0, 9)}`);
      }
      await commit(db, changes);
    }
    return db.getProperty('leveldb.sstables').match(/---\n \d+:/g);
  }, 64 << 10);
  expect(levels?.length).toBeGreaterThan(1);
  expect(rows()).toEqual([...model.keys()].sort().map((key) => model.get(key)));
});

it('the newest record of a key counts even if a compaction has moved it below an older one', async () => {
  await withLevelDb((db) => commit(db, { a: bytes('old'), b: bytes('old') }));
  await withLevelDb((db) => commit(db, { a: bytes('new'), b: undefined }));
  await withLevelDb(async () => undefined);
  // Move the newer table to level 1, as LevelDB's compaction can with a part of a key's records.
  const [manifest, newer] = [fileOf(/^MANIFEST/), readdirSync(folder).findLast((name) => name.endsWith('.ldb'))!];
  const contents = readFileSync(manifest);
  const edit = contents.subarray(-readLogFile(contents).entries.at(-1)!.length);
  edit[edit.indexOf(Buffer.of(7, 0, parseInt(newer, 10))) + 1] = 1;
  // The checksum of an entry also covers the last byte of its header, which has seven bytes.
  contents.writeUInt32LE(maskedCrc32c(contents.subarray(-edit.length - 1)), contents.length - edit.length - 7);
  writeFileSync(manifest, contents);
  expect(rows()).toEqual(['a=new']);
  expect(String(await withLevelDb((db) => db.get(bytes('b'))))).toMatch(/^old/);
});

describe('a journal with six batches', () => {
  let ends: number[];
  const zeroPage = (at: number) => writeFileSync(fileOf(/log$/), readFileSync(fileOf(/log$/)).fill(0, at, at + 4_096));
  const keys = () => rows().map((row) => row[0]);

  beforeEach(async () => {
    ends = [];
    await withLevelDb(async (db) => {
      for (const key of 'abcdef') {
        await commit(db, { [key]: Buffer.alloc(64 << 10, key) });
        ends.push(statSync(fileOf(/log$/)).size);
      }
    });
  });

  it.each([
    [0, 'a'],
    [4, 'abcde'],
  ])('ends at a hole after batch %i', (batch, kept) => {
    zeroPage(ends[batch]! + 100);
    expect(keys()).toEqual(kept.split(''));
  });

  it.each([
    ['is complete', () => ends[5], 'abcdefz'],
    ['ends inside a batch', () => ends[5]! - 9, 'abcde'],
    ['has lost whole batches', () => ends[1], 'ab'],
  ])('gives a prefix of the writes if the first of two files %s', async (_, size, kept) => {
    const before = readdirSync(folder).map((name) => [join(folder, name), readFileSync(join(folder, name))] as const);
    const first = fileOf(/log$/);
    await withLevelDb((db) => commit(db, { z: bytes('') }));
    // Undo the compaction of the first file. LevelDB has this state just after it has started a second file.
    for (const [file, contents] of before) writeFileSync(file, contents);
    writeFileSync(first, readFileSync(first).subarray(0, size()));
    expect(keys()).toEqual(kept.split(''));
  });

  it.each([100, 150_000])('is rejected if LevelDB has already skipped a hole at offset %i', async (at) => {
    zeroPage(at);
    await withLevelDb(async () => undefined);
    expect(rows).toThrow('batches before batch 6 are missing');
  });
});

describe('a table file', () => {
  beforeEach(async () => {
    await withLevelDb((db) => commit(db, { key: bytes('value') }));
    await withLevelDb(async () => undefined);
  });

  it('gives the right rows or none after a change of any byte', () => {
    const sound = readFileSync(fileOf(/ldb$/));
    const outcomes = new Set<string>();
    // Most of the file is the long keys of the watermarks.
    for (let at = 0; at < sound.length; at += sound[at + 16] === 0xff && sound[at] === 0xff ? 16 : 1) {
      writeFileSync(fileOf(/ldb$/), Buffer.from(sound).fill(sound[at]! ^ 4, at, at + 1));
      try {
        outcomes.add(rows().join());
      } catch (error) {
        outcomes.add((error as { kind: string }).kind);
      }
    }
    expect([...outcomes].sort()).toEqual(['corrupt', 'key=value']);
  });

  it('with a damaged key is rejected even after a compaction has renewed the block checksums', async () => {
    writeFileSync(fileOf(/ldb$/), readFileSync(fileOf(/ldb$/), 'latin1').replace('key', 'kfy'), 'latin1');
    await withLevelDb((db) => commit(db, { other: bytes('') }).then(() => db.compactRange(bytes('a'), bytes('z'))));
    expect(rows).toThrow('the row with key 6b6679 has a wrong checksum');
  });

  it.each([/ldb$/, /CURRENT/, /MANIFEST/])('is never dropped silently if the file %s is missing', (name) => {
    rmSync(fileOf(name));
    expect(rows).toThrow('is missing');
  });
});

it('a journal keeps batches that end anywhere near the end of a block', async () => {
  const ends: number[] = [];
  for (let size = 32_720; size < 32_750; size++) {
    rmSync(folder, { recursive: true });
    const values = [Buffer.alloc(size, 1), bytes('next')];
    await withLevelDb(async (db) => {
      await db.put(bytes('a'), rowOf(bytes('a'), values[0]!));
      ends.push(statSync(fileOf(/log$/)).size);
      await db.put(bytes('b'), rowOf(bytes('b'), values[1]!));
    });
    expect(Array.from(new LevelRows(folder), ({ value }) => crc32(value))).toEqual(values.map((value) => crc32(value)));
  }
  expect(ends).toEqual(expect.arrayContaining([32_760, 32_761, 32_762, 32_767, 32_768, 32_776]));
});
