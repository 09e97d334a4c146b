import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DataFolder } from '@synod/service-kit';
import { LevelStore, openStore } from '@synod/store';
import { RowKeys } from '../state/shard-rows';
import { NodeStorage } from './node-storage';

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

async function open(): Promise<{ store: LevelStore; finalize: () => Promise<void>; close: () => Promise<void> }> {
  const storage = await NodeStorage.open({ folder, nodeId: 's1', reserveBytes: 0, log });
  const release = (): Promise<void> => storage.data.release();
  const store = await storage.openStore(refuse).catch((error: Error) => refuse(error).finally(release) as never);
  return { store, finalize: () => storage.finalizeFormat(), close: () => store.close().then(release) };
}

const openAsFormerRelease = (): Promise<DataFolder> =>
  DataFolder.open({ folder, service: 'storage-shard', nodeId: 's1', format: 1 });

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-storage-'));
  await (await openAsFormerRelease()).release();
  const lmdb = await openStore({ folder: join(folder, 'store') });
  lmdb.transaction((tx) => Object.entries(FORMER_ROWS).forEach(([key, value]) => tx.put(hex(key), hex(value))));
  await lmdb.close();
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
  expect(log.info).toHaveBeenCalledWith('migrated rows', { copied: 6, total: 6, percent: 100 });
  await expect(openAsFormerRelease()).rejects.toThrow('has format 2');
});

it('the previous release opens a folder that was created during an upgrade', async () => {
  rmSync(folder, { recursive: true });
  await (await open()).close();
  const data = await DataFolder.open({ folder, service: 'storage-shard', nodeId: 's1', format: 3 });
  expect(data.version.format).toBe(3);
  await data.release();
});

it('the previous release opens an upgraded folder until the upgrade is finalized', async () => {
  const stepBack = () => DataFolder.open({ folder, service: 'storage-shard', nodeId: 's1', format: 2 });
  await expectMigrated();
  await (await stepBack()).release();
  const storage = await open();
  await storage.finalize();
  await storage.close();
  await expect(stepBack()).rejects.toThrow('has format 4');
  await expectMigrated();
});

it('a migration that stopped before its commit starts again from nothing', async () => {
  jest.spyOn(DataFolder.prototype, 'recordFormat').mockRejectedValueOnce(new Error('crash'));
  await expect(open()).rejects.toThrow('crash');
  const draft = await LevelStore.open({ folder: join(folder, 'level') });
  draft.transaction((tx) => tx.put(hex('77'), hex('77')));
  await draft.close();
  await expectMigrated();
});

it('the remains of the LMDB store are ignored after the commit of a migration', async () => {
  await expectMigrated();
  await (await openStore({ folder: join(folder, 'store') })).close();
  await expectMigrated();
});
