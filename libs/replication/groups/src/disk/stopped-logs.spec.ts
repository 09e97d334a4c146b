import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { initialConfiguration } from '@synod/paxos';
import { openDisk } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import type { GroupRecord } from './log-records';
import { NodeLog } from './node-log';
import { StoppedLog, survivingLog } from './stopped-logs';
import { writeConfiguration } from './stored-configurations';

const GROUP = 'g';
const memberOf = (replicaId: number) => ({ replicaId, nodeId: `n${replicaId}`, incarnation: 'disk' });
const MEMBERS = [1, 2, 3].map(memberOf);

let root: string;
let store: MemoryStore;

beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'synod-logs-'));
  store = new MemoryStore();
});
afterEach(() => rm(root, { recursive: true }));

function vote(instance: number, round: number, word: string): GroupRecord {
  return { kind: 'voted', instance, ballot: { round, replica: 1 }, value: [Buffer.from(word)] };
}

async function logOf(owner: ReturnType<typeof memberOf>, ...records: GroupRecord[]): Promise<StoppedLog> {
  const disk = openDisk(await mkdtemp(path.join(root, 'node-')));
  const written = await NodeLog.open({ disk, folder: 'wal', segmentBytes: 1 << 16, onRecord: () => undefined });
  const all: GroupRecord[] = [{ kind: 'bootstrap', members: MEMBERS }, ...records];
  await written.append(all.map((record) => ({ group: GROUP, record })));
  await written.close();
  const log = new StoppedLog(owner);
  await log.read(disk, 'wal');
  return log;
}

function continued(...logs: StoppedLog[]): { words: string; hasQuorum: boolean } {
  const { entries, hasQuorum } = survivingLog(store, GROUP, logs);
  return { words: entries.flatMap(({ commands }) => commands.map(String)).join(' '), hasQuorum };
}

it('the vote with the highest ballot wins, and one log fills the gaps of another', async () => {
  const one = await logOf(memberOf(1), vote(1, 2, 'new'), vote(3, 2, 'third'));
  const two = await logOf(memberOf(2), vote(1, 1, 'old'), vote(2, 2, 'second'));
  expect(continued(one)).toEqual({ words: 'new', hasQuorum: false });
  expect(continued(one, two)).toEqual({ words: 'new second third', hasQuorum: true });
});

it('an erased replica, a replaced disk, a second copy and a truncated log make no quorum', async () => {
  const one = await logOf(memberOf(1));
  const erased = await logOf(memberOf(2), { kind: 'erased', replicaId: 2 });
  const replaced = await logOf({ ...memberOf(2), incarnation: 'other' });
  const truncated = await logOf(memberOf(2), { kind: 'truncated', through: 5 });
  expect(erased.holds(GROUP)).toBe(false);
  for (const other of [erased, replaced, one, truncated]) expect(continued(one, other).hasQuorum).toBe(false);
});

it('a member that never started a new group shows that the group has chosen nothing', async () => {
  const disk = openDisk(await mkdtemp(path.join(root, 'node-')));
  const written = await NodeLog.open({ disk, folder: 'wal', segmentBytes: 1 << 16, onRecord: () => undefined });
  await written.append([{ group: 'other', record: { kind: 'bootstrap', members: MEMBERS } }]);
  await written.close();
  const [founder, unaware] = [await logOf(memberOf(1)), new StoppedLog(memberOf(2))];
  expect(continued(founder, unaware).hasQuorum).toBe(false);
  await unaware.read(disk, 'wal');
  expect(continued(founder, unaware)).toEqual({ words: '', hasQuorum: true });
});

it('a joint configuration needs a majority of the old and of the new voters', async () => {
  const joint = [undefined, undefined, 'removed', 'promoted'] as const;
  const members = joint.map((change, at) => ({
    ...memberOf(at + 1),
    learner: false,
    ...(change && { joint: change }),
  }));
  store.transaction((transaction) => writeConfiguration(transaction, GROUP, { version: 2, highestId: 4, members }));
  const one = await logOf(memberOf(1));
  expect(continued(one, await logOf(memberOf(3))).hasQuorum).toBe(false);
  expect(continued(one, await logOf(memberOf(2))).hasQuorum).toBe(true);
});

it('a learner does not count towards a quorum', async () => {
  const { members } = initialConfiguration(MEMBERS);
  const configuration = { version: 1, highestId: 4, members: [...members, { ...memberOf(4), learner: true }] };
  store.transaction((transaction) => writeConfiguration(transaction, GROUP, configuration));
  const learner = await logOf(memberOf(4), { kind: 'joined', configuration });
  expect(continued(await logOf(memberOf(1)), learner).hasQuorum).toBe(false);
});
