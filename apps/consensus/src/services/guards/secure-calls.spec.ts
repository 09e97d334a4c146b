import { createSecretKey } from 'node:crypto';
import { permissionOf } from '@synod/access';
import { serviceDefinition } from '@synod/messages';
import {
  clusterKey,
  createJobToken,
  jobTokenCodec,
  jobTokenKey,
  nodeKey,
  nodesPrefix,
  oracleKey,
  placementKey,
  prefixRange,
  reportKey,
  RESERVED_PREFIX,
  settingsKey,
  storeNodeKey,
  targetKey,
} from '@synod/metadata';
import { systemRandom } from '@synod/runtime';
import { JwtTokens } from '../../auth/jwt-tokens';
import { TimestampGuard } from '../../cluster/timestamp-guard';
import { AS_ROOT, SecureBench, type TestCaller } from '../../testing/secure-bench';

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const AUTH = serviceDefinition('etcdserverpb.Auth');
const { MemberList, MemberRemove } = serviceDefinition('etcdserverpb.Cluster');
const { Status, Defragment } = serviceDefinition('etcdserverpb.Maintenance');
const { Resolve } = serviceDefinition('synod.consensus.v1.Access');

const WORKER = { node: { role: 'mapreduce-worker', nodeId: 'w1' } };
const MASTER = { node: { role: 'mapreduce-master', nodeId: 'm1' } };
const STORAGE = { node: { role: 'storage-shard', nodeId: 's1' } };
const WORKER_KEY = nodeKey('mapreduce-worker', 'w1');
const ALL_KEYS = { permType: 'READWRITE', key: Buffer.from([0]), rangeEnd: Buffer.from([0]) } as const;
const READ_LOGS = permissionOf({ kind: 'store', prefix: Buffer.from('logs/'), use: 'read' });
const JOBS = permissionOf({ kind: 'jobs' });
const DENIED = 'permission-denied';
const key = Buffer.from('k');

async function startJob(bench: SecureBench, user: string): Promise<{ token: string }> {
  const token = createJobToken(systemRandom);
  await bench.call(MASTER, KV.Put, { key: jobTokenKey(token), value: jobTokenCodec.encode({ user, job: 'j1' }) });
  return { token };
}

describe('a secure cluster', () => {
  it('refuses strangers before it has a leader or a user', async () => {
    const bench = new SecureBench();
    expect(await bench.outcome({}, KV.Range, { key, serializable: true })).toBe('unauthenticated');
    expect(await bench.outcome({}, AUTH.UserAdd, { name: 'root' })).toBe('unauthenticated');
  });

  it('creates root without a password, and keeps authentication enabled', async () => {
    const bench = await SecureBench.ready();
    expect(await bench.outcome(AS_ROOT, KV.Put, { key })).toBe('done');
    await expect(bench.call({}, AUTH.Authenticate, { name: 'root' })).rejects.toThrow('authentication failed');
    await expect(bench.call(AS_ROOT, AUTH.AuthDisable, {})).rejects.toThrow('cannot disable authentication');
  });

  it('enables authentication again if a member that was not secure yet has disabled it', async () => {
    const { host, time } = (await SecureBench.ready()).cluster;
    await time.until(host.administer({ kind: 'auth-disable' }, 'service'));
    expect(host.gatekeeper.meta.enabled).toBe(false);
    await time.advance(1_000_000);
    expect(host.gatekeeper.meta.enabled).toBe(true);
  });

  it('gives the same answer to a wrong password, an unknown user and an overlong name', async () => {
    const bench = await SecureBench.ready();
    await bench.addUser('ann');
    for (const name of ['ann', 'bob', 'x'.repeat(100_000)]) {
      await expect(bench.call({}, AUTH.Authenticate, { name })).rejects.toThrow('invalid user ID or password');
    }
  });
});

