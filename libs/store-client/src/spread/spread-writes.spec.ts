import type { ConditionalWrite } from '@synod/messages';
import { callWithin, SynodError, UNLIMITED } from '@synod/runtime';
import { MemoryCluster } from '../testing/memory-cluster';
import type { AttemptOutcome } from '../transactions/committer';
import { SpreadWrites } from './spread-writes';

type Answer = AttemptOutcome | Error | { readonly afterUs: number };

const COMMITTED: AttemptOutcome = {
  outcome: { state: 'committed', attempt: 1, commitTs: 1n },
  conflict: false,
  reason: '',
};
const LOST = new SynodError('outcome-unknown', 'no answer');
const abortedAt = (key: string): AttemptOutcome => ({
  outcome: { state: 'aborted', attempt: 1 },
  conflict: true,
  reason: '',
  key: Buffer.from(key),
});

function writeOf(name: string, versions: Record<string, bigint> = { [name]: 0n }): ConditionalWrite {
  const key = Buffer.from(name);
  const checks = Object.entries(versions).map(([checked, version]) => ({ key: Buffer.from(checked), version }));
  return { kind: 'conditional', key, checks, writes: [{ key, value: key }] };
}

/** Returns a client whose coordinator gives these answers, and then commits everything. The keys that begin with `old` exist. */
function clientOf(...answers: Answer[]) {
  return clientIn(new MemoryCluster(1), answers);
}

async function clientIn(cluster: MemoryCluster, answers: Answer[]) {
  const { time } = cluster;
  const { routing, router, timestamps, holds } = cluster.client();
  await time.until(routing.ready());
  const ports = cluster.ports('client:1');
  const [groups, beginnings]: [string[], bigint[]] = [[], []];
  const answer = async (): Promise<AttemptOutcome> => {
    const next = answers.shift() ?? COMMITTED;
    if (next instanceof Error) throw next;
    return 'afterUs' in next ? new Promise((resolve) => time.after(next.afterUs, () => resolve(COMMITTED))) : next;
  };
  const spread = new SpreadWrites({
    ports,
    router,
    timestamps,
    holds,
    direct: { get: (key) => Promise.resolve({ value: key.includes('old') ? key : undefined, version: 1n }) },
    committer: {
      commit({ priority }, { writes }, _, delivery) {
        groups.push(writes.map(({ key }) => key).join());
        beginnings.push(priority);
        delivery!.inDoubt = true;
        return answer();
      },
      outcome: answer,
    },
  });
  const start = (write: ConditionalWrite | string, call = UNLIMITED): Promise<string> =>
    spread
      .commit(typeof write === 'string' ? writeOf(write) : write, call)
      .catch((error: unknown) => (error as SynodError).kind);
  const commit = (...writes: (ConditionalWrite | string)[]) =>
    time.until(Promise.all(writes.map((each) => start(each))));
  return { spread, routing, cluster, time, clock: ports.clock, groups, beginnings, start, commit };
}

it('concurrent writes share a commit, unless one depends on another', async () => {
  const { commit, groups } = await clientOf();
  const rivals = [
    writeOf('a', {}),
    writeOf('definition', {}),
    writeOf('c', { a: 0n }),
    writeOf('d', { definition: 4n }),
  ];
  const results = await commit(writeOf('a', { definition: 5n }), ...rivals, writeOf('b', { definition: 5n }));
  expect(results).toEqual(['written', ...rivals.map(() => 'refused'), 'written']);
  expect(groups).toEqual(['a,b']);
});

it('a group stays within the keys of a transaction', async () => {
  const { commit, groups } = await clientOf();
  const large = (name: string) =>
    writeOf(name, Object.fromEntries(Array.from({ length: 4_000 }, (_, at) => [name + String(at), 0n])));
  expect(await commit(...['a', 'b', 'c'].map(large))).toEqual(['written', 'written', 'written']);
  expect(groups).toEqual(['a,b', 'c']);
});

it('one abort removes all duplicates and the contended write from a group', async () => {
  const { commit, groups } = await clientOf(abortedAt('hot'));
  expect(await commit('old1', 'a', 'hot', 'old2', 'b')).toEqual([
    'refused',
    'written',
    'refused',
    'refused',
    'written',
  ]);
  expect(groups).toEqual(['old1,a,hot,old2,b', 'a,b']);
});

it('no member gets an error that may belong to another', async () => {
  const { commit } = await clientOf(new SynodError('no-space', 'a disk is full'));
  expect(await commit('a', 'b')).toEqual(['refused', 'refused']);
});

it('after a lost answer, all members learn the outcome, or that it is unknown', async () => {
  const { commit } = await clientOf(LOST, COMMITTED, LOST, new SynodError('unavailable', 'no coordinator'));
  expect(await commit('a', 'b')).toEqual(['written', 'written']);
  expect(await commit('c', 'd')).toEqual(['outcome-unknown', 'outcome-unknown']);
});

it('each member keeps its own deadline, and a stuck group does not hold up the next', async () => {
  const { start, time, clock, groups } = await clientOf({ afterUs: 3_000_000 });
  const ends: string[] = [];
  const follow = (name: string, us: number) =>
    void start(name, callWithin(clock, us)).then((end) => ends.push(`${name} ${end}`));
  follow('hasty', 50_000);
  follow('patient', 5_000_000);
  await time.advance(10_000);
  follow('queued', 10_000);
  follow('later', 5_000_000);
  await time.advance(4_000_000);
  expect(ends).toEqual(['queued unavailable', 'hasty outcome-unknown', 'later written', 'patient written']);
  expect(groups).toEqual(['hasty,patient', 'later']);
});

it('each group has a timestamp of its own, and a new one after a long rest', async () => {
  const { commit, beginnings, cluster, time } = await clientOf();
  for (let count = 0; count < 300; count++) await commit('a');
  expect(new Set(beginnings).size).toBe(300);
  await time.advance(61_000_000);
  const restedTs = cluster.nextTs();
  await commit('a');
  expect(beginnings.at(-1)).toBeGreaterThan(restedTs);
});

it('writes of different shards share a group only while these shards answer', async () => {
  const answers = [COMMITTED, COMMITTED, { afterUs: 3_000_000 }];
  const { commit, start, time, routing, groups } = await clientIn(new MemoryCluster(2), answers);
  const keys = [0, 1].map((shard) =>
    'a b c d e f'.split(' ').find((key) => routing.shardOf(Buffer.from(key)) === shard)!,
  );
  await commit(...keys);
  for (const key of keys) void start(key);
  await time.advance(10_000);
  await commit(...keys);
  expect(groups).toEqual([...keys, keys.join(), ...keys]);
});

it('an unknown outcome names the transaction only to its members', async () => {
  const { spread, time } = await clientOf(LOST, LOST);
  const ends = ['a', 'a'].map((key) =>
    spread.commit(writeOf(key), UNLIMITED).catch((error: unknown) => 'txn' in (error as Error)),
  );
  expect(await time.until(Promise.all(ends))).toEqual([true, false]);
});
