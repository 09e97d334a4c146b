import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { FORMATS, type PointStore, readRange } from '@synod/runtime';
import { readVersion } from '@synod/service-kit';
import { contentsOf, killMigration } from '@synod/service-kit/testing';
import { TableStore } from '@synod/table-engine';
import { RowKeys } from '../state/rows/shard-rows';
import { unpack } from '../testing/kept-samples';
import { NodeStorage } from './disk/node-storage';
import { tablesIn } from './folders';
import { openStoppedStore } from './rescue/stopped-folders';

// `lmdb-rows.mdb.gz` has these rows of format 1. Shard 8 uses the key prefix of the second storage slot.
//   00 73686172642d37                                                    000000000009
//   020007 01 6100000000000000f8 fffffffffffffffa                        01 6f6c64
//   020007 01 6100000000000000f8 fffffffffffffff8                        00
//   020007 01 6100000000000000f8 fffffffffffffff6                        01 6e6577
//   020007 02 61                                                         abcd
//   fe020008 01 6162636465666768ff0000000000000000f7 fffffffffffffffe    01, and 600 times 78
// `lmdb-ballast.mdb.gz` also has 20 rows of 1 MiB whose keys begin with 09. A conversion writes them in two steps.
const BALLAST = { start: Buffer.of(9), end: Buffer.of(10) };
const TABLE = join(__dirname, 'migrations.ts');
const COMMITTED = 'raised the format of the data folder';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const log = { debug: jest.fn(), info: jest.fn(), warn: jest.fn(), error: jest.fn() };
let root = '';
let folder = '';

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'synod-migrations-'));
  folder = join(root, 's1');
});
afterEach(() => rmSync(root, { recursive: true }));

function writeVersion(format: number, clusterId?: string): void {
  const version = { service: 'storage-shard', nodeId: 's1', incarnation: '0123456789abcdef', format, clusterId };
  writeFileSync(join(folder, 'VERSION'), JSON.stringify(version));
}

function placeLmdbFolder(name: 'lmdb-rows' | 'lmdb-ballast'): void {
  mkdirSync(join(folder, 'store'), { recursive: true });
  writeVersion(1);
  const frozen = readFileSync(join(__dirname, `../../testdata/${name}.mdb.gz`));
  writeFileSync(join(folder, 'store/data.mdb'), gunzipSync(frozen));
}

function placeSample(name: string): void {
  unpack(name, root);
  // The killed node has left its lock file, which every start takes over and removes.
  rmSync(join(folder, 'LOCK'), { force: true });
}

async function started<T>(read: (store: PointStore) => Promise<T>): Promise<T> {
  const storage = await NodeStorage.open({ folder, nodeId: 's1', reserveBytes: 0, log });
  try {
    const store = await storage.openStore((corruption) => Promise.reject(corruption));
    return await read(store).finally(() => store.close());
  } finally {
    await storage.data.release();
  }
}

const allRows = (store: PointStore) => readRange(store, { start: Buffer.alloc(0), end: Buffer.of(0xff) });

async function expectFormerRows(store: PointStore): Promise<void> {
  const read = async (prefix: string, key: string, ts: bigint): Promise<string | undefined> =>
    (await new RowKeys(hex(prefix)).versions.readAt(store, Buffer.from(key), ts))?.value?.toString();
  const history = await Promise.all([4n, 5n, 7n, 9n].map((ts) => read('020007', 'a', ts)));
  expect(history).toEqual([undefined, 'old', undefined, 'new']);
  expect(await read('fe020008', 'abcdefgh', 1n)).toBe('x'.repeat(600));
  const others = ['00 73686172642d37', '020007 02 61', '77'].map((key) => store.get(hex(key))?.toString('hex'));
  expect(others).toEqual(['000000000009', 'abcd', undefined]);
}

it('a folder of format 1 is migrated with all versions', async () => {
  placeLmdbFolder('lmdb-rows');
  await started(expectFormerRows);
  expect(log.info).toHaveBeenCalledWith('converted rows', { copied: 6, percent: 100 });
  expect(readdirSync(folder)).toEqual(['.gitignore', 'VERSION', 'tables']);
});