describe('a node', () => {
  it('writes only its own registration, and its refused writes stay out of the log', async () => {
    const bench = await SecureBench.ready();
    const { ID: lease } = await bench.call(WORKER, LEASE.LeaseGrant, { TTL: 10 });
    expect(await bench.outcome(WORKER, KV.Put, { key: WORKER_KEY, lease })).toBe('done');
    const { logLength } = bench.cluster;
    const registrations = [nodeKey('mapreduce-worker', 'w11'), nodeKey('storage-shard', 'w1')];
    for (const other of [key, ...registrations, clusterKey(), placementKey(0), oracleKey(), jobTokenKey('t')]) {
      const nested = { failure: [{ requestTxn: { success: [{ requestPut: { key: other, lease } }] } }] };
      expect(await bench.outcome(WORKER, KV.Put, { key: other, lease })).toBe(DENIED);
      expect(await bench.outcome(WORKER, KV.Txn, nested)).toBe(DENIED);
    }
    expect(await bench.outcome(WORKER, KV.DeleteRange, prefixRange(WORKER_KEY))).toBe(DENIED);
    expect(await bench.outcome(WORKER, KV.Put, { key: WORKER_KEY, lease, value: Buffer.alloc(20_000) })).toBe(DENIED);
    expect(bench.cluster.logLength).toBe(logLength);
  });

  it('cannot register without a lease', async () => {
    const bench = await SecureBench.ready();
    expect(await bench.outcome(WORKER, KV.Put, { key: WORKER_KEY })).toBe(DENIED);
  });

  it('gets 4 leases per second as a worker, and more as a master', async () => {
    const bench = await SecureBench.ready();
    const grant = (caller: TestCaller) => bench.outcome(caller, LEASE.LeaseGrant, { TTL: 10 });
    for (let i = 0; i < 4; i++) expect([await grant(WORKER), await grant(MASTER)]).toEqual(['done', 'done']);
    expect([await grant(WORKER), await grant(MASTER)]).toEqual(['overloaded', 'done']);
    await bench.cluster.time.advance(1_000_000);
    expect(await grant(WORKER)).toBe('done');
  });

  it('reads routing keys, but no keys of clients and no job tokens', async () => {
    const bench = await SecureBench.ready();
    expect(await bench.outcome(STORAGE, KV.Range, prefixRange(nodesPrefix()))).toBe('done');
    for (const range of [{ key }, { key: jobTokenKey('t') }, prefixRange(RESERVED_PREFIX)]) {
      expect(await bench.outcome(STORAGE, KV.Range, range)).toBe(DENIED);
    }
    expect(await bench.outcome(STORAGE, MemberList, {})).toBe(DENIED);
  });

  it('cannot use the leases of other nodes and of clients', async () => {
    const bench = await SecureBench.ready();
    const ofNode = await bench.call(STORAGE, LEASE.LeaseGrant, { TTL: 10 });
    const ofClient = await bench.call(AS_ROOT, LEASE.LeaseGrant, { TTL: 10 });
    await bench.call(STORAGE, KV.Put, { key: nodeKey('storage-shard', 's1'), lease: ofNode.ID });
    for (const { ID } of [ofNode, ofClient]) {
      expect(await bench.outcome(WORKER, LEASE.LeaseRevoke, { ID })).toBe(DENIED);
      expect(await bench.outcome(WORKER, KV.Put, { key: WORKER_KEY, lease: ID })).toBe(DENIED);
    }
    expect(await bench.outcome(STORAGE, LEASE.LeaseRevoke, ofNode)).toBe('done');
    expect(await bench.outcome(WORKER, LEASE.LeaseGrant, ofNode)).toBe(DENIED);
    await expect(bench.call(WORKER, LEASE.LeaseGrant, { TTL: 3_600 })).rejects.toThrow('too large lease TTL');
  });
});

