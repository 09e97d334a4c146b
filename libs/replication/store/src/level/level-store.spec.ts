import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClassicLevel } from 'classic-level';
import { readRange } from '@synod/runtime';
import { describePointStore } from '@synod/runtime/testing';
import { LevelStore } from './level-store';
import { checkBlocks } from './table-check';

const bytes = (text: string): Buffer => Buffer.from(text);
const ALL = { start: bytes(''), end: bytes('~') };
const BLOCK_BYTES = 32 << 10;
const onCorruption = jest.fn();
let folder = '';
let store: LevelStore;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-level-'));
  store = await LevelStore.open({ folder });
  onCorruption.mockClear();
});

afterEach(async () => {
  await store.close();
  rmSync(folder, { recursive: true });
});

async function reopen(): Promise<LevelStore> {
  await store.close();
  return (store = await LevelStore.open({ folder, onCorruption }));
}

function fileOf(extension: string): string {
  return join(folder, readdirSync(folder).find((name) => name.endsWith(extension)) ?? 'missing');
}

async function withBareLevelDb<T>(work: (db: ClassicLevel) => Promise<T>): Promise<T> {
  await store.close();
  const db = new ClassicLevel(folder, { compression: false });
  return work(db).finally(() => db.close());
}

describePointStore('LevelDB behind a memtable', async (scenario) => scenario({ store, powerCut: reopen }));

it('removals from before a restart count towards the next compaction', async () => {
  const keys = Array.from({ length: 200 }, (_, index) => bytes(`row/${index}`));
  const sizeOf = (name: string): number => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  store.transaction((tx) => keys.forEach((key) => tx.put(key, Buffer.alloc(BLOCK_BYTES))));
  // Either half is too small for a compaction.
  for (const half of [keys.slice(0, 100), keys.slice(100)]) {
    await reopen();
    store.transaction((tx) => half.forEach((key) => tx.remove(key)));
    await store.flush();
  }
  while (readdirSync(folder).some((name) => sizeOf(name) > BLOCK_BYTES)) await sleep(5);
  expect(await readRange(store, ALL)).toEqual([]);
});

describe('a journal with six batches', () => {
  let journal: Buffer;
  /** Size of the journal after each batch. */
  let ends: number[];
  const keys = async (): Promise<string> =>
    (await readRange(await reopen(), ALL)).map(({ key }) => key.toString()).join('');
  const zeroPage = (at: number): void => writeFileSync(fileOf('.log'), journal.fill(0, at, at + 4_096));

  beforeEach(async () => {
    ends = [];
    for (const key of 'abcdef') {
      store.transaction((tx) => tx.put(bytes(key), Buffer.alloc(2 * BLOCK_BYTES, key)));
      await store.flush();
      ends.push(statSync(fileOf('.log')).size);
    }
    await store.close();
    journal = readFileSync(fileOf('.log'));
  });

  it.each([
    [0, 'a'],
    [2, 'abc'],
    [4, 'abcde'],
  ])('is cut at a hole after batch %i, and takes new writes', async (batch, kept) => {
    zeroPage((ends[batch] ?? 0) + 100);
    expect(await keys()).toBe(kept);
    store.transaction((tx) => tx.put(bytes('z'), bytes('')));
    expect(await keys()).toBe(`${kept}z`);
  });

  it.each([
    ['is complete', () => journal.length, 'abcdefz'],
    ['ends inside a batch', () => journal.length - 9, 'abcde'],
    ['has lost whole batches', () => ends[1], 'ab'],
  ])('gives a prefix of the writes if the first of two files %s', async (_, size, kept) => {
    const before = readdirSync(folder).map((name) => [join(folder, name), readFileSync(join(folder, name))] as const);
    const first = fileOf('.log');
    (await reopen()).transaction((tx) => tx.put(bytes('z'), bytes('')));
    await store.close();
    // Undo the compaction of the first file. LevelDB has this state just after it has started a second file.
    rmSync(fileOf('.ldb'));
    for (const [file, contents] of before) writeFileSync(file, contents);
    writeFileSync(first, journal.subarray(0, size()));
    expect(await keys()).toBe(kept);
  });

  it.each([
    [100, 'bcdef'],
    [150_000, 'abdef'],
  ])('is rejected if LevelDB has already skipped a hole at offset %i', async (at, kept) => {
    zeroPage(at);
    expect((await withBareLevelDb((db) => db.keys({ lt: '~' }).all())).join('')).toBe(kept);
    await expect(reopen()).rejects.toThrow('batches before batch 6 are missing');
  });
});

describe('a table file', () => {
  const scrub = (): Promise<void> => store.scrub(() => Promise.resolve());
  const damage = (text: string): void => {
    const file = readFileSync(fileOf('.ldb'));
    file.write('f', file.indexOf(text) + 1);
    writeFileSync(fileOf('.ldb'), file);
  };

  beforeEach(async () => {
    store.transaction((tx) => tx.put(bytes('key'), bytes('value')));
    await reopen();
    await scrub();
    await store.close();
  });

  it('with a damaged value fails every read and the scrub', async () => {
    damage('value');
    expect(await withBareLevelDb((db) => db.get('key'))).toMatch(/^vflue/);
    await reopen();
    expect(() => store.get(bytes('key'))).toThrow('the row with key 6b6579 has a wrong checksum');
    await expect(readRange(store, ALL)).rejects.toMatchObject({ kind: 'corrupt' });
    await expect(scrub()).rejects.toThrow(/the block at offset 0 of \d+\.ldb/);
    expect(onCorruption).toHaveBeenCalledTimes(3);
  });

  it('with a damaged key fails the scrub even after a compaction has renewed the block checksums', async () => {
    damage('key');
    (await reopen()).transaction((tx) => {
      for (let row = 0; row < 1_500; row++) tx.put(bytes(`earlier ${row}`), bytes(''));
    });
    await withBareLevelDb((db) => db.compactRange('a', 'z'));
    await reopen();
    await expect(scrub()).rejects.toThrow('the row with key 6b6679 has a wrong checksum');
  });

  it('fails the block check after a change of any byte outside the padding of its footer', () => {
    const file = readFileSync(fileOf('.ldb'));
    const unnoticed = [...file.keys()].filter((at) => {
      const damaged = Buffer.from(file).fill(file.readUInt8(at) ^ 4, at, at + 1);
      return [...checkBlocks(damaged)].every(({ isIntact }) => isIntact);
    });
    expect(unnoticed.filter((at) => at < file.length - 48 || file[at] !== 0)).toEqual([]);
  });

  it.each(['.ldb', 'CURRENT'])('is never dropped silently if the %s file is missing', async (name) => {
    rmSync(fileOf(name));
    await expect(reopen()).rejects.toMatchObject({ kind: 'corrupt' });
  });
});
