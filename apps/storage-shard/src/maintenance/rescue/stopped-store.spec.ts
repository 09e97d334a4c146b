import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { FORMATS, silentLog } from '@synod/runtime';
import { NodeStorage } from '../disk/node-storage';
import { openStoppedStore } from './stopped-folders';

const [KEY, OLD, NEW] = [Buffer.from('key'), Buffer.from('old'), Buffer.from('new')];
let folder: string;

beforeEach(async () => void (folder = await mkdtemp(path.join(tmpdir(), 'synod-spec-'))));
afterEach(() => rm(folder, { recursive: true, force: true }));

async function contents(): Promise<unknown[]> {
  const names = (await readdir(folder, { recursive: true })).sort();
  return Promise.all(names.map(async (name) => [name, await readFile(path.join(folder, name), 'hex').catch(() => '')]));
}

it('a stopped store accepts transactions and leaves its folder unchanged', async () => {
  const storage = await NodeStorage.open({ folder, nodeId: 'n1', reserveBytes: 0, log: silentLog });
  const written = await storage.openStore((corruption) => Promise.reject(corruption));
  written.transaction((transaction) => transaction.put(KEY, OLD));
  await written.close();
  await storage.data.release();
  const before = await contents();

  const store = await openStoppedStore(folder, FORMATS.storageFolder);
  expect(store.get(KEY)).toEqual(OLD);
  store.transaction((transaction) => transaction.put(KEY, NEW));
  await store.flush();
  expect(store.get(KEY)).toEqual(NEW);
  await store.close();

  expect(await contents()).toEqual(before);
});

it('a folder without a store is corrupt', async () => {
  await expect(openStoppedStore(folder, FORMATS.storageFolder)).rejects.toMatchObject({ kind: 'corrupt' });
});