describe('a user', () => {
  it('cannot pose as a node, even with the role root', async () => {
    const bench = await SecureBench.ready();
    const posing = { ...AS_ROOT, metadata: { 'synod-identity': 'service' } };
    const viaWorker = { ...WORKER, ...(await bench.addUser('ann', ALL_KEYS).then(() => bench.logIn('ann'))) };
    for (const caller of [AS_ROOT, posing, { ...posing, ...viaWorker }]) {
      expect(await bench.outcome(caller, KV.Put, { key: placementKey(0) })).toBe(DENIED);
      expect(await bench.outcome(caller, Resolve, { certifiedUser: 'root' })).toBe(DENIED);
    }
  });

  it('reads exactly the routing keys of the cluster, with or without a permission for all keys', async () => {
    const bench = await SecureBench.ready();
    for (const user of [await bench.addUser('ann'), await bench.addUser('bob', ALL_KEYS)]) {
      expect(await bench.outcome(user, KV.Range, { key: clusterKey() })).toBe('done');
      expect(await bench.outcome(user, KV.Range, { key: jobTokenKey('t') })).toBe(DENIED);
      expect(await bench.outcome(user, Status, {})).toBe(DENIED);
    }
    expect(await bench.outcome({ commonName: 'eve' }, KV.Range, { key: clusterKey() })).toBe('unauthenticated');
  });

  it('with the right to operate reads the status, but administers nothing', async () => {
    const bench = await SecureBench.ready();
    const operator = await bench.addUser('ann', permissionOf({ kind: 'operate' }));
    expect(await bench.outcome(operator, Status, {})).toBe('done');
    expect(await bench.outcome(operator, Defragment, {})).toBe(DENIED);
    expect(await bench.outcome(operator, MemberRemove, { ID: 1 })).toBe(DENIED);
  });

  it('loses the watches of a token with the password, and all watches when removed', async () => {
    const bench = await SecureBench.ready();
    const byCertificate = await bench.watch(await bench.addUser('ann', ALL_KEYS), [key]);
    const byToken = await bench.watch(await bench.logIn('ann'), [key]);
    await bench.call(AS_ROOT, AUTH.UserChangePassword, { name: 'ann', password: 'new' });
    await bench.call(AS_ROOT, KV.Put, { key });
    await bench.call(AS_ROOT, AUTH.UserDelete, { name: 'ann' });
    await bench.call(AS_ROOT, KV.Put, { key });
    expect([byToken.signal.aborted, byCertificate.signal.aborted]).toEqual([true, true]);
    expect(byToken.responses).toMatchObject([{ created: true }, { canceled: true }]);
    expect(byCertificate.responses).toMatchObject([{ created: true }, { events: [{}] }, { canceled: true }]);
  });

  it('who is added again does not get back the certificates from before the removal', async () => {
    const bench = await SecureBench.ready();
    const { time } = bench.cluster;
    const certificateOf = (commonName: string) => ({
      commonName,
      certifiedAtMs: Math.floor(time.wallMs() / 1_000) * 1_000,
    });
    const standingOf = async ({ commonName, certifiedAtMs }: ReturnType<typeof certificateOf>) => [
      await bench.outcome({ commonName, certifiedAtMs }, KV.Put, { key }),
      await bench.outcome({ commonName, certifiedAtMs, at: 'n2' }, KV.Put, { key }),
      (await bench.call(STORAGE, Resolve, { certifiedUser: commonName, certifiedAtMs })).user,
    ];
    const [old, ofRoot, ofBob] = [certificateOf('ann'), certificateOf('root'), certificateOf('bob')];
    await bench.addUser('ann', ALL_KEYS);
    expect(await standingOf(old)).toEqual(['done', 'done', 'ann']);

    time.stepWall(1_500);
    await bench.call(AS_ROOT, AUTH.UserDelete, { name: 'ann' });
    await bench.call(AS_ROOT, AUTH.UserAdd, { name: 'ann', password: 'ann-secret' });
    await bench.call(AS_ROOT, AUTH.UserGrantRole, { user: 'ann', role: 'ann' });
    expect(await standingOf(old)).toEqual(['unauthenticated', 'unauthenticated', '']);
    expect(await standingOf(certificateOf('ann'))).toEqual(['done', 'done', 'ann']);
    expect(await bench.outcome(await bench.logIn('ann'), KV.Put, { key })).toBe('done');

    // A removal that is refused ends no certificate.
    for (const name of ['root', 'bob'])
      expect(await bench.outcome(AS_ROOT, AUTH.UserDelete, { name })).not.toBe('done');
    await bench.addUser('bob', ALL_KEYS);
    expect(await standingOf(ofRoot)).toEqual(['done', 'done', 'root']);
    expect(await standingOf(ofBob)).toEqual(['done', 'done', 'bob']);
  });

  it('is judged by the latest roles at a lagging member', async () => {
    const bench = await SecureBench.ready();
    const [kept, removed] = [await bench.addUser('ann', ALL_KEYS), await bench.addUser('bob')];
    await bench.call(AS_ROOT, AUTH.UserGrantRole, { user: 'bob', role: 'root' });
    bench.cluster.member('n2').group.paused = true;
    const added = await bench.addUser('cat', ALL_KEYS);
    await bench.call(AS_ROOT, AUTH.UserDelete, { name: 'bob' });
    const outcomes = Promise.all([
      ...[kept, added, removed].map((user) => bench.outcome({ ...user, at: 'n2' }, KV.Put, { key })),
      bench.outcome({ ...removed, at: 'n2' }, MemberRemove, { ID: 1 }),
      bench.call({ ...STORAGE, at: 'n2' }, Resolve, { certifiedUser: 'bob' }),
    ]);
    await bench.cluster.time.settle();
    await bench.cluster.resume('n2');
    expect(await outcomes).toMatchObject(['done', 'done', 'unauthenticated', DENIED, { user: '' }]);
  });
});

