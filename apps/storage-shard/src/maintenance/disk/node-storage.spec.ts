import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog, STORE_VERSION, systemCompression } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { openStoppedStore } from '../rescue/stopped-folders';
import { NodeStorage } from './node-storage';

let folder = '';
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'synod-storage-'))));
afterEach(() => rmSync(folder, { recursive: true }));

const open = (): Promise<NodeStorage> => NodeStorage.open({ folder, nodeId: 's1', reserveBytes: 0, log: silentLog });

it.each([
  [7, 'deflate'],
  [8, 'zstd'],
])('under store version %i, a node compresses tables with %s, and a rescue reads them', async (storeVersion, codec) => {
  const compress = jest.spyOn(systemCompression, 'compress').mockClear();
  const storage = await open();
  const store = await storage.openStore((corruption) => Promise.reject(corruption));
  await storage.data.recordStoreVersion(storeVersion);
  const value = Buffer.alloc(1 << 20, 'text');
  for (const [batch, count] of [128, 1].entries()) {
    store.transaction((tx) => {
      for (let index = 0; index < count; index++) tx.put(Buffer.of(9, batch, index), value);
    });
    await store.flush();
    await store.settle();
  }
  expect(store.usage.storedBytes).toBeLessThan(4 << 20);
  expect(new Set(compress.mock.calls.map((call) => call[1]))).toEqual(new Set([codec]));
  await store.close();
  await storage.data.release();
  const stopped = await openStoppedStore(folder, storage.data.version.format);
  expect(stopped.get(Buffer.of(9, 0, 100))?.equals(value)).toBe(true);
  await stopped.close();
});

it('release 0.5.0 opens a folder until the upgrade is finalized, and this release still does afterwards', async () => {
  const stepBackAt = async (storeVersion: number): Promise<void> => {
    const storage = await open();
    await storage.data.recordStoreVersion(storeVersion);
    await storage.data.release();
    await (await DataFolder.open({ folder, service: 'storage-shard', nodeId: 's1', format: 8 })).release();
  };
  await stepBackAt(STORE_VERSION - 1);
  await expect(stepBackAt(STORE_VERSION)).rejects.toThrow('has format 9');
  await (await open()).data.release();
});
