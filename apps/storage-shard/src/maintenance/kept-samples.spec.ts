import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { StoppedLog, survivingLog } from '@synod/groups';
import { type PointStore, readRange, silentLog } from '@synod/runtime';
import { TableStore } from '@synod/table-engine';
import { decodeCommand, DIGEST_KIND, type ShardCommand } from '../state/commands';
import { shardOfGroup } from '../state/shard-groups';
import { NodeStorage } from './disk/node-storage';
import { tablesIn, WAL_FOLDER } from './folders';
import type { StoppedFolder } from './rescue/best-copies';
import { StoppedFolders } from './rescue/stopped-folders';
import { keptSamples, sha256, unpack } from '../testing/kept-samples';

let root = '';

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-kept-'));
});
afterEach(() => rmSync(root, { recursive: true }));

async function storedRows(nodeId: string) {
  const storage = await NodeStorage.open({ folder: path.join(root, nodeId), nodeId, reserveBytes: 0, log: silentLog });
  try {
    const store = await storage.openStore((corruption) => Promise.reject(corruption));
    const rows = await readRange(store, { start: Buffer.alloc(0), end: Buffer.of(0xff) });
    const missed = rows.filter(({ key, value }) => store.get(key)?.equals(value) !== true);
    const lines = rows.map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`);
    await store.close();
    expect(missed).toEqual([]);
    return { nodeId, count: lines.length, sha256: sha256(lines.join('\n')) };
  } finally {
    await storage.data.release();
  }
}

it.each(keptSamples().filter(({ stores }) => stores.length > 0))(
  'the stores of $name have every row that their own engine read, at the first start and at the second',
  async ({ name, stores }) => {
    unpack(name, root);
    for (const expected of [...stores, ...stores]) expect(await storedRows(expected.nodeId)).toEqual(expected);
  },
);

it.each(['storage-8', 'storage-8-quota'])('every node of %s has compressed tables', async (name) => {
  unpack(name, root);
  for (const nodeId of ['s1', 's2', 's3']) {
    const store = await TableStore.open({ ...tablesIn(path.join(root, nodeId)), mode: 'read-only' });
    const { storedBytes, recordBytes } = store.usage;
    await store.close();
    expect(storedBytes).toBeLessThan(recordBytes / 2);
  }
});

/** Returns the commands that a node has logged, but not yet stored. It replays them at its next start. */
async function commandsToReplay(nodeId: string): Promise<ShardCommand[]> {
  const stopped = await StoppedFolders.open([path.join(root, nodeId)], () => undefined);
  try {
    const { disk, incarnation, store } = stopped.folders[0] as StoppedFolder;
    const log = new StoppedLog({ nodeId, incarnation });
    await log.read(disk, WAL_FOLDER);
    return [...log.groups]
      .filter((group) => shardOfGroup(group) !== undefined)
      .flatMap((group) => survivingLog(store as PointStore, group, [log]).entries)
      .flatMap(({ commands }) => commands.filter(([kind]) => kind !== DIGEST_KIND).map(decodeCommand));
  } finally {
    await stopped.close();
  }
}

it('a node of storage-7-namespace replays each command that store version 6 has added', async () => {
  unpack('storage-7-namespace', root);
  const commands = await commandsToReplay('s1');
  const mutations = commands.flatMap((command) => (command.kind === 'mutate' ? command.batch.mutations : []));
  for (const added of [
    { kind: 'put', deadline: expect.any(BigInt) as unknown },
    { kind: 'increment', reportDeadline: true },
    { kind: 'delete-if-exists' },
    { kind: 'conditional', follows: true },
  ])
    expect(mutations).toContainEqual(expect.objectContaining(added));
  const checked = commands.filter((command) => 'work' in command && command.work.reads.some(({ live }) => live));
  expect(new Set(checked.map(({ kind }) => kind))).toEqual(new Set(['prepare', 'commit-one-phase']));
});