it('the limits on a transaction count the operations of nested transactions too', async () => {
  const bench = await SecureBench.ready();
  const ann = await bench.addUser('ann');
  const read = (caller: TestCaller, key: Buffer, width: number) => {
    const inner = { success: Array.from({ length: width }, () => ({ requestRange: { key } })) };
    return bench.call(caller, KV.Txn, { success: inner.success.map(() => ({ requestTxn: inner })) });
  };
  for (const [caller, target, widthMax] of [
    [WORKER, clusterKey(), 2],
    [ann, clusterKey(), 2],
    [STORAGE, clusterKey(), 31],
    [AS_ROOT, key, 31],
  ] as const) {
    await read(caller, target, widthMax);
    await expect(read(caller, target, widthMax + 1)).rejects.toThrow('too many operations');
  }
});

describe('a watch stream', () => {
  it('takes no more requests while a refusal is unread', async () => {
    const bench = await SecureBench.ready();
    expect((await bench.watch(WORKER, [key, key, key], false)).requestsTaken).toBe(1);
  });

  it('holds at most 16 watches of routing keys, and only of short keys', async () => {
    const bench = await SecureBench.ready();
    const long = nodeKey('consensus', 'n'.repeat(512));
    const { responses } = await bench.watch(WORKER, [long, ...Array.from({ length: 17 }, clusterKey)]);
    expect(responses.flatMap(({ canceled }, index) => (canceled ? [index] : []))).toEqual([0, 17]);
  });

  it('ends after its job', async () => {
    const bench = await SecureBench.ready();
    const job = await startJob(bench, 'root');
    const { signal } = await bench.watch(job, []);
    await bench.cluster.time.advance(5_000_000);
    expect(signal.aborted).toBe(false);
    await bench.call(MASTER, KV.DeleteRange, { key: jobTokenKey(job.token) });
    await bench.cluster.time.advance(5_000_000);
    expect(signal.aborted).toBe(true);
  });
});

