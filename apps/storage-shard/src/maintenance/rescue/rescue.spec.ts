import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { shardOf } from '@synod/consistent-hashing';
import { slotPrefix, writeBootstrapLog, writeGroupState } from '@synod/groups';
import { jobRowKey } from '@synod/messages';
import { NO_BALLOT } from '@synod/paxos';
import { openDisk, type PointTransaction, silentLog } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { NodeStorage } from '../disk/node-storage';
import { Dispute, DISPUTE_ROW, Subjects } from '../../state/disputes/dispute';
import { WAL_FOLDER } from '../folders';
import { groupOf, prefixOf } from '../../state/shard-groups';
import { RowKeys, ShardMemory, ShardRowsWriter } from '../../state/rows/shard-rows';
import { rescue, type RescueOptions, shardsText } from './rescue';
import { StoppedFolders } from './stopped-folders';

const SHARD_COUNT = 4;
const KEYS = Array.from({ length: 40 }, (_, index) => Buffer.from(`key/${index}`));

let root: string;
let findings: string[];

beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'synod-rescue-'));
  findings = [];
});
afterEach(() => rm(root, { recursive: true, force: true }));

interface FolderSketch {
  /** Applied instance of each shard in the folder. */
  readonly applied?: Readonly<Record<number, number>>;
  readonly clusterId?: string;
  readonly keys?: readonly Buffer[];
  /** Changes the folder before it is closed. */
  readonly last?: (storage: NodeStorage) => Promise<unknown>;
  readonly write?: (transaction: PointTransaction) => void;
}

function rowsOf(transaction: PointTransaction, prefix: Buffer): ShardRowsWriter {
  return new ShardRowsWriter(transaction, new RowKeys(prefix), new ShardMemory());
}

/** Creates the folder of a stopped node. Every key has the node's id as its value. */
async function aFolder(nodeId: string, sketch: FolderSketch = {}): Promise<string> {
  const { applied = { 0: 1, 1: 1, 2: 1, 3: 1 }, clusterId = 'c1', keys = KEYS } = sketch;
  const folder = path.join(root, nodeId);
  const storage = await NodeStorage.open({ folder, nodeId, reserveBytes: 0, log: silentLog });
  const store = await storage.openStore((corruption) => Promise.reject(corruption));
  const members = [{ replicaId: 1, nodeId, incarnation: storage.data.version.incarnation }];
  for (const [name, appliedThrough] of Object.entries(applied)) {
    const shard = Number(name);
    await writeBootstrapLog(openDisk(folder), WAL_FOLDER, { group: groupOf(shard), members }, 1);
    if (appliedThrough === 0) continue;
    store.transaction((transaction) => {
      writeGroupState(transaction, groupOf(shard), { appliedThrough, snapshotThrough: 0, slot: 0, term: NO_BALLOT });
      const rows = rowsOf(transaction, prefixOf(shard));
      for (const key of keys) if (shardOf(key, SHARD_COUNT) === shard) rows.putVersion(key, 5n, Buffer.from(nodeId));
      rows.putWatermarks({ highestTs: 5n, sessionExpiryTs: 0n });
    });
  }
  if (sketch.write !== undefined) store.transaction(sketch.write);
  await store.close();
  await storage.data.join(clusterId);
  await sketch.last?.(storage);
  await storage.data.release();
  return folder;
}

async function rescued(folders: readonly string[], options: Partial<RescueOptions> = {}) {
  const found = (finding: string): void => void findings.push(finding);
  const stopped = await StoppedFolders.open(folders, found);
  try {
    const result = await rescue(stopped.folders, { ...options, found });
    const rows: string[] = [];
    for await (const page of result.pages()) rows.push(...page.rows.map(({ key }) => key.toString()));
    return { ...result, rows: rows.sort(), nodes: result.shards.map(({ nodeId }) => nodeId) };
  } finally {
    await stopped.close();
  }
}

const ALL = KEYS.map(String).sort();

describe('the choice of copies', () => {
  it('each shard comes from the folder that has applied most', async () => {
    const folders = [
      await aFolder('a', { applied: { 0: 9, 1: 2, 2: 1 } }),
      await aFolder('b', { applied: { 0: 8, 1: 3, 3: 1 } }),
    ];
    expect(await rescued(folders)).toMatchObject({ nodes: ['a', 'b', 'a', 'b'], rows: ALL, shardCount: 4 });
  });

  it('the ordered shard is missed even if no folder ever had a replica of it', async () => {
    const folder = await aFolder('a', {
      last: ({ data }) => Promise.all([data.recordOrderedShard(4), data.recordStoreVersion(5)]),
    });
    await expect(rescued([folder])).rejects.toThrow('no readable copy of shard 4 (of 5)');
  });

  it('a copy with an open dispute is taken only on request', async () => {
    const row = new Dispute(2, new Subjects(['kkey/1'])).encode();
    const folder = await aFolder('a', { write: (rows) => rows.put(Buffer.concat([prefixOf(2), DISPUTE_ROW]), row) });
    await expect(rescued([folder])).rejects.toThrow('take the rows of a with --allow-disputed-rows');
    await rescued([folder], { allowDisputedRows: true });
    expect(findings).toEqual([expect.stringContaining('the replicas of shard 2 differed')]);
  });

  it('a node that has found corruption loses against an equally recent one', async () => {
    const harmed = await aFolder('a', { last: ({ data }) => data.recordCorruption('outvoted') });
    expect((await rescued([harmed, await aFolder('b')])).nodes).toEqual(['b', 'b', 'b', 'b']);
    expect(findings).toEqual([expect.stringContaining('a had found corruption')]);
  });

  it('the rows of jobs and of a half-installed snapshot are not saved', async () => {
    const write = (transaction: PointTransaction): void =>
      rowsOf(transaction, slotPrefix(prefixOf(1), 1)).putVersion(Buffer.from('half'), 9n, Buffer.from('x'));
    expect((await rescued([await aFolder('a', { write, keys: [...KEYS, jobRowKey('j')] })])).rows).toEqual(ALL);
  });

  it('a replica that waits for a snapshot is no copy', async () => {
    const folder = await aFolder('a', { applied: { 0: 1, 1: 0, 2: 1, 3: 1 } });
    await expect(rescued([folder])).rejects.toThrow('no readable copy of shard 1 (of 4)');
  });

  it('a store without its log is saved with a finding', async () => {
    const folder = await aFolder('a');
    await rm(path.join(folder, WAL_FOLDER), { recursive: true });
    const { rows, shards } = await rescued([folder]);
    expect([rows, shards.some(({ isComplete }) => isComplete)]).toEqual([ALL, false]);
    expect(findings).toEqual([expect.stringMatching(/the log of .* is damaged/)]);
  });

  it('a partly erased replica is not used if its log is lost', async () => {
    const folder = await aFolder('a', {
      write: (transaction) => transaction.remove(new RowKeys(prefixOf(2)).watermarks),
    });
    await rm(path.join(folder, WAL_FOLDER), { recursive: true });
    await expect(rescued([folder])).rejects.toThrow('no readable copy of shard 2');
  });
});

