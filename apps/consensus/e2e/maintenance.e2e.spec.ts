import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { serviceDefinition } from '@synod/messages';
import { eventually, freePorts, whereInstalled } from '@synod/harness';
import { GrpcChannels } from '@synod/rpc';
import { TableStore } from '@synod/table-engine';
import { tablesIn } from '../src/tables-folder';
import { spaceOf } from '@synod/runtime';
import { restoreSnapshot } from '../src/snapshot/snapshot-restore';
import { snapshotStatus } from '../src/snapshot/snapshot-status';
import { callerOver, DEADLINE_MS, outcomeOf } from './caller';
import { Etcdctl } from './etcdctl';
import { TestCluster, TestMember } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const WATCH = serviceDefinition('etcdserverpb.Watch');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');
const LOCK = serviceDefinition('v3lockpb.Lock');

const MIB = 1 << 20;
const QUOTA = 8 * MIB;
const NO_SPACE = 'etcdserver: mvcc: database space exceeded';

// With the default ping timeout, a slow member would fail a call long before the call's deadline.
const channels = new GrpcChannels({ keepaliveTimeoutMs: DEADLINE_MS });
let cluster: TestCluster;
const flags = [
  '--state-check-seconds',
  '1',
  '--quota-backend-bytes',
  String(QUOTA),
  '--disk-reserve-bytes',
  '0',
  '--auto-compaction-retention',
  '0',
];

beforeAll(async () => {
  cluster = await TestCluster.plan(3);
  for (const member of cluster.members) member.start(flags);
  await cluster.ready();
});

afterAll(async () => {
  await cluster.destroy();
  channels.close();
});

const call = callerOver(channels);

const bytes = (text: string): Buffer => Buffer.from(text);
const ALL = { key: bytes('k'), rangeEnd: bytes('l') };

/**
 * Opens a watch at `startRevision`.
 * @returns the first response after the creation acknowledgement
 */
function firstOfWatch(member: TestMember | undefined, startRevision: string): Promise<unknown> {
  return new Promise((resolve, reject) => {
    let received = 0;
    const stream = channels.openStream(member?.address ?? '', WATCH.Watch, {
      receive: (response) => {
        if (++received === 1) return;
        stream.close();
        resolve(response);
      },
      closed: reject,
    });
    stream.send({ createRequest: { ...ALL, startRevision } });
    // Ask for the progress of the watch. If the watch has no events, the answer to this request is the first message.
    stream.send({ progressRequest: {} });
  });
}

async function saved(member: TestMember | undefined): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let left: number | undefined;
  for await (const { blob, remainingBytes } of channels.callServerStream(
    member?.address ?? '',
    MAINTENANCE.Snapshot,
    {},
    {},
  )) {
    if (left !== undefined) expect(Number(remainingBytes)).toBe(left - blob.length);
    left = Number(remainingBytes);
    pieces.push(blob);
  }
  expect(left).toBe(0);
  return Buffer.concat(pieces);
}

/** Adds a new member to a running cluster and waits until the member is ready. */
async function added({ folder, members }: TestCluster): Promise<TestMember> {
  const [client = 0, peer = 0, http = 0] = await freePorts(3);
  await call(members[0], CLUSTER.MemberAdd, { peerURLs: [`http://127.0.0.1:${peer}`] });
  const places = [...members.map(({ id, ports }) => ({ id, peer: ports.peer })), { id: 'late', peer }];
  const initialCluster = places.map((place) => `${place.id}=127.0.0.1:${place.peer}`).join();
  const late = new TestMember('late', { client, peer, http }, path.join(folder, 'late'), initialCluster);
  late.start(['--initial-cluster-state', 'existing']);
  await late.ready();
  return late;
}