describe('Resolve', () => {
  it('returns the rights behind a token or a certificate, but not to a worker', async () => {
    const bench = await SecureBench.ready();
    await bench.addUser('ann', ALL_KEYS, JOBS, READ_LOGS);
    for (const credential of [await bench.logIn('ann'), { certifiedUser: 'ann' }]) {
      const expected = { user: 'ann', root: false, permissions: [JOBS, READ_LOGS], job: '' };
      expect(await bench.call(STORAGE, Resolve, credential)).toEqual(expected);
      expect(await bench.outcome(WORKER, Resolve, credential)).toBe(DENIED);
    }
    for (const credential of [{}, { token: 'root' }, { token: createJobToken(systemRandom) }]) {
      expect(await bench.call(STORAGE, Resolve, credential)).toMatchObject({ user: '', root: false });
    }
  });

  const secret = createSecretKey(Buffer.alloc(32));
  const signing = { method: 'HS256', signingKey: secret, verifyingKey: secret, ttlMs: 60_000 } as const;
  const signer = (cluster?: string) => new JwtTokens(signing, { wallMs: () => 0 }, cluster);

  it.each([
    ['simple', undefined],
    ['signed', signer('ours')],
  ])('rejects a %s token after a change of the password', async (_, tokens) => {
    const bench = await SecureBench.ready(tokens);
    await bench.addUser('ann');
    const login = await bench.logIn('ann');
    expect(await bench.call(STORAGE, Resolve, login)).toMatchObject({ user: 'ann' });
    await bench.call(AS_ROOT, AUTH.UserChangePassword, { name: 'ann', password: 'new' });
    expect(await bench.call(STORAGE, Resolve, login)).toMatchObject({ user: '' });
  });

  it('rejects the token of another cluster that signs with the same key', async () => {
    const bench = await SecureBench.ready(signer('ours'));
    const userOf = async (cluster?: string): Promise<string> => {
      const token = signer(cluster).issue('root', bench.cluster.host.gatekeeper.meta.revision) ?? '';
      return (await bench.call(STORAGE, Resolve, { token })).user;
    };
    expect([await userOf('ours'), await userOf('theirs'), await userOf()]).toEqual(['root', '', '']);
  });
});

describe('a job', () => {
  it("has its submitter's current rights for the store", async () => {
    const bench = await SecureBench.ready();
    await bench.addUser('ann', JOBS, READ_LOGS);
    const job = await startJob(bench, 'ann');
    expect(await bench.call(STORAGE, Resolve, job)).toMatchObject({ user: 'ann', permissions: [READ_LOGS], job: 'j1' });
    await bench.call(AS_ROOT, AUTH.RoleDelete, { role: 'ann' });
    expect(await bench.call(STORAGE, Resolve, job)).toMatchObject({ user: 'ann', permissions: [] });
    await bench.call(AS_ROOT, AUTH.UserDelete, { name: 'ann' });
    expect(await bench.call(STORAGE, Resolve, job)).toMatchObject({ user: '' });
  });

  it('of root gets only the store and the routing keys, until the job ends', async () => {
    const bench = await SecureBench.ready();
    const job = await startJob(bench, 'root');
    const permissions = [permissionOf({ kind: 'store', prefix: Buffer.alloc(0), use: 'read-write' })];
    expect(await bench.call(STORAGE, Resolve, job)).toMatchObject({ root: false, permissions });
    expect(await bench.outcome(job, KV.Range, { key: clusterKey() })).toBe('done');
    expect(await bench.outcome(job, KV.Range, { key })).toBe(DENIED);
    expect(await bench.outcome(job, LEASE.LeaseGrant, { TTL: 10 })).toBe(DENIED);
    expect(await bench.outcome(job, AUTH.RoleAdd, { name: 'r' })).toBe(DENIED);
    await bench.call(MASTER, KV.DeleteRange, { key: jobTokenKey(job.token) });
    expect(await bench.outcome(job, KV.Range, { key: clusterKey() })).toBe('unauthenticated');
  });
});