it.each(['storage-1', 'storage-2', 'storage-3', 'storage-4', 'storage-5', 'storage-6', 'storage-7', 'storage-8'])(
  'a start raises the folder %s to the format of release 0.5.0, and no further',
  async (name) => {
    placeSample(name);
    await started(allRows);
    expect(await readVersion(folder)).toMatchObject({ format: 8 });
  },
);

it('a conversion from LMDB that is killed halfway starts again from nothing', async () => {
  placeLmdbFolder('lmdb-ballast');
  killMigration(TABLE, folder, 'converted rows');
  const draft = await TableStore.open(tablesIn(folder));
  const copied = await readRange(draft, BALLAST);
  expect(copied.length).toBeGreaterThan(0);
  expect(copied.length).toBeLessThan(20);
  draft.transaction((transaction) => transaction.put(hex('77'), hex('77')));
  await draft.close();

  await started(async (store) => {
    await expectFormerRows(store);
    const ballast = await readRange(store, BALLAST);
    expect(ballast.map(({ value }, row) => value.equals(Buffer.alloc(1 << 20, row)))).toEqual(Array(20).fill(true));
  });
});

it('a conversion from LevelDB that is killed before its commit, and again after it, goes on at the next start', async () => {
  placeSample('storage-4');
  const stopped = await openStoppedStore(folder, 4);
  const expected = await allRows(stopped).finally(() => stopped.close());
  killMigration(TABLE, folder, 'converted rows');
  expect(await readVersion(folder)).toMatchObject({ format: 4 });
  killMigration(TABLE, folder, COMMITTED);
  // A crash during the removal leaves a part of the old store.
  rmSync(join(folder, 'level/CURRENT'));
  expect(await started(allRows)).toEqual(expected);
  expect(readdirSync(folder)).not.toContain('level');
});

it.each([
  ['storage-1', 1],
  ['storage-4', 4],
])('the stopped store of %s is read without a change of its folder', async (name, format) => {
  unpack(name, root);
  const before = contentsOf(folder);
  const store = await openStoppedStore(folder, format);
  const rows = await allRows(store).finally(() => store.close());
  expect(contentsOf(folder)).toEqual(before);
  expect(rows.length).toBeGreaterThan(0);
  expect(rows).toEqual(await started(allRows));
});

const levelTable = (): string =>
  join(folder, 'level', readdirSync(join(folder, 'level')).findLast((name) => name.endsWith('.ldb')) ?? 'missing');

it.each([
  ['storage-1', 'a truncated LMDB file', () => truncateSync(join(folder, 'store/data.mdb'), 20_000)],
  ['storage-1', 'no LMDB file', () => rmSync(join(folder, 'store/data.mdb'))],
  ['storage-4', 'a damaged table', () => writeFileSync(levelTable(), readFileSync(levelTable()).fill(7, 100, 110))],
  ['storage-4', 'no store', () => rmSync(join(folder, 'level'), { recursive: true })],
  ['storage-5', 'a VERSION that names LevelDB', () => writeVersion(4, 'fedcba9876543210')],
])('the folder %s with %s is refused unchanged', async (name, _, damage) => {
  placeSample(name);
  damage();
  const before = contentsOf(folder);
  await expect(started(allRows)).rejects.toMatchObject({
    kind: 'corrupt',
    message: expect.stringContaining("restore this node's data folder, or replace the node") as string,
  });
  expect(contentsOf(folder)).toEqual(before);
});

it('the folder of a running node of release 0.2.0, which has no file lock, is refused unchanged', async () => {
  placeSample('storage-4');
  writeFileSync(join(folder, 'LOCK'), `${process.ppid} \n`);
  const before = contentsOf(folder);
  await expect(started(allRows)).rejects.toThrow(`in use by process ${process.ppid}`);
  expect(contentsOf(folder)).toEqual(before);
});

it.each([0, FORMATS.storageFolder + 1])('a folder of the unknown format %i is refused unchanged', async (format) => {
  placeLmdbFolder('lmdb-rows');
  writeVersion(format);
  const before = contentsOf(folder);
  await expect(started(allRows)).rejects.toThrow(`has format ${format}`);
  expect(contentsOf(folder)).toEqual(before);
});
