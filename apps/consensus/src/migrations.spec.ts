import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { crc32, type Entry } from '@synod/runtime';
import { DataFolder, migrateCopy, readVersion, type Version } from '@synod/service-kit';
import { contentsOf, killMigration } from '@synod/service-kit/testing';
import { TableStore } from '@synod/table-engine';
import { DATA_FOLDER } from './data-format';
import { MIGRATIONS } from './migrations';
import { ALL_ROWS, tablesIn } from './tables-folder';

/** Rows of `lmdb-rows.mdb.gz`: those of the group's position and of both slots. One value is empty. */
const ROWS = [0x00, 0x01, 0xfe].map((first) => ({ key: Buffer.of(first, 1), value: Buffer.alloc(50 * first, first) }));
/** Further rows of `lmdb-ballast.mdb.gz`. A conversion writes them in two steps. */
const BALLAST = Array.from({ length: 20 }, (_, row) => ({ key: Buffer.of(9, row), value: Buffer.alloc(1 << 20, row) }));
const UNJOINED = { service: 'consensus', nodeId: 'n1', incarnation: '0123456789abcdef', format: 1 };

let root: string;
let folder: string;
const inside = (name: string): string => path.join(folder, name);
const writeVersion = (version: Version): void => writeFileSync(inside('VERSION'), JSON.stringify(version));
const summaryOf = (rows: Iterable<Entry>): string[] =>
  Array.from(rows, ({ key, value }) => `${key.toString('hex')} ${value.length} ${crc32(value)}`).sort();

function placeStore(name: 'lmdb-rows' | 'lmdb-ballast'): void {
  writeFileSync(inside('store/data.mdb'), gunzipSync(readFileSync(path.join(__dirname, `../testdata/${name}.mdb.gz`))));
}

async function rowsIn(dataFolder: string): Promise<string[]> {
  const store = await TableStore.open({ ...tablesIn(dataFolder), mode: 'read-only' });
  const rows = summaryOf(store.range(ALL_ROWS));
  await store.close();
  return rows;
}

async function start(): Promise<void> {
  await (await DataFolder.open({ ...DATA_FOLDER, migrations: MIGRATIONS, folder, nodeId: 'n1' })).release();
}

async function expectMigrated(rows: readonly Entry[]): Promise<void> {
  await start();
  expect(await readVersion(folder)).toMatchObject({ format: 2 });
  expect(readdirSync(folder)).toEqual(['.gitignore', 'VERSION', 'tables']);
  expect(await rowsIn(folder)).toEqual(summaryOf(rows));
}

const copy = () => migrateCopy({ folder, format: 1 }, MIGRATIONS, path.join(root, 'scratch-'));

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-migrations-'));
  folder = path.join(root, 'n1');
  mkdirSync(inside('store'), { recursive: true });
  writeVersion({ ...UNJOINED, clusterId: 'fedcba9876543210' });
  placeStore('lmdb-rows');
});
afterEach(() => rmSync(root, { recursive: true }));

it('a conversion keeps every row, and discards the torn files of an earlier attempt', async () => {
  mkdirSync(inside('tables'));
  writeFileSync(inside('tables/MANIFEST'), 'torn');
  await expectMigrated(ROWS);
});

it('a restored folder keeps its rows, although its member has joined no cluster yet', async () => {
  writeVersion(UNJOINED);
  await expectMigrated(ROWS);
});

it('a folder without a store is raised if its member has joined no cluster', async () => {
  writeVersion(UNJOINED);
  rmSync(inside('store'), { recursive: true });
  await start();
  expect(await readVersion(folder)).toMatchObject({ format: 2 });
});

it('a conversion that is killed halfway, and again after its commit, goes on at the next start', async () => {
  placeStore('lmdb-ballast');
  const table = path.join(__dirname, 'migrations.ts');
  killMigration(table, folder, 'converted rows');
  const copied = await rowsIn(folder);
  expect(copied.length).toBeGreaterThan(0);
  expect(copied.length).toBeLessThan(BALLAST.length);
  killMigration(table, folder, 'raised the format of the data folder');
  expect(readdirSync(inside('store'))).toEqual(['data.mdb']);
  await expectMigrated([...ROWS, ...BALLAST]);
});

it('a migrated copy has every row, and leaves nothing behind', async () => {
  const before = contentsOf(root);
  const copied = await copy();
  expect(await rowsIn(copied.folder)).toEqual(summaryOf(ROWS));
  await copied.discard();
  expect(contentsOf(root)).toEqual(before);
});

it.each([
  ['truncated within its headers', (file: string) => truncateSync(file, 6_000)],
  ['truncated after many rows', (file: string) => truncateSync(file, 19 << 20)],
  ['empty', (file: string) => truncateSync(file, 0)],
  ['missing', (file: string) => rmSync(file)],
])('a folder whose LMDB file is %s is refused unchanged', async (_, damage) => {
  placeStore('lmdb-ballast');
  damage(inside('store/data.mdb'));
  const before = contentsOf(root);
  const refusal = { kind: 'corrupt', message: expect.stringContaining(inside('store')) as string };
  await expect(start()).rejects.toMatchObject(refusal);
  await expect(copy()).rejects.toMatchObject(refusal);
  expect(contentsOf(root)).toEqual(before);
});

it.each([0, DATA_FOLDER.format + 1])('a folder of the unknown format %i is refused unchanged', async (format) => {
  writeVersion({ ...UNJOINED, format });
  const before = contentsOf(folder);
  await expect(start()).rejects.toThrow(`has format ${format}`);
  expect(contentsOf(folder)).toEqual(before);
});