it('the timestamp stream refuses strangers and workers, and limits each user', async () => {
  const bench = await SecureBench.ready();
  const ann = await bench.addUser('ann');
  const { time, host } = bench.cluster;
  const guard = new TimestampGuard({ clock: time, timers: time }, host, bench.security);
  const take = (caller: TestCaller, count = 1) => time.until(guard.admit({ peer: 'h:1', ...caller }, count));
  await expect(take({})).rejects.toMatchObject({ kind: 'unauthenticated' });
  await expect(take(WORKER)).rejects.toMatchObject({ kind: DENIED });
  await take(ann, 2 ** 22);
  await expect(take(ann)).rejects.toMatchObject({ kind: 'overloaded' });
  await take(AS_ROOT);
  await take(STORAGE, 2 ** 23);
  await time.advance(1_000_000);
  await take(ann);
});

describe('the placement of shards', () => {
  it('is changed only by operators, whom the audit log names', async () => {
    const { DrainNode } = serviceDefinition('synod.consensus.v1.StoreAdmin');
    const bench = await SecureBench.ready();
    const olga = await bench.addUser('olga', permissionOf({ kind: 'operate' }));
    const drain = (caller: TestCaller) => bench.outcome(caller, DrainNode, { nodeId: 's1' });
    expect([await drain(await bench.addUser('ann', JOBS)), await drain(STORAGE)]).toEqual([DENIED, DENIED]);
    // The operator is admitted, and learns that this cluster has no shards.
    expect(await drain(olga)).toBe('failed-precondition');
    expect(bench.audited.at(-1)).toMatchObject({ action: 'DrainNode', by: 'user olga', storageNode: 's1' });
  });

  it('is reported by storage nodes, which cannot give orders', async () => {
    const bench = await SecureBench.ready();
    expect(await bench.outcome(STORAGE, KV.Put, { key: reportKey(0) })).toBe('done');
    expect(await bench.outcome(WORKER, KV.Put, { key: reportKey(0) })).toBe(DENIED);
    for (const order of [targetKey(0), settingsKey(), storeNodeKey('s1')]) {
      expect(await bench.outcome(STORAGE, KV.Put, { key: order })).toBe(DENIED);
    }
  });
});

it('the logs name the authors of changes and of refused calls, and contain no secrets', async () => {
  const bench = await SecureBench.ready();
  await bench.call(AS_ROOT, AUTH.UserAdd, { name: 'ann', password: 'ann-secret' });
  const ann = await bench.logIn('ann');
  await bench.outcome(AS_ROOT, MemberRemove, { ID: 255 });
  await bench.outcome(ann, AUTH.UserChangePassword, { name: 'root', password: 'new-secret' });
  await bench.outcome({}, AUTH.Authenticate, { name: 'mistyped-secret', password: 'wrong-secret' });
  await bench.outcome({ token: 'foreign-secret' }, KV.Put, { key });
  expect(bench.audited).toMatchObject([
    { action: 'AuthEnable', by: 'consensus node n1', outcome: 'done' },
    { action: 'UserAdd', by: 'user root', user: 'ann', outcome: 'requested' },
    { action: 'UserAdd', by: 'user root', user: 'ann', outcome: 'done', peer: '10.0.0.1:1' },
    { action: 'MemberRemove', by: 'user root', member: 'ff', outcome: 'requested' },
    { action: 'MemberRemove', outcome: 'failed', reason: 'etcdserver: member not found' },
  ]);
  expect(bench.refused).toMatchObject([
    { kind: DENIED, by: 'user ann', method: AUTH.UserChangePassword.path },
    { kind: 'login', peer: '10.0.0.1:1' },
    { kind: 'unauthenticated', by: 'a stranger' },
  ]);
  const logs = JSON.stringify([bench.audited, bench.refused]);
  for (const secret of ['-secret', '$2b$', ann.token]) expect(logs).not.toContain(secret);
});
