import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDisk, silentLog as log, systemClock, systemTimers, type Timers } from '@synod/runtime';
import { RestartRequested } from '@synod/service-kit';
import { writeBootstrapLog } from '@synod/groups';
import { DiskWatch } from './disk-watch';
import { NodeStorage } from './node-storage';

const KEY = Buffer.from('k');
const timers: Timers = { after: (_, run) => systemTimers.after(1_000, run) };
let folder = '';
let firstIncarnation = '';

/** Opens a test node's storage. Corrupt data is always quarantined, as if other nodes had copies of everything. */
async function start() {
  const storage = await NodeStorage.open({ folder, nodeId: 's1', reserveBytes: 0, log });
  let found: string | undefined;
  const store = await storage.openStore(async ({ message }) => {
    found = message;
    await storage.corrupt.quarantine();
  });
  const withdrawal = { canBeSpared: true, position: 0, begin: jest.fn() };
  let end!: (error: unknown) => void;
  const ended = new Promise((resolve) => (end = resolve));
  const watch = new DiskWatch({
    folder: storage,
    store,
    withdrawal,
    periodUs: 1,
    end,
    ports: { clock: systemClock, timers, log },
  });
  const close = (): Promise<void> => watch.close().then(() => storage.data.release());
  return { data: storage.data, store, found, withdrawal, watch, ended, close };
}

async function expectBlankAfter(finding: RegExp): Promise<void> {
  const { data, store, found, close } = await start();
  expect(found).toMatch(finding);
  expect(store.get(KEY)).toBeUndefined();
  expect(data.version.returnsTo).toBe('c1');
  expect(data.version.incarnation).not.toBe(firstIncarnation);
  await close();
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  const { data, store, close } = await start();
  firstIncarnation = data.version.incarnation;
  await writeBootstrapLog(openDisk(folder), 'wal', { group: 'shard-0', members: [] }, 0);
  await data.join('c1');
  store.transaction((transaction) => transaction.put(KEY, Buffer.from('value')));
  await close();
});

afterEach(() => rmSync(folder, { recursive: true }));

it('a node with a damaged block withdraws, and restarts with the old files in quarantine', async () => {
  const name = readdirSync(join(folder, 'tables')).find((file) => file.endsWith('.table')) ?? '';
  const table = join(folder, 'tables', name);
  writeFileSync(table, readFileSync(table, 'latin1').replace('value', 'valve'), 'latin1');
  const { close, withdrawal, ended } = await start();
  expect(await ended).toBeInstanceOf(RestartRequested);
  expect(withdrawal.begin).toHaveBeenCalled();
  await close();
  await expectBlankAfter(/offset 0 of \d+\.table has a wrong checksum/);
  expect(readdirSync(join(folder, 'harmed-1', 'tables'))).toContain(name);
});

it.each(['.', 'VERSION', 'wal', 'tables'])('a running node notices the deletion of %s', async (name) => {
  const { close, ended } = await start();
  rmSync(join(folder, name), { recursive: true });
  expect(await ended).toBeInstanceOf(RestartRequested);
  await close();
  await expectBlankAfter(/was deleted while the node was running/);
});

it.each(['wal', 'tables'])('a node that starts without %s gives up its incarnation', async (name) => {
  rmSync(join(folder, name), { recursive: true });
  await expectBlankAfter(/is missing/);
});

it('a device error ends the process and leaves the folder as it is', async () => {
  const { data, watch, ended, close } = await start();
  const error = new Error('EIO');
  await watch.failed(error);
  expect(await ended).toBe(error);
  await close();
  expect(data.version.harm).toBeUndefined();
});
