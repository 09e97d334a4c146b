import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { TableStore, writeLmdb } from '@synod/store';
import { revertFolder } from '../older-formats';
import { RowKeys } from '../../state/rows/shard-rows';
import { NodeStorage } from './node-storage';
import { openStoppedStore } from '../rescue/stopped-folders';
import { tablesIn } from '../folders';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
/** Sample rows in disk format 1. Shard 8 uses the key prefix of the second storage slot. */
const FORMER_ROWS = {
  '00 73686172642d37': '000000000009',
  '020007 01 6100000000000000f8 fffffffffffffffa': '01 6f6c64',
  '020007 01 6100000000000000f8 fffffffffffffff8': '00',
  '020007 01 6100000000000000f8 fffffffffffffff6': '01 6e6577',
  '020007 02 61': 'abcd',
  'fe020008 01 6162636465666768ff0000000000000000f7 fffffffffffffffe': `01 ${'78'.repeat(600)}`,
};
const log = { debug: jest.fn(), info: jest.fn(), warn: jest.fn(), error: jest.fn() };
let folder = '';
const refuse = (corruption: Error): Promise<void> => Promise.reject(corruption);

async function open() {
  const storage = await NodeStorage.open({ folder, nodeId: 's1', reserveBytes: 0, log });
  const release = (): Promise<void> => storage.data.release();
  const store = await storage.openStore(refuse).catch((error: Error) => refuse(error).finally(release) as never);
  return { store, storage, data: storage.data, close: () => store.close().then(release) };
}

const openAsFormerRelease = (): Promise<DataFolder> =>
  DataFolder.open({ folder, service: 'storage-shard', nodeId: 's1', format: 1 });

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-storage-'));
  await (await openAsFormerRelease()).release();
  const rows = Object.entries(FORMER_ROWS).map(([key, value]) => ({ key: hex(key), value: hex(value) }));
  await writeLmdb(join(folder, 'store'), rows);
});

afterEach(() => rmSync(folder, { recursive: true }));

async function expectMigrated(): Promise<void> {
  const storage = await open();
  const { store } = storage;
  const read = async (prefix: string, key: string, ts: bigint): Promise<string | undefined> =>
    (await new RowKeys(hex(prefix)).versions.readAt(store, Buffer.from(key), ts))?.value?.toString();
  expect(await Promise.all([4n, 5n, 7n, 9n].map((ts) => read('020007', 'a', ts)))).toEqual([
    undefined,
    'old',
    undefined,
    'new',
  ]);
  expect(await read('fe020008', 'abcdefgh', 1n)).toBe('x'.repeat(600));
  expect(['00 73686172642d37', '020007 02 61', '77'].map((key) => store.get(hex(key))?.toString('hex'))).toEqual([
    '000000000009',
    'abcd',
    undefined,
  ]);
  expect(existsSync(join(folder, 'store'))).toBe(false);
  await storage.close();
}

it('a folder of format 1 is migrated with all versions, and the earlier release rejects it afterwards', async () => {
  await expectMigrated();
  expect(log.info).toHaveBeenCalledWith('converted rows', { copied: 6, percent: 100 });
  await expect(openAsFormerRelease()).rejects.toThrow('has format 5');
});

it('a node compresses tables only from store version 7 on, and a rescue reads them', async () => {
  const { store, storage, data, close } = await open();
  const value = Buffer.alloc(1 << 20, 'text');
  const storedAfter = async (storeVersion: number, count: number): Promise<number> => {
    await storage.recordStoreVersion(storeVersion);
    store.transaction((tx) => {
      for (let index = 0; index < count; index++) tx.put(Buffer.of(9, storeVersion, index), value);
    });
    await store.flush();
    await store.settle();
    return store.usage.storedBytes;
  };
  expect(await storedAfter(6, 128)).toBeGreaterThan(128 << 20);
  expect(await storedAfter(7, 1)).toBeLessThan(4 << 20);
  await close();
  const stopped = await openStoppedStore(folder, data.version.format);
  expect(stopped.get(Buffer.of(9, 6, 100))?.equals(value)).toBe(true);
  await stopped.close();
});

describe('a reverted folder', () => {
  const stepBack = () =>
    DataFolder.open({ folder, service: 'storage-shard', nodeId: 's1', format: 4, oldestFormat: 1 });

  it('opens in the previous release, and is converted again with all its rows', async () => {
    await expectMigrated();
    await expect(stepBack()).rejects.toThrow('has format 5');
    expect([await revertFolder(folder), await revertFolder(folder)]).toEqual([true, false]);
    await (await stepBack()).release();
    await expectMigrated();
    expect(existsSync(join(folder, 'level'))).toBe(false);
  });

  it('is not made of a folder in use, or after the upgrade is finalized', async () => {
    const storage = await open();
    await expect(revertFolder(folder)).rejects.toThrow('in use');
    await storage.data.recordStoreVersion(4);
    await storage.close();
    await expect(revertFolder(folder)).rejects.toThrow('its cluster uses store version 4');
    await expectMigrated();
  });
});

it.each([1, 2])('a stopped store of format %i is read without a conversion of its folder', async (format) => {
  if (format === 2) await expectMigrated().then(() => revertFolder(folder));
  const files = () =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => [
      name,
      statSync(join(folder, name)).mtimeMs,
    ]);
  const before = files();
  const store = await openStoppedStore(folder, format);
  expect(store.get(hex('020007 02 61'))).toEqual(hex('abcd'));
  await store.close();
  expect(files()).toEqual(before);
});

it('a migration that stopped before its commit starts again from nothing', async () => {
  jest.spyOn(DataFolder.prototype, 'recordFormat').mockRejectedValueOnce(new Error('crash'));
  await expect(open()).rejects.toThrow('crash');
  const draft = await TableStore.open(tablesIn(folder));
  draft.transaction((tx) => tx.put(hex('77'), hex('77')));
  await draft.close();
  await expectMigrated();
});

it('the remains of the LMDB store are ignored after the commit of a migration', async () => {
  await expectMigrated();
  await writeLmdb(join(folder, 'store'), []);
  await expectMigrated();
});

it.each([
  { version: 4, format: 5 },
  { version: 5, format: 6 },
  { version: 6, format: 7 },
])(
  'the release of store version $version opens a folder until the cluster has the next version',
  async ({ version, format }) => {
    const stepBackAt = async (storeVersion: number): Promise<void> => {
      const storage = await NodeStorage.open({ folder, nodeId: 's1', reserveBytes: 0, log: silentLog });
      await storage.recordStoreVersion(storeVersion);
      await storage.data.release();
      await (await DataFolder.open({ folder, service: 'storage-shard', nodeId: 's1', format })).release();
    };
    await expectMigrated();
    await stepBackAt(version);
    await expect(stepBackAt(version + 1)).rejects.toThrow(`has format ${format + 1}`);
  },
);