describe('the number of shards', () => {
  it('the keys reveal shards that no folder mentions', async () => {
    const folder = await aFolder('a', { applied: { 0: 1, 1: 1 } });
    await expect(rescued([folder])).rejects.toThrow(/shards 2-3 \(of 4\).*--allow-missing-shards/);
    expect(await rescued([folder], { allowMissingShards: true })).toMatchObject({ missingShards: [2, 3] });
  });

  it('a store without keys needs the number from the operator', async () => {
    const folder = await aFolder('a', { keys: [] });
    await expect(rescued([folder])).rejects.toThrow('name it with --shards');
    expect(await rescued([folder], { shardCount: 4 })).toMatchObject({ rows: [], missingShards: [] });
  });

  it('a number that contradicts the keys is refused', async () => {
    await expect(rescued([await aFolder('a')], { shardCount: 8 })).rejects.toThrow('in these folders is 4');
  });

  it('runs of shards are abbreviated', () => {
    expect([shardsText([3]), shardsText([0, 1, 2, 5, 7, 8])]).toEqual(['shard 3', 'shards 0-2, 5, 7-8']);
  });
});

describe('wrong folders', () => {
  it('the folder of a whole cluster and a consensus folder are refused with the right flags', async () => {
    const flags = `--data-dir ${await aFolder('a')} --data-dir ${await aFolder('b')}`;
    const member = await DataFolder.open({
      folder: path.join(root, 'n1'),
      service: 'consensus',
      nodeId: 'n1',
      format: 1,
    });
    await member.release();
    await expect(rescued([root])).rejects.toThrow(`is no data folder; give the folders of storage nodes: ${flags}`);
    await expect(rescued([member.folder])).rejects.toThrow(`of consensus; give the folders of storage nodes: ${flags}`);
  });

  it('a missing folder, a file and a damaged VERSION are refused', async () => {
    await expect(rescued([path.join(root, 'none')])).rejects.toThrow('none does not exist');
    await mkdir(path.join(root, 'a'));
    await writeFile(path.join(root, 'a/VERSION'), '{');
    await expect(rescued([path.join(root, 'a/VERSION')])).rejects.toThrow('is no data folder');
    await expect(rescued([path.join(root, 'a')])).rejects.toThrow('has a damaged VERSION file');
  });

  it('the same folder under two names is refused', async () => {
    const [folder, link] = [await aFolder('a'), path.join(root, 'link')];
    await symlink(folder, link);
    await expect(rescued([folder, link])).rejects.toThrow('is given twice');
  });

  it('folders of two clusters are refused', async () => {
    const folders = [await aFolder('a'), await aFolder('b', { clusterId: 'c2' })];
    await expect(rescued(folders)).rejects.toThrow(/belongs to cluster c1, but .* to cluster c2/);
  });

  it('a folder of a later release is refused', async () => {
    const folder = await aFolder('a', { last: ({ data }) => data.recordFormat(99) });
    await expect(rescued([folder])).rejects.toThrow('has format 99');
  });

  it('a folder is refused while it is in use, also if its node starts during the save', async () => {
    const folder = await aFolder('a');
    const stopped = await StoppedFolders.open([folder], () => undefined);
    const running = await NodeStorage.open({ folder, nodeId: 'a', reserveBytes: 0, log: silentLog });
    await expect(rescued([folder])).rejects.toThrow('is in use by a running node');
    await expect(stopped.checkStillStopped()).rejects.toThrow('is in use by a running node');
    await Promise.all([running.data.release(), stopped.close()]);
  });

  it('a quarantined folder points to its data, which can be saved', async () => {
    const folder = await aFolder('a', { last: ({ data }) => data.quarantine() });
    const quarantine = path.join(folder, 'harmed-1');
    await expect(rescued([folder])).rejects.toThrow('none of the folders has data');
    expect(findings).toContain(`${quarantine} has quarantined data; to read it too, add it with --data-dir`);
    expect((await rescued([folder, quarantine])).rows).toEqual(ALL);
  });
});
