import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Entry, silentLog, type Store } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { readLmdb, TableStore, writeLmdb } from '@synod/store';
import { DATA_FOLDER } from '../data-format';
import { convertFolder, LMDB_FORMAT, openConvertedCopy, revertFolder } from './lmdb-folder';
import { ALL_ROWS, tablesIn } from '../tables-folder';

/** Rows of the group's position and of both slots. One value is empty. */
const ROWS = [0x00, 0x01, 0xfe].map((first) => ({ key: Buffer.of(first, 1), value: Buffer.alloc(50 * first, first) }));

let folder: string;
let data: DataFolder;
const inside = (name: string): string => path.join(folder, name);

async function rowsOf(store: Store): Promise<Entry[]> {
  const rows = [...store.range(ALL_ROWS)];
  await store.close();
  return rows;
}

beforeEach(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-lmdb-folder-'));
  data = await DataFolder.open({ ...DATA_FOLDER, folder, nodeId: 'n1', format: LMDB_FORMAT });
  await data.join('0123456789abcdef');
  await writeLmdb(inside('store'), ROWS);
});
afterEach(async () => {
  await data.release();
  rmSync(folder, { recursive: true });
});

it('a conversion and a revert keep every row, also after an interrupted attempt', async () => {
  mkdirSync(inside('tables'));
  writeFileSync(inside('tables/MANIFEST'), 'torn');
  await convertFolder(data, silentLog);
  expect([data.version.format, existsSync(inside('store'))]).toEqual([DATA_FOLDER.format, false]);
  expect(await rowsOf(await TableStore.open(tablesIn(folder)))).toEqual(ROWS);

  await expect(revertFolder(folder)).rejects.toMatchObject({ kind: 'failed-precondition' });
  await data.release();
  mkdirSync(inside('store'));
  writeFileSync(inside('store/data.mdb'), 'torn');
  expect([await revertFolder(folder), await revertFolder(folder)]).toEqual([true, false]);
  data = await DataFolder.open({ ...DATA_FOLDER, folder, nodeId: 'n1', format: LMDB_FORMAT });
  expect(await readLmdb({ folder: inside('store') }, ({ ascending }) => [...ascending])).toEqual(ROWS);
});

it('a converted copy has every row, and leaves only its tables behind', async () => {
  rmSync(inside('store/lock.mdb'));
  mkdirSync(inside('scratch'));
  expect(await rowsOf(await openConvertedCopy(folder, inside('scratch')))).toEqual(ROWS);
  expect([readdirSync(inside('store')), readdirSync(inside('scratch'))]).toEqual([['data.mdb'], ['tables']]);
});

it.each([
  ['truncated', (file: string) => truncateSync(file, 6_000)],
  ['missing', (file: string) => rmSync(file)],
])('a folder whose LMDB file is %s is corrupt, and keeps its format', async (_, damage) => {
  damage(inside('store/data.mdb'));
  await expect(convertFolder(data, silentLog)).rejects.toMatchObject({ kind: 'corrupt' });
  await expect(openConvertedCopy(folder, inside('scratch'))).rejects.toThrow(inside('store'));
  expect(data.version.format).toBe(LMDB_FORMAT);
});
