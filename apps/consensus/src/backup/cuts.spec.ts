import { type CoordinationChange, type Cut, quotaLimitKey } from '@synod/metadata';
import { SnapshotViews } from '../snapshot/snapshot-views';
import { MEMBER } from '../state/auth/authority';
import { deleteRangeRequest, putRequest } from '../state/requests';
import { StateBench } from '../testing/state-bench';
import { Cuts } from './cuts';

/** Leader whose oracle counts up from 100. Its journal has room for ten marks. */
function aLeader() {
  const bench = new StateBench();
  const { machine, store } = bench;
  bench.apply({ kind: 'separate' }, MEMBER);
  const oracle = { termTs: 100n, last: 100n };
  const next = () => ++oracle.last;
  const snapshots = new SnapshotViews(store, machine.keySpace, machine.authSpace, { pause: () => Promise.resolve() });
  const timestamps = {
    clock: () => ({ termTs: oracle.termTs, nextTs: oracle.last + 1n }),
    confirmed: () => Promise.resolve({ kind: 'timestamps', first: next(), count: 1 } as const),
    atOneInstant: <T>(read: (ts: bigint) => T) => Promise.resolve(read(next())),
  };
  const cuts = new Cuts({ machine, snapshots, alarms: { isDisputed: false } }, store, timestamps, 10);
  bench.onApplied = (applied) => cuts.journal.applied(applied);
  const now = async (): Promise<Cut> => (await cuts.changes(undefined, 0n)).cut;
  const since = async (after: Cut, untilTs: bigint = next()) => {
    const { cut, lines } = await cuts.changes(after, untilTs);
    const stamped = lines.map((line) => JSON.parse(line) as [string, CoordinationChange]);
    return { cut, stamped, changes: stamped.map(([, change]) => change), kinds: stamped.map(([, { kind }]) => kind) };
  };
  const newTerm = () => void (oracle.termTs = oracle.last += 100n);
  const quota = (bytes?: number) => {
    const [key, value] = [quotaLimitKey('shop'), Buffer.from(JSON.stringify({ format: 1, bytes }))];
    bench.apply(bytes === undefined ? deleteRangeRequest(key, Buffer.alloc(0)) : putRequest(key, value), MEMBER);
  };
  return { bench, cuts, next, now, since, newTerm, quota };
}

it('a change lies after the timestamps issued before it, and not after the next one', async () => {
  const { bench, next, now, since } = aLeader();
  const start = await now();
  const beforeTs = next();
  bench.put('a', '1');
  const afterTs = next();
  bench.put('a', '2');
  const early = await since(start, beforeTs);
  expect([early.changes, early.cut.position]).toEqual([[], start.position]);
  expect((await since(early.cut, afterTs)).stamped).toEqual([
    [String(afterTs), { kind: 'key', key: btoa('a'), value: btoa('1'), lease: '0', isNew: true }],
    [String(afterTs), { kind: 'revision', revision: '2' }],
  ]);
});

it('the changes have the time to live of a lease that has ended since', async () => {
  const { bench, now, since } = aLeader();
  const start = await now();
  bench.apply({ kind: 'lease-grant', id: 7n, ttlSeconds: 30n });
  bench.put('lock', '', { lease: 7n });
  bench.apply({ kind: 'lease-revoke', id: 7n });
  expect((await since(start)).changes).toMatchObject([{ lease: '7', ttlSeconds: '30' }, {}, { kind: 'removed' }, {}]);
});

it('the removal of a role also changes its users, and no others', async () => {
  const { bench, now, since } = aLeader();
  for (const user of ['ann', 'bob']) bench.apply({ kind: 'user-add', user, passwordHash: 'hash' });
  bench.apply({ kind: 'role-add', role: 'shop' });
  bench.apply({ kind: 'user-grant-role', user: 'ann', role: 'shop' });
  const start = await now();
  bench.apply({ kind: 'role-delete', role: 'shop' });
  expect((await since(start)).changes).toEqual([
    { kind: 'authentication', enabled: false },
    { kind: 'removed', of: 'role', name: 'shop' },
    { kind: 'user', name: 'ann', passwordHash: 'hash', roles: [] },
  ]);
});

it('a new term continues a cut after which nothing had changed', async () => {
  const { bench, now, since, newTerm } = aLeader();
  const start = await now();
  newTerm();
  bench.put('a', '1');
  expect((await since(start)).kinds).toEqual(['key', 'revision']);
});

type Leader = ReturnType<typeof aLeader>;
it.each([
  ['a key', ({ bench }: Leader) => bench.put('a', '1')],
  ['a user', ({ bench }: Leader) => bench.apply({ kind: 'user-add', user: 'ann', passwordHash: undefined })],
  ['a quota that came and went', ({ quota }: Leader) => [1_000, undefined].map((bytes) => quota(bytes))],
])('%s of an earlier term is a leap to the present', async (_, change) => {
  const leader = aLeader();
  const start = await leader.now();
  change(leader);
  const untilTs = leader.next();
  leader.newTerm();
  const { cut, stamped } = await leader.since(start, untilTs);
  expect(cut.ts).toBeGreaterThan(untilTs);
  expect(stamped[0]).toEqual([String(cut.ts), { kind: 'leap', afterTs: String(start.ts) }]);
});

it('changes whose marks were dropped are a leap', async () => {
  const { bench, next, now, since } = aLeader();
  const start = await now();
  for (let count = 0; count < 11; count++) bench.put('a', String(next()));
  expect((await since(start)).kinds).toEqual(['leap', 'authentication', ...Array<string>(11).fill('key'), 'revision']);
});

it('a compacted history is refused, unless it still has every wanted change', async () => {
  const { bench, now, since } = aLeader();
  const start = await now();
  bench.put('a', '1');
  const later = await now();
  bench.remove('a');
  bench.apply({ kind: 'compact', revision: 3n });
  bench.apply({ kind: 'compact-step', events: 100 });
  await expect(since(start)).rejects.toMatchObject({ kind: 'expired' });
  expect((await since(later)).kinds).toEqual(['removed', 'revision']);
});

it('a large answer ends early, and the next one continues it', async () => {
  const { bench, next, now, since } = aLeader();
  const start = await now();
  for (let count = 0; count < 9; count++) bench.put(`key-${next()}`, 'x'.repeat(1 << 20));
  const first = await since(start);
  const second = await since(first.cut);
  expect([first, second].map(({ kinds }) => kinds.filter((kind) => kind === 'key').length)).toEqual([6, 3]);
  expect(first.cut.position.revision).toBe('7');
});

it('a cut has the quotas of its timestamp', async () => {
  const { cuts, quota } = aLeader();
  quota(2_000);
  const { snapshot, others } = await cuts.take();
  snapshot.release();
  expect(others).toEqual([{ kind: 'quota', namespace: 'shop', bytes: 2_000 }]);
});
