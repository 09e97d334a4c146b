import { createHash } from 'node:crypto';
import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { serviceDefinition } from '@synod/messages';
import { eventually, succeeds } from '@synod/harness';
import { GrpcChannels } from '@synod/rpc';
import { callerOver, leaderAmong } from './caller';
import { TestCluster, type TestMember } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const CLUSTER = serviceDefinition('etcdserverpb.Cluster');

const channels = new GrpcChannels();
const call = callerOver(channels);
const bytes = (text: string): Buffer => Buffer.from(text);

afterAll(() => channels.close());

/** Flips some bits of one byte in a file, to simulate corruption. */
function flip(file: string, offset: number): void {
  const content = readFileSync(file);
  content[offset]! ^= 0x55;
  writeFileSync(file, content);
}

/**
 * Corrupts one byte in the middle of the batches of the fullest log segment.
 * @returns the name of the corrupted file
 */
function corruptLog({ folder }: TestMember): string {
  const wal = path.join(folder, 'wal');
  // The last segment ends with zeros.
  const usedBytes = (name: string): number => readFileSync(path.join(wal, name)).findLastIndex((byte) => byte !== 0);
  const [fullest = ''] = readdirSync(wal).sort((a, b) => usedBytes(b) - usedBytes(a));
  flip(path.join(wal, fullest), Math.floor(usedBytes(fullest) / 2));
  return `wal/${fullest}`;
}

function tablesOf({ folder }: TestMember): string[] {
  const tables = path.join(folder, 'tables');
  return readdirSync(tables).flatMap((name) => (name.endsWith('.table') ? path.join(tables, name) : []));
}

