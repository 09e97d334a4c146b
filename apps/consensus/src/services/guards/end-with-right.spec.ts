import { serviceDefinition } from '@synod/messages';
import { prefixRange } from '@synod/metadata';
import { failureOf } from '@synod/rpc';
import { AS_ROOT, SecureBench, type TestCaller } from '../../testing/secure-bench';

const KV = serviceDefinition('etcdserverpb.KV');
const AUTH = serviceDefinition('etcdserverpb.Auth');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const LOCK = serviceDefinition('v3lockpb.Lock');
const ELECTION = serviceDefinition('v3electionpb.Election');
const { Snapshot } = serviceDefinition('etcdserverpb.Maintenance');
const { Watch } = serviceDefinition('etcdserverpb.Watch');
const { Relay } = serviceDefinition('synod.consensus.v1.Tunnel');

const name = Buffer.from('till');
const TILL = prefixRange(name);
const DENIED = 'permission-denied';
const UNKNOWN = 'unauthenticated';

let bench: SecureBench;
let ann: TestCaller;

beforeEach(async () => {
  bench = await SecureBench.ready();
  await bench.addUser('ann', { permType: 'READWRITE', ...TILL });
  ann = await bench.logIn('ann');
});

type Ending = [what: string, kind: string, end: () => Promise<unknown>];

const OF_USER: Ending[] = [
  ['a removed user', UNKNOWN, () => bench.call(AS_ROOT, AUTH.UserDelete, { name: 'ann' })],
  ['a new password', UNKNOWN, () => bench.call(AS_ROOT, AUTH.UserChangePassword, { name: 'ann', password: 'new' })],
];
const OF_READING: Ending[] = [
  ...OF_USER,
  ['a revoked right', DENIED, () => bench.call(AS_ROOT, AUTH.RoleRevokePermission, { role: 'ann', ...TILL })],
  ['a revoked role', DENIED, () => bench.call(AS_ROOT, AUTH.UserRevokeRole, { name: 'ann', role: 'ann' })],
  ['a removed role', DENIED, () => bench.call(AS_ROOT, AUTH.RoleDelete, { role: 'ann' })],
];
const OF_WRITING: Ending[] = [
  ...OF_READING,
  [
    'a right that now only reads',
    DENIED,
    () => bench.call(AS_ROOT, AUTH.RoleGrantPermission, { name: 'ann', perm: { permType: 'READ', ...TILL } }),
  ],
];

const placeCount = async (): Promise<string> => (await bench.call(AS_ROOT, KV.Range, TILL)).count;

/** Expects that streams outlast a change of another user, and end with `end`. */
async function expectEnd(streams: readonly AbortSignal[], kind: string, end: Ending[2]): Promise<void> {
  const states = (): unknown[] =>
    streams.map((each) => (each.aborted ? failureOf(each.reason, { idempotent: true })?.kind : 'open'));
  await bench.addUser('bob');
  expect(states()).toEqual(streams.map(() => 'open'));
  await end();
  expect(states()).toEqual(streams.map(() => kind));
}

it.each(OF_WRITING)('%s ends the waits for a lock and a leadership, and frees their places', async (_, kind, end) => {
  const { key } = await bench.call(AS_ROOT, LOCK.Lock, { name });
  const waits = [bench.outcome(ann, LOCK.Lock, { name }), bench.outcome(ann, ELECTION.Campaign, { name })];
  await bench.addUser('bob');
  expect(await placeCount()).toBe('3');
  await end();
  await bench.cluster.time.settle();
  const left = await placeCount();
  await bench.call(AS_ROOT, LOCK.Unlock, { key });
  expect(left).toBe('1');
  expect(await Promise.all(waits)).toEqual([kind, kind]);
});

it.each(OF_WRITING)('after %s, the lease of a lock cannot be renewed, and the lock passes on', async (_, __, end) => {
  const { host, time } = bench.cluster;
  const { ID: lease } = await bench.call(ann, LEASE.LeaseGrant, { TTL: 10 });
  await bench.call(ann, LOCK.Lock, { name, lease });
  const renew = (): Promise<unknown> =>
    time.until(host.leases.keepAlive(BigInt(lease), { identity: 'client', token: ann.token }));
  await renew();
  await end();
  await time.advance(8_000_000);
  await expect(renew()).rejects.toThrow(/permission denied|invalid auth token/);
  expect(await placeCount()).toBe('1');
  await time.advance(4_000_000);
  expect(await placeCount()).toBe('0');
});

it.each(OF_READING)('%s ends a silent Observe', async (_, kind, end) => {
  await expectEnd([await bench.open(ann, ELECTION.Observe, { name })], kind, end);
});

it.each(OF_READING)('%s cancels a silent watch', async (_, __, end) => {
  const { responses } = await bench.watch(ann, [name]);
  await end();
  expect(responses).toMatchObject([{ created: true }, { canceled: true }]);
});

it.each(OF_USER)('%s ends the silent streams that every user may open', async (_, kind, end) => {
  const streams = [bench.open(ann, LEASE.LeaseKeepAlive, {}), bench.open(ann, Watch, {}), bench.open(ann, Relay, {})];
  await expectEnd(await Promise.all(streams), kind, end);
});

it('the loss of the role root ends the download of a snapshot', async () => {
  await bench.call(AS_ROOT, AUTH.UserGrantRole, { user: 'ann', role: 'root' });
  await expectEnd([await bench.open(ann, Snapshot, {})], DENIED, () =>
    bench.call(AS_ROOT, AUTH.UserRevokeRole, { name: 'ann', role: 'root' }),
  );
});
