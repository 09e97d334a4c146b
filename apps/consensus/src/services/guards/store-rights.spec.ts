import { permissionOf, type Right } from '@synod/access';
import { serviceDefinition } from '@synod/messages';
import { encodeCommand } from '../../state/command-codec';
import { putRequest } from '../../state/requests';
import { AS_ROOT, SecureBench } from '../../testing/secure-bench';

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const LOCK = serviceDefinition('v3lockpb.Lock');
const ELECTION = serviceDefinition('v3electionpb.Election');
const { Resolve } = serviceDefinition('synod.consensus.v1.Access');

const SHOP: Right = { kind: 'store', prefix: Buffer.from('shop/'), use: 'read-write' };
const DENIED = 'permission-denied';

it.each<Right>([SHOP, { kind: 'jobs' }, { kind: 'operate' }])(
  'the right $kind opens no coordination key',
  async (right) => {
    const bench = await SecureBench.ready();
    const { key, rangeEnd } = permissionOf(right);
    const ann = await bench.addUser('ann', permissionOf(right));
    const { ID } = await bench.call(AS_ROOT, LEASE.LeaseGrant, { TTL: 60 });
    await bench.call(AS_ROOT, KV.Put, { key, lease: ID });
    const { logLength, host, time } = bench.cluster;
    const leader = { key, lease: ID };
    const renewal = host.leases.keepAlive(BigInt(ID), {
      identity: 'client',
      token: undefined,
      certified: () => ({ commonName: 'ann' }),
    });
    await expect(time.until(renewal)).rejects.toMatchObject({ code: DENIED });
    const outcomes = {
      range: await bench.outcome(ann, KV.Range, { key, rangeEnd }),
      compare: await bench.outcome(ann, KV.Txn, { compare: [{ key }] }),
      timeToLive: await bench.outcome(ann, LEASE.LeaseTimeToLive, { ID, keys: true }),
      leases: await bench.outcome(ann, LEASE.LeaseLeases, {}),
      lock: await bench.outcome(ann, LOCK.Lock, { name: key, lease: ID }),
      campaign: await bench.outcome(ann, ELECTION.Campaign, { name: key, lease: ID }),
      leader: await bench.outcome(ann, ELECTION.Leader, { name: key }),
      proclaim: await bench.outcome(ann, ELECTION.Proclaim, { leader }),
      resign: await bench.outcome(ann, ELECTION.Resign, { leader }),
      revoke: await bench.outcome(ann, LEASE.LeaseRevoke, { ID }),
      unlock: await bench.outcome(ann, LOCK.Unlock, { key }),
      put: await bench.outcome({ ...ann, at: 'n2' }, KV.Put, { key }),
      nested: await bench.outcome(ann, KV.Txn, { failure: [{ requestTxn: { success: [{ requestPut: { key } }] } }] }),
      deletion: await bench.outcome(ann, KV.DeleteRange, { key, rangeEnd }),
    };
    expect(Object.entries(outcomes).filter(([, outcome]) => outcome !== DENIED)).toEqual([]);
    expect((await bench.watch(ann, [key])).responses).toMatchObject([{ canceled: true }]);
    expect(bench.cluster.logLength).toBe(logLength);
  },
);

it('a permission for coordination keys keeps those below synod:, and is no right to the store', async () => {
  const bench = await SecureBench.ready();
  const range = { key: Buffer.from('synod'), rangeEnd: Buffer.from('synoe') };
  const ann = await bench.addUser('ann', { permType: 'READWRITE', ...range });
  expect(await bench.outcome(ann, KV.Put, { key: permissionOf(SHOP).key })).toBe('done');
  expect(await bench.outcome(ann, KV.Range, range)).toBe('done');
  const storage = { node: { role: 'storage-shard', nodeId: 's1' } };
  expect(await bench.call(storage, Resolve, { certifiedUser: 'ann' })).toMatchObject({ user: 'ann', permissions: [] });
});

it('every member applies a write that a member of 0.4.0 has admitted by a right to the store', async () => {
  const bench = await SecureBench.ready();
  const { key } = permissionOf(SHOP);
  await bench.addUser('ann', permissionOf(SHOP));
  const { host, time } = bench.cluster;
  const author = { kind: 'user', name: 'ann', revision: host.gatekeeper.meta.revision, secure: true } as const;
  await time.until(host.group.propose(encodeCommand(putRequest(key, Buffer.from('old')), author)));
  for (const at of ['n1', 'n2']) expect((await bench.call({ ...AS_ROOT, at }, KV.Range, { key })).count).toBe('1');
});