it('the hash of the history is the same on every member', async () => {
  for (let index = 0; index < 30; index++) {
    await call(cluster.members[index % 3], KV.Put, { key: bytes(`k${index % 10}`), value: bytes(String(index)) });
  }
  const { header } = await call(cluster.members[0], KV.Range, ALL);
  const revision = header?.revision ?? '0';
  await Promise.all(cluster.members.map((member) => call(member, KV.Range, ALL)));
  const hashes = await Promise.all(cluster.members.map((member) => call(member, MAINTENANCE.HashKV, { revision })));
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1);
  expect(hashes[0]).toMatchObject({ hashRevision: revision, compactRevision: '-1' });
  const future = call(cluster.members[1], MAINTENANCE.HashKV, { revision: '9999' });
  expect(await outcomeOf(future)).toBe('etcdserver: mvcc: required revision is a future revision');
});

it('defragmentation does nothing, and a downgrade is never possible', async () => {
  await call(cluster.members[0], MAINTENANCE.Defragment, {});
  const downgrade = (action: 'VALIDATE' | 'ENABLE' | 'CANCEL', version: string): Promise<unknown> =>
    outcomeOf(call(cluster.members[0], MAINTENANCE.Downgrade, { action, version }));
  expect(await downgrade('VALIDATE', '3.5.0')).toBe('etcdserver: invalid downgrade target version');
  expect(await downgrade('ENABLE', 'three')).toBe('etcdserver: wrong downgrade target version format');
  expect(await downgrade('CANCEL', '')).toBe('etcdserver: no inflight downgrade job');
});

it('fencing revisions grow, and an expired lease gets no lock', async () => {
  const [a, b] = cluster.members;
  const name = bytes('fenced');
  const fencing: bigint[] = [];
  for (let holder = 0; holder < 3; holder++) {
    const held = await call(holder % 2 === 0 ? a : b, LOCK.Lock, { name });
    fencing.push(BigInt(held.header?.revision ?? 0));
    const key = await call(a, KV.Range, { key: held.key });
    expect(fencing.at(-1)).toBeGreaterThanOrEqual(BigInt(key.kvs[0]?.createRevision ?? 0));
    if (holder < 2) await call(a, LOCK.Unlock, { key: held.key });
  }
  expect(fencing).toEqual([...fencing].sort((x, y) => Number(x - y)));
  expect(new Set(fencing).size).toBe(3);
  // The last client of the loop still holds the lock. So this request waits until its own lease of 2 s expires. On a busy machine, the
  // lease may expire before the request arrives. In that case, repeat the request.
  await eventually('the waiter to lose its lease', async () => {
    const { ID } = await call(a, LEASE.LeaseGrant, { TTL: 2 });
    const answer = await outcomeOf(call(b, LOCK.Lock, { name, lease: ID }));
    if (answer === 'etcdserver: requested lease not found') return false;
    expect(answer).toBe('mutex: session is expired');
    return true;
  });
});