/** Flips one bit of a text in each table that holds it. @returns the number of such tables */
function flipText(member: TestMember, text: string): number {
  let count = 0;
  for (const table of tablesOf(member)) {
    try {
      const offset = readFileSync(table).indexOf(text);
      if (offset < 0) continue;
      const descriptor = openSync(table, 'r+');
      writeSync(descriptor, Buffer.of(text.charCodeAt(0) ^ 1), 0, 1, offset);
      closeSync(descriptor);
      count++;
    } catch (error) {
      // A running member may have merged the table meanwhile.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return count;
}

/** Returns a digest of all files in a data folder, except the lock file. */
function digestOf(folder: string): string {
  const hash = createHash('sha256');
  for (const name of readdirSync(folder, { recursive: true }).map(String).sort()) {
    const file = path.join(folder, name);
    if (name !== 'LOCK' && statSync(file).isFile()) hash.update(name).update(readFileSync(file));
  }
  return hash.digest('hex');
}

async function keysAt(member: TestMember): Promise<number> {
  const request = { key: bytes('w/'), rangeEnd: bytes('w0'), countOnly: true };
  return eventually('a count of keys', async () => {
    try {
      return Number((await call(member, KV.Range, request)).count);
    } catch (error) {
      // The leader may apply the change from learner to voter earlier than this member. Until this member has applied the change too, it
      // rejects the call.
      if (String(error).includes('rpc not supported for learner')) return undefined;
      // The member's log can report its recovery before this test's channel has connected to the new process.
      if (member.runs && String(error).includes('ECONNREFUSED')) return undefined;
      throw error;
    }
  });
}

async function idOf(member: TestMember, name: string): Promise<string | undefined> {
  const { members } = await call(member, CLUSTER.MemberList, {});
  return members.find((each) => each.name === name)?.ID;
}

describe('a member with a corrupt disk', () => {
  let cluster: TestCluster;
  /** Number of background writes acknowledged so far. */
  let written = 0;
  /** Pause between background writes, so that the writer does not starve the members of CPU time. */
  const PAUSE_MS = 5;
  let writing = true;
  let writer: Promise<void>;

  beforeAll(async () => {
    cluster = await TestCluster.start(3, ['--state-check-seconds', '1']);
    const put = async (member: TestMember): Promise<boolean> => {
      const request = { key: bytes(`w/${written}`), value: Buffer.alloc(1_000, 'x') };
      return succeeds(call(member, KV.Put, request));
    };
    writer = (async () => {
      for (let turn = 0; writing; turn++) {
        const member = cluster.members[turn % 3]!;
        // Increase the number only after an acknowledged put. A put with an unknown outcome is repeated with the same key.
        if (member.runs && (await put(member))) written++;
        await pause(PAUSE_MS);
      }
    })();
    await eventually('200 puts to be acknowledged', () => written >= 200);
  });

  afterAll(async () => {
    writing = false;
    await writer;
    await cluster.destroy();
  });

  async function followers(): Promise<TestMember[]> {
    const leader = await leaderAmong(call, cluster.members);
    return cluster.members.filter((member) => member !== leader);
  }

  /**
   * Waits until a member has recovered from corruption. Checks that the member votes under a new replica id, has all acknowledged writes,
   * and kept its old files in quarantine.
   */
  async function expectRecovered(member: TestMember, before: string | undefined, quarantine: string): Promise<void> {
    expect(await member.logged('moved the old contents of the data folder to quarantine')).toContain(
      path.join(member.folder, quarantine),
    );
    await member.logged('votes again after the loss of its data folder');
    const acknowledged = written;
    expect(await keysAt(member)).toBeGreaterThanOrEqual(acknowledged);
    expect(await idOf(member, member.id)).not.toBe(before);
    expect(readdirSync(path.join(member.folder, quarantine)).sort()).toEqual(['VERSION', 'founding', 'tables', 'wal']);
  }

  it('recovers from a flipped bit in a value, although it has run since the cluster was created', async () => {
    // The first member of the list waits least before it withdraws.
    const member = cluster.members[0]!;
    const before = await idOf(member, member.id);
    await eventually('the member to find the damage', () => {
      flipText(member, 'x'.repeat(1_000));
      return member.log.includes('the data folder is corrupt');
    });
    const atDamage = written;
    await expectRecovered(member, before, 'harmed-1');
    expect(written).toBeGreaterThan(atDamage);
    const { kvs } = await call(member, KV.Range, { key: bytes('w/'), rangeEnd: bytes('w0'), limit: '1000' });
    expect(new Set(kvs.map(({ value }) => value.toString()))).toEqual(new Set(['x'.repeat(1_000)]));
  });

  it('recovers by itself when a byte of its log has changed, under load', async () => {
    const { member: corrupt } = await nextToCorrupt();
    const before = await idOf(corrupt, corrupt.id);
    await corrupt.kill('SIGTERM');
    const file = corruptLog(corrupt);
    const atStart = written;
    corrupt.start();
    expect(await corrupt.logged('the data folder is corrupt')).toMatch(new RegExp(`${file} is corrupt at offset \\d+`));
    await expectRecovered(corrupt, before, 'harmed-1');
    expect(written).toBeGreaterThan(atStart);
    const metrics = await fetch(`http://127.0.0.1:${corrupt.ports.http}/metrics`);
    expect(await metrics.text()).toMatch(/^synod_harmed_folders\{.*\} 1$/m);
  });

  /**
   * Chooses the next member to corrupt: the follower with the fewest quarantine folders.
   * @returns the member and the name of its next quarantine folder
   */
  async function nextToCorrupt(): Promise<{ readonly member: TestMember; readonly quarantine: string }> {
    const quarantines = ({ folder }: TestMember): number =>
      readdirSync(folder).filter((name) => name.startsWith('harmed-')).length;
    const { members } = await call(await leaderAmong(call, cluster.members), CLUSTER.MemberList, {});
    const order = members.map(({ name }) => name);
    const [member] = (await followers()).sort(
      (a, b) => quarantines(a) - quarantines(b) || order.indexOf(a.id) - order.indexOf(b.id),
    );
    return { member: member!, quarantine: `harmed-${quarantines(member!) + 1}` };
  }

  it('recovers when its store is truncated, unless the repair is disabled', async () => {
    const { member, quarantine } = await nextToCorrupt();
    const before = await idOf(member, member.id);
    await member.kill('SIGKILL');
    for (const table of tablesOf(member)) truncateSync(table, statSync(table).size >> 1);
    const digest = digestOf(member.folder);
    member.start(['--repair-from-peers=false']);
    expect(await member.ended()).toBe(1);
    expect(member.log).toMatch(/error: store: .*\.table/);
    expect(digestOf(member.folder)).toBe(digest);
    member.start();
    await expectRecovered(member, before, quarantine);
  });

  it('keeps all data over a restart of the cluster', async () => {
    writing = false;
    await writer;
    for (const member of cluster.members) await member.kill('SIGKILL');
    for (const member of cluster.members) member.start();
    await cluster.ready();
    for (const member of cluster.members) expect(await keysAt(member)).toBeGreaterThanOrEqual(written);
  });
});

it('a single member with a corrupt log does not start, names the offset, and changes nothing: no other member has its data', async () => {
  const cluster = await TestCluster.start(1);
  const [alone] = cluster.members as [TestMember];
  try {
    for (let key = 0; key < 50; key++) await call(alone, KV.Put, { key: bytes(`w/${key}`), value: bytes('x') });
    await alone.kill('SIGKILL');
    const file = corruptLog(alone);
    const digest = digestOf(alone.folder);
    alone.start();
    expect(await alone.ended()).toBe(1);
    expect(alone.log).toMatch(new RegExp(`error: write-ahead log: ${file} is corrupt at offset \\d+`));
    expect(digestOf(alone.folder)).toBe(digest);
  } finally {
    await cluster.destroy();
  }
});

it('a single member refuses a key in a damaged block, and serves the others', async () => {
  const cluster = await TestCluster.start(1);
  const [alone] = cluster.members as [TestMember];
  try {
    for (const key of ['a', 'b', 'c']) await call(alone, KV.Put, { key: bytes(key), value: Buffer.alloc(20_000, key) });
    await alone.kill('SIGTERM');
    expect(flipText(alone, 'b'.repeat(20_000))).toBeGreaterThan(0);
    alone.start();
    await alone.ready();
    await eventually('an intact key to be read', () => succeeds(call(alone, KV.Range, { key: bytes('a') })));
    const damaged = channels.callUnary(alone.address, KV.Range, { key: bytes('b') }, { deadlineMs: 20_000 });
    await expect(damaged).rejects.toThrow(/store: .*\.table/);
    await call(alone, KV.Put, { key: bytes('d') });
  } finally {
    await cluster.destroy();
  }
});
