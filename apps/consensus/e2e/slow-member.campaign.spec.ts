import { serviceDefinition } from '@synod/messages';
import { eventually, succeeds } from '@synod/harness';
import { GrpcChannels } from '@synod/rpc';
import { callerOver, leaderAmong } from './caller';
import { TestCluster, type TestMember } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');

/** Flags that force frequent log truncation, so that a suspended member needs a snapshot to catch up. */
const FLAGS = ['--snapshot-count', '200', '--log-segment-bytes', '4194304'];
const VALUE = Buffer.alloc(100_000, 'v');
/** Number of keys that the test overwrites. The total size of their values is 20 MB. */
const KEYS = 200;
const IN_FLIGHT = 16;
const MB = 1_000_000;
/** Number of bytes to write while a follower is suspended. It exceeds the test's limit on the leader's memory growth. */
const MISSED_BYTES = 170 * MB;
/**
 * Number of bytes that the test writes during a snapshot transfer. The receiving member buffers these writes until it has installed the
 * snapshot.
 */
const MEANWHILE_BYTES = 20 * MB;
/** Time limit for a member to catch up. It only guards against a hanging test. */
const CATCH_UP_MS_MAX = 400_000;
/**
 * Maximum memory growth per member, in kB. For comparison, the leader normally grows by about 84,000 kB while a follower is suspended,
 * because it keeps log entries and queued messages.
 */
const GROWTH_MAX_KB = 130_000;

const channels = new GrpcChannels();
const call = callerOver(channels);

let cluster: TestCluster;
let leader: TestMember;
let followers: TestMember[];
let puts = 0;

/**
 * Writes the given amount of data through the leader.
 * @returns peak memory use among the `watched` members, in kB
 */
async function write(bytes: number, watched: readonly TestMember[]): Promise<number> {
  const last = puts + Math.ceil(bytes / VALUE.length);
  let peak = 0;
  const writer = async (): Promise<void> => {
    while (puts < last) {
      const key = Buffer.from(`k${puts++ % KEYS}`);
      // On a busy machine a put may time out. Repeat the put, because its outcome is unknown.
      await eventually('a put to be acknowledged', () => succeeds(call(leader, KV.Put, { key, value: VALUE })));
      peak = Math.max(peak, ...watched.map(({ anonymousKilobytes }) => anonymousKilobytes));
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, writer));
  return peak;
}

/**
 * Waits until a member has applied everything that the leader has applied.
 * @returns the largest memory use of the member during the wait, in kB
 */
async function caughtUp(member: TestMember): Promise<number> {
  const { raftAppliedIndex: wanted } = await call(leader, MAINTENANCE.Status, {});
  let peak = 0;
  const isLevel = async (): Promise<boolean> => {
    peak = Math.max(peak, member.anonymousKilobytes);
    // On a busy machine a connection may break.
    const status = await call(member, MAINTENANCE.Status, {}).catch(() => undefined);
    return status !== undefined && BigInt(status.raftAppliedIndex) >= BigInt(wanted);
  };
  await eventually(`${member.id} to catch up`, isLevel, CATCH_UP_MS_MAX);
  return peak;
}

async function holdsTheSame(member: TestMember): Promise<void> {
  const hashes = await Promise.all(
    [leader, member].map(async (each) => (await call(each, MAINTENANCE.HashKV, { revision: String(puts) })).hash),
  );
  expect(hashes[1]).toBe(hashes[0]);
}

beforeAll(async () => {
  cluster = await TestCluster.plan(3);
  for (const member of cluster.members) member.start(FLAGS);
  await cluster.ready();
  leader = await leaderAmong(call, cluster.members);
  followers = cluster.members.filter((member) => member !== leader);
});

afterAll(async () => {
  for (const member of cluster.members) member.signal('SIGCONT');
  await cluster.destroy();
  channels.close();
});

it('a leader needs bounded memory for a suspended follower, which catches up later', async () => {
  const usual = await write(40 * MB, [leader]);
  const [stalled] = followers as [TestMember];
  stalled.signal('SIGSTOP');
  try {
    const peak = await write(MISSED_BYTES, [leader]);
    expect(peak - usual).toBeLessThan(GROWTH_MAX_KB);
  } finally {
    stalled.signal('SIGCONT');
  }
  await caughtUp(stalled);
  await holdsTheSame(stalled);
});

it('a member that receives a snapshot under load needs bounded memory', async () => {
  const [, lagging] = followers as [TestMember, TestMember];
  const usual = await write(20 * MB, [lagging]);
  await lagging.kill('SIGKILL');
  await write(25 * MB, [leader]);
  lagging.start(FLAGS);
  await lagging.logged('"message":"fetching a snapshot"');
  const peak = Math.max(await write(MEANWHILE_BYTES, [lagging]), await caughtUp(lagging));
  await lagging.logged('"message":"installed a snapshot"');
  expect(peak - usual).toBeLessThan(GROWTH_MAX_KB);
  await holdsTheSame(lagging);
});