describe('a snapshot saved under load', () => {
  let file: string;
  let content: Buffer;
  let moment: string;

  beforeAll(async () => {
    const [first, second, third] = cluster.members;
    await call(first, LEASE.LeaseGrant, { ID: '77', TTL: 3_600 });
    await call(first, KV.Put, { key: bytes('k-leased'), value: bytes('1'), lease: '77' });
    let loading = true;
    const load = (async () => {
      for (let index = 0; loading; index++) {
        await call(second, KV.Put, { key: bytes(`k-load-${index % 50}`), value: Buffer.alloc(500, index) });
      }
    })();
    // Wait for the member that will save the snapshot, because it may be behind the others.
    await eventually('61 keys', async () => (await call(third, KV.Range, { ...ALL, countOnly: true })).count === '61');
    content = await saved(third);
    loading = false;
    await load;
    file = path.join(cluster.folder, 'saved');
    writeFileSync(file, content);
    moment = (await snapshotStatus(file)).revision;
  });

  it('has a valid length and digest', () => {
    expect(content.length % 512).toBe(32);
    expect(content.subarray(-32)).toEqual(createHash('sha256').update(content.subarray(0, -32)).digest());
  });

  it('restores a cluster with every key, version and lease', async () => {
    const restored = await TestCluster.plan(3);
    try {
      rmSync(restored.folder, { recursive: true });
      const members = restored.members.map(({ id }) => id);
      const job = { file, members, folder: restored.folder, bumpRevision: 1_000n, markCompacted: false };
      await restoreSnapshot(job);
      for (const member of restored.members) member.start();
      await restored.ready();
      const at = { ...ALL, revision: moment };
      const [before, after] = [cluster, restored].map(({ members: [first] }) => first);
      const original = await call(before, KV.Range, at);
      expect(Number(original.count)).toBeGreaterThan(60);
      for (const member of restored.members) {
        expect((await call(member, KV.Range, at)).kvs).toEqual(original.kvs);
        const early = { ...at, revision: String(BigInt(moment) - 20n) };
        expect((await call(member, KV.Range, early)).kvs).toEqual((await call(before, KV.Range, early)).kvs);
      }
      expect(await call(after, LEASE.LeaseTimeToLive, { ID: '77', keys: true })).toMatchObject({
        grantedTTL: '3600',
        keys: [bytes('k-leased')],
      });
      const { header } = await call(after, KV.Put, { key: bytes('k-new') });
      expect(BigInt(header?.revision ?? 0)).toBeGreaterThan(BigInt(moment) + 1_000n);
      const { header: old } = await call(before, MAINTENANCE.Status, {});
      expect(header?.clusterId).not.toBe(old?.clusterId);
      await expect(restoreSnapshot(job)).rejects.toThrow(`${restored.folder} already exists`);
      // The restored state is in no log entry, so a member that joins later must receive it as a snapshot.
      const late = await added(restored);
      try {
        expect((await call(late, KV.Range, at)).kvs).toEqual(original.kvs);
      } finally {
        await late.kill('SIGKILL');
      }
    } finally {
      await restored.destroy();
    }
  });

  it('restores a cluster without history on request, and rejects watches of earlier revisions', async () => {
    const restored = await TestCluster.plan(1);
    try {
      rmSync(restored.folder, { recursive: true });
      const options = { members: ['n1'], folder: restored.folder, bumpRevision: 1_000n, markCompacted: true };
      await restoreSnapshot({ file, ...options });
      const [member] = restored.members;
      member?.start();
      await restored.ready();
      const compactRevision = BigInt(moment) + 1_000n;
      // Start one watch at a revision inside the snapshot, and one at a later revision of the old cluster. Both must fail, because the
      // restored cluster counts both revisions as compacted.
      for (const startRevision of [BigInt(moment) - 5n, BigInt(moment) + 500n]) {
        expect(await firstOfWatch(member, String(startRevision))).toMatchObject({
          canceled: true,
          compactRevision: String(compactRevision),
        });
      }
      const past = call(member, KV.Range, { ...ALL, revision: moment });
      expect(await outcomeOf(past)).toBe('etcdserver: mvcc: required revision has been compacted');
      const now = await call(cluster.members[0], KV.Range, { ...ALL, revision: moment });
      expect((await call(member, KV.Range, ALL)).kvs).toEqual(now.kvs);
      expect(await firstOfWatch(member, '0')).toMatchObject({ canceled: false, compactRevision: '0' });
    } finally {
      await restored.destroy();
    }
  });

  it('is rejected if it is corrupt, and no files remain', async () => {
    const broken = path.join(cluster.folder, 'broken');
    const folder = path.join(cluster.folder, 'never');
    const complaint = async (change: (bytes: Buffer) => Buffer): Promise<string> => {
      writeFileSync(broken, change(Buffer.from(content)));
      const job = { file: broken, folder, members: ['n1'], bumpRevision: 0n, markCompacted: false };
      const answer = await restoreSnapshot(job).then(
        () => 'restored',
        (error: Error) => error.message,
      );
      return answer.replace(broken, 'FILE');
    };
    const flip = (at: number) => (whole: Buffer) => {
      whole.writeUInt8(whole.readUInt8(at) ^ 1, at);
      return whole;
    };
    const damaged = 'FILE is corrupt: its SHA-256 digest is wrong; use another copy of the file';
    for (const at of [9_000, content.length - 1]) expect(await complaint(flip(at))).toBe(damaged);
    expect(await complaint((whole) => whole.subarray(0, 9_000))).toMatch(
      /^FILE is corrupt at offset 9000: the file ends here, \d+ bytes are missing$/,
    );
    expect(await complaint(() => Buffer.from('{}'))).toBe(
      'FILE is no bbolt database, or its first two pages are damaged',
    );
    expect(readdirSync(cluster.folder).filter((name) => name.startsWith('never'))).toEqual([]);
  });

  whereInstalled('etcdctl', 'etcdctl snapshot save', () => {
    it('writes a valid file', async () => {
      const target = path.join(cluster.folder, 'by-etcdctl');
      const etcdctl = new Etcdctl(() => cluster.endpoints.slice(0, 1));
      expect(await etcdctl.output('snapshot', 'save', target)).toContain(`Snapshot saved at ${target}`);
      expect((await snapshotStatus(target)).revision).not.toBe('0');
      expect(readFileSync(target).length % 512).toBe(32);
    });
  });
});

