import { serviceDefinition } from '@synod/messages';
import { eventually, succeeds } from '@synod/harness';
import { GrpcChannels } from '@synod/rpc';
import { callerOver, leaderAmong } from './caller';
import { TestCluster, type TestMember } from './test-cluster';

// These tests start the members with `--lease-reads`. All other tests leave this option off.
const KV = serviceDefinition('etcdserverpb.KV');

const channels = new GrpcChannels();
const call = callerOver(channels);
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.plan(3);
  for (const member of cluster.members) member.start(['--lease-reads']);
  await cluster.ready();
});

afterAll(async () => {
  for (const member of cluster.members) member.signal('SIGCONT');
  await cluster.destroy();
  channels.close();
});

const bytes = (text: string): Buffer => Buffer.from(text);
const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 20));

const leader = (except?: TestMember): Promise<TestMember> =>
  leaderAmong(
    call,
    cluster.members.filter((each) => each !== except),
  );

async function put(member: TestMember, value: string): Promise<void> {
  const request = { key: bytes('k'), value: bytes(value) };
  await eventually('a put to be acknowledged', () => succeeds(call(member, KV.Put, request)));
}

async function get(member: TestMember): Promise<string | undefined> {
  const { kvs } = await call(member, KV.Range, { key: bytes('k') });
  return kvs[0]?.value.toString();
}

/**
 * Suspends all other members, and reports whether `member` can still serve a read. Resumes the other members before returning.
 * @param afterMs delay between the suspension and the read
 */
async function readsAlone(member: TestMember, afterMs: number): Promise<boolean> {
  const others = cluster.members.filter((each) => each !== member);
  expect(await get(member)).toBe('one');
  for (const other of others) other.signal('SIGSTOP');
  await new Promise((resolve) => setTimeout(resolve, afterMs));
  const read = get(member);
  const answered = await Promise.race([
    read.then(() => true),
    pause()
      .then(pause)
      .then(() => false),
  ]);
  for (const other of others) other.signal('SIGCONT');
  expect(await read).toBe('one');
  return answered;
}

it('a leader answers reads without the others while its lease holds, and not longer', async () => {
  await put(await leader(), 'one');
  // On a busy machine the leader's read lease may expire before the other members are suspended.
  await eventually('a read that needed nobody', async () => readsAlone(await leader(), 0));
  expect(await readsAlone(await leader(), 1_000)).toBe(false);
});

// Bug etcd#20418. The leader's read lease expires while the leader is suspended. After it resumes, the leader must not answer reads from
// its own state.
it('a leader that was suspended with a lease returns no stale reads', async () => {
  const stopped = await leader();
  await put(stopped, 'old');
  expect(await get(stopped)).toBe('old');
  stopped.signal('SIGSTOP');
  const next = await leader(stopped);
  await put(next, 'new');
  const reads = Array.from({ length: 20 }, () => get(stopped));
  await pause();
  stopped.signal('SIGCONT');
  expect(new Set(await Promise.all(reads))).toEqual(new Set(['new']));
});
