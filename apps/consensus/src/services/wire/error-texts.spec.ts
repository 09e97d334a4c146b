import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { type CallContext, status, StatusError } from '@synod/rpc';
import { Scheduler, silentLog } from '@synod/runtime';
import { Passwords } from '../../auth/passwords';
import { requestTimeoutUs } from '../../requests/leader-access';
import type { ConsensusNode } from '../../node';
import { ClusterBench } from '../../testing/cluster-bench';
import { authService } from '../auth';
import { clusterService } from '../cluster';
import { kvService } from '../kv/kv';
import { maintenanceService } from '../maintenance';
import { ServedMember } from '../member';

const KV = serviceDefinition('etcdserverpb.KV');
const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const AUTH = serviceDefinition('etcdserverpb.Auth');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');
/** Election timeout of the simulated members, in microseconds. It equals etcd's default. */
const ELECTION_US = 1_000_000;

/** Services of a simulated member `n1`, which leads a cluster of two. */
class Bench {
  readonly cluster = new ClusterBench(['n1', 'n2']);
  readonly member: ServedMember;
  private readonly services: Readonly<Record<string, object>>;

  private constructor() {
    const { host } = this.cluster;
    const members = host.group.status().members.map((each) => ({ ...each, learner: false }));
    const scheduler = new Scheduler({ clock: this.cluster.time, timers: this.cluster.time, log: silentLog });
    const node = { host, cluster: { clusterId: 'c' }, members, ports: { timers: this.cluster.time, scheduler } };
    this.member = new ServedMember(node as unknown as ConsensusNode);
    this.services = {
      'etcdserverpb.KV': kvService(this.member),
      'etcdserverpb.Cluster': clusterService(this.member),
      'etcdserverpb.Auth': authService(this.member, new Passwords(4)),
      'etcdserverpb.Maintenance': maintenanceService(this.member),
    };
  }

  static async led(): Promise<Bench> {
    const bench = new Bench();
    await bench.cluster.lead('n1');
    return bench;
  }

  /**
   * Calls a method with a serialized request.
   * @returns status and text of the answer
   */
  ending<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const [, service = '', name = ''] = method.path.split('/');
    const handlers = this.services[service] as Record<
      string,
      (request: unknown, context: CallContext) => Promise<unknown>
    >;
    const context = { metadata: (key: string) => metadata[key] } as unknown as CallContext;
    const answer = handlers[name]?.(method.requestDeserialize(method.requestSerialize(request)), context);
    return this.cluster.time.until(endingOf(Promise.resolve(answer)));
  }
}

function endingOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'OK',
    (error: unknown) => (error instanceof StatusError ? `${status[error.code]} ${error.details}` : String(error)),
  );
}

const key = Buffer.from('k');
const URLS = 'INVALID_ARGUMENT etcdserver: given member URLs are invalid';
const SORT = 'INVALID_ARGUMENT etcdserver: invalid sort option';

it.each([[[]], [['']], [['n3']], [['http://']], [['http://n3']], [['ftp://n3:2380']], [['http://n3:2380/path']]])(
  'the peer URLs %j are rejected',
  async (peerURLs) => {
    const bench = await Bench.led();
    expect(await bench.ending(CLUSTER.MemberAdd, { peerURLs })).toBe(URLS);
    const ID = bench.member.number.toString();
    expect(await bench.ending(CLUSTER.MemberUpdate, { ID, peerURLs })).toBe(URLS);
  },
);

it('an unknown sort option is rejected, also inside a transaction', async () => {
  const bench = await Bench.led();
  const unknown = 9 as never;
  for (const range of [
    { key, sortTarget: unknown },
    { key, sortOrder: unknown },
  ]) {
    expect(await bench.ending(KV.Range, range)).toBe(SORT);
    expect(await bench.ending(KV.Txn, { success: [{ requestRange: range }] })).toBe(SORT);
  }
});

it('a grant without a permission is rejected', async () => {
  const bench = await Bench.led();
  await bench.ending(AUTH.RoleAdd, { name: 'r' });
  expect(await bench.ending(AUTH.RoleGrantPermission, { name: 'r' })).toBe(
    'INVALID_ARGUMENT etcdserver: permission not given',
  );
});

it('a password above 72 bytes neither adds a user nor replaces a password', async () => {
  const bench = await Bench.led();
  const request = { name: 'ann', password: 'x'.repeat(73) };
  expect(await bench.ending(AUTH.UserAdd, request)).toContain('at most 72 bytes');
  expect(await bench.ending(AUTH.UserAdd, { name: 'ann', options: { noPassword: true } })).toBe('OK');
  expect(await bench.ending(AUTH.UserChangePassword, request)).toContain('at most 72 bytes');
});

it('a leadership transfer that takes too long is reported', async () => {
  const bench = await Bench.led();
  const targetID = bench.member.numberOf({ replicaId: 2 }).toString();
  expect(await bench.ending(MAINTENANCE.MoveLeader, { targetID })).toBe(
    'UNAVAILABLE etcdserver: request timed out, leader transfer took too long',
  );
});

describe('without a leader', () => {
  it('a call fails after 5 s plus two election timeouts', async () => {
    expect(requestTimeoutUs(ELECTION_US)).toBe(7_000_000);
    const bench = await Bench.led();
    await bench.cluster.lead(undefined);
    const begun = bench.cluster.time.monotonicUs();
    expect(await bench.ending(KV.Range, { key })).toBe('UNAVAILABLE etcdserver: request timed out');
    // The call can end a little after its timeout, because it retries at intervals.
    expect(bench.cluster.time.monotonicUs() - begun).toBeGreaterThanOrEqual(7_000_000);
    expect(bench.cluster.time.monotonicUs() - begun).toBeLessThan(7_100_000);
  });

  it('a call that requires a leader fails at once', async () => {
    const bench = await Bench.led();
    await bench.cluster.lead(undefined);
    const begun = bench.cluster.time.monotonicUs();
    const request = { key, serializable: true };
    expect(await bench.ending(KV.Range, request, { hasleader: 'true' })).toBe('UNAVAILABLE etcdserver: no leader');
    expect(bench.cluster.time.monotonicUs()).toBe(begun);
    expect(await bench.ending(KV.Range, request)).toBe('OK');
  });

  it('a stream that requires a leader ends after three checks without one, an election timeout apart', async () => {
    const { cluster, member } = await Bench.led();
    let ended: unknown;
    member.host.leaderWatch.whileLed(new Promise<void>(() => undefined)).catch((error: unknown) => (ended = error));
    // A new leader resets the count of checks without a leader. So a short election does not cause the error `no leader`.
    await cluster.lead(undefined);
    await cluster.time.advance(2.5 * ELECTION_US);
    await cluster.lead('n2');
    await cluster.time.advance(ELECTION_US);
    await cluster.lead(undefined);
    await cluster.time.advance(2 * ELECTION_US);
    expect(ended).toBeUndefined();
    await cluster.time.advance(ELECTION_US);
    expect(String(ended)).toContain('etcdserver: no leader');
  });
});