it('a cluster at its quota rejects puts, accepts deletions, and recovers by itself', async () => {
  const [first, second] = cluster.members;
  const big = Buffer.alloc(MIB, 1);
  const put = (member: TestMember | undefined, index: number): Promise<unknown> =>
    outcomeOf(call(member, KV.Put, { key: bytes(`big-${index}`), value: big }));
  // The twelve keys together exceed the quota. The members measure their size periodically, so the first rejection comes a little later.
  let [puts, rejected] = [0, 0];
  await eventually('three puts to be rejected', async () => {
    if ((await put(first, puts++ % 12)) === NO_SPACE) rejected++;
    return rejected === 3;
  });
  const status = await call(second, MAINTENANCE.Status, {});
  expect(status.dbSizeQuota).toBe(String(QUOTA));
  const inUse = async (member: TestMember | undefined): Promise<number> =>
    Number((await call(member, MAINTENANCE.Status, {})).dbSizeInUse);
  // Another member may have raised the alarm before this member has measured its own store.
  await eventually('the second member to report its size', async () => (await inUse(second)) > QUOTA / 2);
  await call(first, KV.Range, ALL);
  const removed = await call(first, KV.DeleteRange, { key: bytes('big-'), rangeEnd: bytes('big.') });
  await call(first, KV.Compact, { revision: removed.header?.revision ?? '0', physical: true });
  // Each member compacts and measures its store by itself. Until then, the member may still raise the alarm or reject a put.
  for (const member of cluster.members) {
    await call(member, KV.Range, ALL);
    await eventually('the space to be given back', async () => (await inUse(member)) < QUOTA / 2);
  }
  await eventually('a put to be accepted', async () => (await put(second, 0)) === 'done');
  const alarmsOf = async (): Promise<number> =>
    (await call(second, MAINTENANCE.Alarm, { action: 'GET' })).alarms.length;
  await eventually('the alarm to end', async () => (await alarmsOf()) === 0);
});

it('a member with a wrong value under right checksums stops, and the others go on', async () => {
  // Corrupt the first member in the list. Corrupt members recover in the order of the list, so the first one does not wait.
  const [wrong, , sound] = cluster.members;
  // A slow member may have raised the alarm of the previous test late, for a moment.
  const rotten = { key: bytes('k-rotten'), value: bytes('sound') };
  await eventually('a put', async () => (await outcomeOf(call(sound, KV.Put, rotten))) === 'done');
  await call(wrong, KV.Range, ALL);
  await wrong?.kill('SIGTERM');
  const store = await TableStore.open(tablesIn(wrong?.folder ?? ''));
  store.transaction((transaction) => {
    for (const { key, value } of transaction.range({ start: bytes('\x01v'), end: bytes('\x01w') })) {
      const at = value.indexOf('sound');
      if (at >= 0) transaction.put(key, Buffer.concat([value.subarray(0, at), bytes('s0und')]));
    }
  });
  await store.close();

  // With the initial check, the member ends before it opens the port for clients.
  wrong?.start([...flags, '--experimental-initial-corrupt-check']);
  await expect(wrong?.logged('"message":"listening"')).rejects.toThrow();
  expect(await wrong?.ended()).toBe(1);
  expect(wrong?.log).toContain('the keys of this member differ from those of n2, n3 at revision');

  // Without the initial check, the member starts, and the leader finds the difference later.
  wrong?.start([...flags, '--repair-from-peers=false']);
  expect(await wrong?.ended()).toBe(1);
  expect(wrong?.log).toContain('holds another state than a majority');
  const alarms = async () => (await call(sound, MAINTENANCE.Alarm, { action: 'GET' })).alarms;
  expect(await alarms()).toEqual([]);
  expect(await outcomeOf(call(sound, KV.Put, { key: bytes('k') }))).toBe('done');

  // By default, a corrupt member moves its data to quarantine and rejoins with an empty folder.
  wrong?.start(flags);
  await wrong?.logged('moved the old contents of the data folder to quarantine');
  await wrong?.logged('votes again after the loss of its data folder');
  await eventually('no alarm', async () => (await alarms()).length === 0);
  await eventually('a put', async () => (await outcomeOf(call(wrong, KV.Put, { key: bytes('k') }))) === 'done');
  const { header: now } = await call(wrong, KV.Range, ALL);
  const hashOf = async (member: TestMember | undefined) => {
    await call(member, KV.Range, ALL); // After this read, the member has the revision.
    return (await call(member, MAINTENANCE.HashKV, { revision: now?.revision ?? '' })).hash;
  };
  expect(await hashOf(wrong)).toBe(await hashOf(sound));
});

/** Fills a disk: creates a file of `size` bytes in the folder. */
function fill(folder: string, size: number): void {
  spawnSync('fallocate', ['-l', String(size), path.join(folder, 'filler')], { timeout: 30_000 });
}

function roomIn(folder: string): number {
  return spaceOf(statfsSync(folder)).freeBytes;
}

/** Free bytes that the test leaves on the disk for other programs. */
const MARGIN = 2 * 1024 * MIB;

/** Reports whether the test can fill this disk. The disk needs 4 GiB of free space and must support `fallocate`. */
function diskCanBeFilled(): boolean {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-filled-'));
  try {
    const before = roomIn(folder);
    if (before < 2 * MARGIN) return false;
    fill(folder, 512 * MIB);
    return before - roomIn(folder) >= 256 * MIB;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const DISK_FILLS = diskCanBeFilled();
if (!DISK_FILLS) {
  process.stdout.write('not run: a disk that runs full (needs 4 GiB, and a disk on which fallocate takes room)\n');
}

(DISK_FILLS ? it : it.skip)('keeps the reserve of a disk that runs full, and goes on when there is room', async () => {
  const alone = await TestCluster.plan(1);
  try {
    const [member] = alone.members;
    member?.start(['--disk-reserve-bytes', String(roomIn(alone.folder) - MARGIN)]);
    await alone.ready();
    const put = (): Promise<unknown> => outcomeOf(call(member, KV.Put, { key: bytes('k') }));
    expect(await put()).toBe('done');
    fill(alone.folder, MARGIN + 512 * MIB);
    await eventually('the disk to be found full', async () => (await put()) === NO_SPACE);
    await eventually(
      'an error in the status',
      async () => (await call(member, MAINTENANCE.Status, {})).errors.length > 0,
    );
    const { deleted, header } = await call(member, KV.DeleteRange, { key: bytes('k') });
    expect(deleted).toBe('1');
    const revision = header?.revision ?? '0';
    await call(member, KV.Compact, { revision, physical: true });
    const earlier = call(member, KV.Range, { key: bytes('k'), revision: String(BigInt(revision) - 1n) });
    expect(await outcomeOf(earlier)).toBe('etcdserver: mvcc: required revision has been compacted');
    expect(await put()).toBe(NO_SPACE);
    rmSync(path.join(alone.folder, 'filler'));
    await eventually('a put to be accepted', async () => (await put()) === 'done');
    const alarmsLeft = async (): Promise<number> =>
      (await call(member, MAINTENANCE.Alarm, { action: 'GET' })).alarms.length;
    await eventually('the alarm to end', async () => (await alarmsLeft()) === 0);
  } finally {
    await alone.destroy();
  }
});
