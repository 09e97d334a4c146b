import { nodeKey, nodesPrefix, prefixRange } from '@synod/metadata';
import { oracleProtocol } from '@synod/messages';
import { type Disk, RequestStream, type SynodError } from '@synod/runtime';
import type { LeaseOptions, NodeId } from '@synod/groups';
import { calmBut, type NodePorts, type SimNode, World } from '@synod/simulation';
import { ConsensusNode } from './node';
import { EtcdError } from './state/errors';
import { spanOf } from './state/span';
import { get, put, under } from './testing/state-bench';

const NAMES = ['n1', 'n2', 'n3'];

/** Returns a view of `disk` rooted at `folder`. Tests simulate disk loss by switching to an empty folder. */
function folderOf(disk: Disk, folder: string): Disk {
  const inside = (name: string): string => (name === '' ? folder : `${folder}/${name}`);
  return {
    open: async (name, options) => {
      await disk.makeFolder(folder);
      return disk.open(inside(name), options);
    },
    list: (name) => disk.list(inside(name)),
    makeFolder: (name) => disk.makeFolder(inside(name)),
    remove: (name) => disk.remove(inside(name)),
    rename: (from, to) => disk.rename(inside(from), inside(to)),
    syncDirectory: async (name) => {
      await disk.syncDirectory(inside(name));
      if (name === '') await disk.syncDirectory('');
    },
  };
}

interface TestNode {
  /** Consensus node on this machine; absent until the node has bootstrapped or joined the cluster. */
  node?: ConsensusNode;
  failure?: string;
  readonly ports: NodePorts;
}

/** Cluster of simulated machines. */
class Cluster {
  readonly world: World;
  readonly nodes: SimNode<TestNode>[];
  /** Members removed by the test. Only these are allowed to report a failure. */
  readonly removed = new Set<string>();
  readonly tokens = new Map<string, string>();
  readonly incarnations: Map<string, string>;
  initialMembers: readonly string[];
  leases: LeaseOptions | undefined;
  /** Names of machines whose nodes join the running cluster. */
  readonly joining = new Set<string>();

  constructor(
    seed: number,
    codec = false,
    private readonly names: readonly string[] = NAMES,
  ) {
    this.initialMembers = names;
    this.incarnations = new Map(names.map((name) => [name, `${name}-disk`]));
    this.world = new World({ seed, shape: calmBut({ codec }) });
    this.nodes = names.map((name) => this.world.addNode<TestNode>(name, (ports) => this.makeHost(name, ports)));
  }

  /** Adds a machine that will join the existing cluster. */
  addMachine(name: string): void {
    this.incarnations.set(name, `${name}-disk`);
    this.joining.add(name);
    this.world.addNode<TestNode>(name, (ports) => this.makeHost(name, ports));
  }

  private makeHost(name: string, ports: NodePorts): TestNode {
    const made: TestNode = { ports };
    const incarnation = this.incarnations.get(name) ?? '';
    ConsensusNode.start({
      nodeId: name,
      incarnation,
      joined: false,
      joins: this.joining.has(name),
      token: this.tokens.get(name) ?? 'ours',
      initialMembers: [...this.initialMembers, ...(this.joining.has(name) ? [name] : [])].map((nodeId) => ({
        nodeId,
        address: `${nodeId}:2380`,
      })),
      advertised: { address: `${name}:2379` },
      ports: { ...ports, disk: folderOf(ports.disk, incarnation) },
      store: ports.store,
      ...(this.leases && { leases: this.leases }),
      peerTransport: ports.transport,
      clientTransport: ports.transport,
      failed: (error) => (this.removed.has(name) ? (made.failure = String(error)) : this.world.fail(error)),
    }).then(
      (node) => (made.node = node),
      (error: SynodError) => (made.failure = error.message),
    );
    return made;
  }

  start(names: readonly string[] = this.names): void {
    for (const name of names) this.world.node(name).start();
  }

  node(name: string): ConsensusNode {
    const node = (this.world.node(name).host as TestNode | undefined)?.node;
    if (node === undefined) throw new Error(`${name} does not run`);
    return node;
  }

  get living(): ConsensusNode[] {
    return this.nodes.map(({ host }) => host?.node).filter((node) => node !== undefined);
  }

  leader(): ConsensusNode | undefined {
    return this.living.find(({ host }) => host.isLeader);
  }

  async awaitLeader(except?: NodeId): Promise<ConsensusNode> {
    const found = (): ConsensusNode | undefined => {
      const leader = this.leader();
      return leader?.nodeId === except ? undefined : leader;
    };
    expect(await this.world.run(() => found() !== undefined)).toBe(true);
    return found()!;
  }

  /** Runs the simulation until a promise is settled. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    await this.world.run(() => settled);
    return promise;
  }

  async bootstrapped(): Promise<ConsensusNode> {
    this.start();
    const leader = await this.awaitLeader();
    expect(await this.world.run(() => this.living.length === this.names.length)).toBe(true);
    return leader;
  }
}

describe('bootstrap', () => {
  it('waits for every initial member, and has the same result on all of them', async () => {
    const cluster = new Cluster(1);
    cluster.start(['n1', 'n2']);
    await cluster.world.run(5_000_000);
    expect(cluster.living).toEqual([]);
    cluster.start(['n3']);
    await cluster.awaitLeader();
    await cluster.world.run(() => cluster.living.length === 3);
    const records = cluster.living.map(({ cluster }) => cluster);
    expect(new Set(records.map((each) => JSON.stringify(each))).size).toBe(1);
    expect(records[0]?.members).toEqual(
      NAMES.map((nodeId, index) => ({ replicaId: index + 1, nodeId, incarnation: `${nodeId}-disk` })),
    );
  });

  it.each(Array.from({ length: 8 }, (_, seed) => seed + 20))(
    'creates a single cluster although machines lose power all the time (seed %i)',
    async (seed) => {
      const cluster = new Cluster(seed);
      const draws = cluster.world.draws('test', 'crashes');
      cluster.start();
      for (let crash = 0; crash < 12; crash++) {
        await cluster.world.run(cluster.world.now + draws.below(150_000));
        const name = NAMES[draws.below(3)]!;
        cluster.world.node(name).kill('power');
        cluster.world.node(name).start();
      }
      await cluster.world.run(() => cluster.living.length === 3);
      expect(new Set(cluster.living.map(({ cluster }) => cluster.clusterId)).size).toBe(1);
      expect(cluster.nodes.map(({ host }) => host?.failure)).toEqual([undefined, undefined, undefined]);
    },
  );

  it('stops a node that still has its store, but has lost its log', async () => {
    const cluster = new Cluster(2);
    await cluster.bootstrapped();
    cluster.world.node('n1').kill('power');
    await cluster.world.run(cluster.world.now + 2_000_000); // Long enough for the others to notice.
    cluster.incarnations.set('n1', 'n1-new-disk');
    cluster.start(['n1']);
    await cluster.world.run(() => cluster.nodes[0]?.host?.failure !== undefined);
    expect(cluster.nodes[0]?.host?.failure).toContain('the write-ahead log has no record of it');
    const replicas = cluster.node('n2').members.map(({ replicaId, learner }) => `${replicaId}${learner ? '?' : ''}`);
    expect(replicas).toEqual(['2', '3', '4?']);
  });

  it('accepts a node with an empty folder as a new replica, unless its token is for another cluster', async () => {
    const cluster = new Cluster(9);
    await cluster.bootstrapped();
    const { clusterId } = cluster.node('n2').cluster;
    const machine = cluster.world.node('n1');
    const startEmpty = async (token: string, incarnation: string): Promise<TestNode | undefined> => {
      machine.kill('process');
      machine.replaceDisk();
      cluster.incarnations.set('n1', incarnation);
      cluster.tokens.set('n1', token);
      cluster.start(['n1']);
      const host = (): TestNode | undefined => cluster.nodes[0]?.host;
      await cluster.world.run(() => host()?.failure !== undefined || host()?.node !== undefined);
      return host();
    };
    expect((await startEmpty('theirs', 'n1-theirs'))?.failure).toContain(
      `cluster ${clusterId}, which runs at the addresses of --initial-cluster and knows n1, has another --initial-cluster-token`,
    );
    expect(cluster.node('n2').members.map(({ replicaId }) => replicaId)).toEqual([1, 2, 3]);
    expect((await startEmpty('ours', 'n1-new'))?.node?.host.group.status().replicaId).toBe(4);
  });

  it('stops a node whose list of initial members is not the one in the bootstrap record', async () => {
    const cluster = new Cluster(3);
    await cluster.bootstrapped();
    cluster.initialMembers = ['n2', 'n3'];
    cluster.world.node('n3').kill('process');
    cluster.world.node('n3').start();
    await cluster.world.run(() => cluster.nodes[2]?.host?.failure !== undefined);
    expect(cluster.nodes[2]?.host?.failure).toContain('give every member the same --initial-cluster');
  });
});

// With an even number of members, half of them are not a majority.
it.each([
  [2, 0],
  [4, 1],
])(
  '%i initial members bootstrap one cluster, which continues without %i of them, but not without one more',
  async (count, spare) => {
    const names = ['n1', 'n2', 'n3', 'n4'].slice(0, count);
    const cluster = new Cluster(30 + count, false, names);
    const leader = await cluster.bootstrapped();
    expect(new Set(cluster.living.map(({ cluster }) => JSON.stringify(cluster))).size).toBe(1);
    expect(leader.cluster.members).toHaveLength(count);
    const write = (): Promise<unknown> => cluster.settle(leader.host.put(put('a', '1'), 'client'));
    const others = names.filter((name) => name !== leader.nodeId);
    for (const name of others.slice(0, spare)) cluster.world.node(name).kill('power');
    await write();
    const last = others[spare]!;
    cluster.world.node(last).kill('power');
    await expect(write()).rejects.toThrow(EtcdError);
    cluster.world.node(last).start();
    const next = await cluster.awaitLeader();
    await cluster.settle(next.host.put(put('b', '1'), 'client'));
    expect(await cluster.settle(next.host.range(get('a')))).toMatchObject({ count: 1n });
  },
);

describe.each([
  ['frozen objects', false],
  ['protobuf', true],
])('the members, speaking %s', (_, codec) => {
  it('members', async () => {
    const cluster = new Cluster(4, codec);
    await cluster.bootstrapped();
    for (const name of NAMES) await cluster.settle(cluster.node(name).host.put(put(name, name), 'client'));
    for (const name of NAMES) {
      expect(await cluster.settle(cluster.node(name).host.range(under('n')))).toMatchObject({ count: 3n });
    }
    const { id } = await cluster.settle(cluster.node('n3').host.leases.grant(0n, 5n, 'client'));
    await cluster.settle(cluster.node('n2').host.put(put('leased', '1', { lease: id }), 'client'));
    expect(await cluster.settle(cluster.node('n1').host.leases.timeToLive(id))).toMatchObject({
      grantedSeconds: 5n,
      keys: [Buffer.from('leased')],
    });
    expect(await cluster.settle(cluster.node('n3').host.leases.keepAlive(id))).toMatchObject({ ttlSeconds: 5n });
  });
});

it('keep acknowledged writes when the leader loses power, and continue to serve', async () => {
  const cluster = new Cluster(5);
  const leader = await cluster.bootstrapped();
  await cluster.settle(leader.host.put(put('k1', '1'), 'client'));
  cluster.world.node(leader.nodeId).kill('power');
  const next = await cluster.awaitLeader(leader.nodeId);
  expect(await cluster.settle(next.host.range(get('k1')))).toMatchObject({ count: 1n });
  await cluster.settle(next.host.put(put('k2', '1'), 'client'));
  cluster.world.node(leader.nodeId).start();
  await cluster.world.run(() => cluster.living.length === 3);
  expect(await cluster.settle(cluster.node(leader.nodeId).host.range(under('k')))).toMatchObject({ count: 2n });
});

it('hold a write that never reached the old leader until there is a new one', async () => {
  const cluster = new Cluster(9);
  const leader = await cluster.bootstrapped();
  const follower = cluster.node(NAMES.find((name) => name !== leader.nodeId)!);
  await cluster.settle(follower.host.put(put('a', '1'), 'client'));
  cluster.world.node(leader.nodeId).kill('process');
  await cluster.world.run(cluster.world.now + 20_000);
  expect(await cluster.settle(follower.host.put(put('a', '2'), 'client'))).toMatchObject({ kind: 'put' });
});

it('expire a lease on time despite changes of leader, and never one that is renewed', async () => {
  const cluster = new Cluster(10);
  const leader = await cluster.bootstrapped();
  const { world } = cluster;
  const begun = world.now;
  for (const id of [1n, 2n]) await cluster.settle(leader.host.leases.grant(id, 20n, 'client'));
  await world.run(begun + 14_000_000);
  await cluster.settle(leader.host.leases.keepAlive(2n));
  const renewed = world.now;
  await world.run(begun + 16_000_000);
  world.node(leader.nodeId).kill('power');
  const next = await cluster.awaitLeader(leader.nodeId);
  expect((await cluster.settle(next.host.leases.list())).sort()).toContain(1n);
  const ended = async (id: bigint): Promise<number> => {
    while ((await cluster.settle(next.host.leases.list())).includes(id)) await world.run(world.now + 100_000);
    return world.now;
  };
  // According to the last checkpoint in the log, about 5 s of the lease remain. The new leader counts these 5 s from its own election.
  const first = await ended(1n);
  expect(first - begun).toBeGreaterThanOrEqual(20_000_000);
  expect(first - begun).toBeLessThan(26_000_000);
  expect((await ended(2n)) - renewed).toBeGreaterThanOrEqual(20_000_000);
});

it('that are cut off from the others reject requests with a reason', async () => {
  const cluster = new Cluster(6);
  await cluster.bootstrapped();
  for (const name of ['n2', 'n3']) cluster.world.node(name).kill('process');
  const alone = cluster.node('n1').host.put(put('a', '1'), 'client');
  await expect(cluster.settle(alone)).rejects.toThrow(EtcdError);
  expect(await cluster.settle(cluster.node('n1').host.range(get('a'), true))).toMatchObject({ count: 0n });
});

it('a follower that can no longer call its leader ends the streams that are already open', async () => {
  const cluster = new Cluster(6);
  const { world } = cluster;
  const leader = await cluster.bootstrapped();
  const { nodeId, host } = cluster.living.find((node) => node !== leader)!;
  await world.run(world.now + 5_000_000);
  let ended;
  host.leaderWatch.whileLed(new Promise(() => undefined)).catch((error: EtcdError) => (ended = error.code));
  world.network.firewall(NAMES.filter((to) => to !== nodeId).map((to) => ({ from: nodeId, to })));
  await world.run(world.now + 20_000_000);
  expect([host.group.status().leader, ended]).toEqual([leader.nodeId, 'no-leader']);
});

it('a leader with a lease answers reads alone, but issues a timestamp only after a majority has confirmed it', async () => {
  const cluster = new Cluster(7);
  cluster.leases = { maxClockDriftPpm: 200 };
  const leader = await cluster.bootstrapped();
  const { world } = cluster;
  await world.run(() => leader.timestamps.isHolder);
  const before = await cluster.settle(leader.timestamps.next());
  await world.run(world.now + 50_000);
  const followers = cluster.nodes.filter(({ name }) => name !== leader.nodeId);
  for (const follower of followers) follower.pause();

  const answered: string[] = [];
  const timestamp = leader.timestamps.next().finally(() => answered.push('timestamp'));
  void leader.host.readBarrier().then(() => answered.push('read'));
  await world.run(world.now + 100_000);
  expect(answered).toEqual(['read']);
  followers[0]!.resume();
  expect(await cluster.settle(timestamp)).toBeGreaterThan(before);
});

it('are all registered, and only the leader issues timestamps', async () => {
  const cluster = new Cluster(7, true);
  const leader = await cluster.bootstrapped();
  const { key, rangeEnd } = prefixRange(nodesPrefix('consensus'));
  await cluster.world.run(
    () => leader.timestamps.isHolder && NAMES.every((name) => leader.clientAddress(name) !== undefined),
  );
  const nodes = await cluster.settle(leader.coordination.range(key, rangeEnd));
  expect(nodes.entries.map((entry) => entry.key)).toEqual(NAMES.map((name) => nodeKey('consensus', name)));

  const client = cluster.world.addNode('client', (ports) => ports, { role: 'client' });
  client.start();
  await cluster.world.run(() => client.host !== undefined);
  const follower = NAMES.find((name) => name !== leader.nodeId)!;
  const asked = (name: string): Promise<unknown> =>
    cluster.settle(
      new RequestStream(client.host!, oracleProtocol(), `${name}:2379`).request(
        { kind: 'timestamps', count: 5 },
        { timeoutUs: 1_000_000 },
      ),
    );
  expect(await asked(leader.nodeId)).toMatchObject({ kind: 'timestamps', count: 5 });
  await cluster.world.run(() => cluster.node(follower).clientAddress(leader.nodeId) !== undefined);
  await expect(asked(follower)).rejects.toMatchObject({
    kind: 'not-leader',
    details: { hint: `${leader.nodeId}:2379` },
  });
});

it('that stop remove themselves from the directory', async () => {
  const cluster = new Cluster(8);
  await cluster.bootstrapped();
  const node = cluster.node('n3');
  await cluster.world.run(() => cluster.node('n1').clientAddress('n3') !== undefined);
  await cluster.settle(node.stop());
  expect(await cluster.world.run(() => cluster.node('n1').clientAddress('n3') === undefined)).toBe(true);
});

describe('changes of members', () => {
  it('are not rejected by a member that does not lead, because its list of members may be outdated', async () => {
    const cluster = new Cluster(61);
    await cluster.bootstrapped();
    for (const name of ['n1', 'n2']) cluster.world.node(name).kill('process');
    await cluster.world.run(cluster.world.now + 5_000_000);
    const change = cluster.node('n3').host.changeMembers({ kind: 'remove', replicaId: 99 });
    await expect(cluster.settle(change)).rejects.toMatchObject({ code: 'timed-out' });
  });

  it('let a node with an empty folder join, which then finds all data, votes, and can lead', async () => {
    const cluster = new Cluster(60, true);
    const leader = await cluster.bootstrapped();
    await cluster.settle(leader.host.put(put('k', '1'), 'client'));
    await cluster.world.run(cluster.world.now + 1_000_000); // Until all are connected.
    cluster.addMachine('n4');
    cluster.start(['n4']);
    const failure = (): string | undefined => (cluster.world.node('n4').host as TestNode | undefined)?.failure;
    await cluster.world.run(() => failure() !== undefined);
    expect(failure()).toContain('has no place at n4:2380 for n4: add it first');
    cluster.world.node('n4').kill('process');

    const added = await cluster.settle(
      cluster.node('n2').host.changeMembers({ kind: 'add', address: 'n4:2380', learner: true }),
    );
    expect(added.members.at(-1)).toEqual({ replicaId: 4, learner: true, address: 'n4:2380' });
    cluster.start(['n4']);
    const joined = (): ConsensusNode | undefined => (cluster.world.node('n4').host as TestNode | undefined)?.node;
    await cluster.world.run(() => joined()?.host.group.status().leader !== undefined);
    expect(await cluster.settle(joined()!.host.range(get('k')))).toMatchObject({ count: 1n });
    expect(joined()!.host.group.status().members.at(-1)).toMatchObject({ nodeId: 'n4', incarnation: 'n4-disk' });

    await cluster.settle(joined()!.host.changeMembers({ kind: 'promote', replicaId: 4 }));
    await cluster.settle(leader.host.moveLeader('n4'));
    await cluster.world.run(() => joined()!.host.isLeader);
    cluster.removed.add(leader.nodeId);
    const { replicaId } = leader.host.group.status();
    await cluster.settle(joined()!.host.changeMembers({ kind: 'remove', replicaId }));
    await cluster.settle(joined()!.host.put(put('k', '2'), 'client'));
    const machine = cluster.world.node(leader.nodeId).host as TestNode;
    await cluster.world.run(() => machine.failure !== undefined);
    expect(machine.failure).toContain(`${leader.nodeId} was removed from the cluster and stops`);

    // After a restart, the new node is still a member with the same id. The other members are unchanged too.
    cluster.world.node('n4').kill('power');
    cluster.start(['n4']);
    await cluster.world.run(() => joined() !== undefined);
    expect(await cluster.settle(joined()!.host.range(get('k')))).toMatchObject({
      entries: [{ value: Buffer.from('2') }],
    });
    expect(joined()!.members.map((member) => member.replicaId)).toEqual(
      [1, 2, 3, 4].filter((each) => each !== replicaId),
    );
  });
});

// Each of these tests reproduces bugs of etcd. The name of the test contains the numbers of the bug reports.
describe('a single member that loses power at any moment', () => {
  it.each([70, 71, 72])(
    'etcd#14370, #13766, #17780: has each acknowledged write exactly once, and its revision never decreases (seed %i)',
    async (seed) => {
      const cluster = new Cluster(seed);
      const { world } = cluster;
      const draws = world.draws('test', 'crashes');
      cluster.initialMembers = ['n1'];
      cluster.start(['n1']);
      let acknowledged = 0n;
      let asked = 0n;
      let revision = 0n;
      for (let crash = 0; crash < 12; crash++) {
        const { host } = await cluster.awaitLeader();
        const found = await cluster.settle(host.range(get('k')));
        // The version of a key counts its puts, so a put that was applied twice would show.
        const version = found.entries[0]?.version ?? 0n;
        expect(version).toBeGreaterThanOrEqual(acknowledged);
        expect(version).toBeLessThanOrEqual(asked);
        expect(found.revision).toBeGreaterThanOrEqual(revision);
        acknowledged = asked = version;
        const acknowledge = (at: bigint): void => {
          acknowledged++;
          revision = at;
        };
        for (let write = 0; write < 6; write++) {
          asked++;
          void host.put(put('k', 'x'.repeat(100)), 'client').then((done) => acknowledge(done.revision), lost);
          if (write === 3) void host.compact(found.revision, false).then(lost, lost);
          await world.run(world.now + draws.below(12_000));
        }
        world.node('n1').kill('power');
        cluster.start(['n1']);
      }
      expect(acknowledged).toBeGreaterThan(12n);
    },
  );
});

function lost(): void {}

/** Starts a watch at a member. @returns the list to which the revisions of received events are appended */
function revisionsAt({ host }: ConsensusNode, startRevision: bigint): bigint[] {
  const revisions: bigint[] = [];
  host.watches.watch(
    {
      span: spanOf(Buffer.from('k'), Buffer.from('l')),
      startRevision,
      withoutPuts: false,
      withoutDeletes: false,
      previous: false,
    },
    {
      deliver: (events) => revisions.push(...events.map(({ entry }) => entry.modRevision)) > 0,
      compacted: () => revisions.push(-1n),
    },
  );
  return revisions;
}

it.each([80, 81])(
  'etcd#15271: a watch neither repeats nor misses an event after its member was cut off (seed %i)',
  async (seed) => {
    const cluster = new Cluster(seed);
    const { world } = cluster;
    const leader = await cluster.bootstrapped();
    const apart = cluster.node(NAMES.find((name) => name !== leader.nodeId)!);
    const written: bigint[] = [];
    const write = async (): Promise<void> => {
      const { revision } = await cluster.settle(leader.host.put(put('k', '1'), 'client'));
      written.push(revision);
    };
    await write();
    await cluster.settle(apart.host.range(get('k')));
    const stayed = revisionsAt(apart, written[0]!);
    const others = NAMES.filter((name) => name !== apart.nodeId);
    const cut = others.flatMap((name) => [
      { from: name, to: apart.nodeId },
      { from: apart.nodeId, to: name },
    ]);
    world.network.cut(cut);
    for (let index = 0; index < 5; index++) await write();
    // A client has received all events from another member. It now continues its watch at the member that is behind.
    const came = revisionsAt(apart, written.at(-1)! + 1n);
    await world.run(world.now + 1_000_000);
    expect([stayed, came]).toEqual([written.slice(0, 1), []]);
    world.network.uncut(cut);
    for (let index = 0; index < 3; index++) await write();
    await cluster.settle(apart.host.range(get('k')));
    await world.run(world.now + 1_000_000);
    expect(stayed).toEqual(written);
    expect(came).toEqual(written.slice(-3));
  },
);

it.each([90, 91])(
  'etcd#20418, #21378: a leader that was paused while another one accepted writes answers no outdated read (seed %i)',
  async (seed) => {
    const cluster = new Cluster(seed);
    const { world } = cluster;
    const paused = await cluster.bootstrapped();
    await cluster.settle(paused.host.put(put('k', 'old'), 'client'));
    world.node(paused.nodeId).pause();
    const next = (): ConsensusNode | undefined => cluster.living.find((node) => node !== paused && node.host.isLeader);
    expect(await world.run(() => next() !== undefined)).toBe(true);
    await cluster.settle(next()!.host.put(put('k', 'new'), 'client'));
    expect(paused.host.isLeader).toBe(true); // It has not learned of the new leader yet.
    world.node(paused.nodeId).resume();
    const { entries } = await cluster.settle(paused.host.range(get('k')));
    expect(entries[0]?.value.toString()).toBe('new');
  },
);

it('a follower forwards a renewal and a release although puts have filled its link to the leader', async () => {
  const cluster = new Cluster(3);
  const leader = await cluster.bootstrapped();
  const { host } = cluster.living.find((node) => node !== leader)!;
  const [renewed, revoked] = await cluster.settle(
    Promise.all([host.leases.grant(0n, 60n), host.leases.grant(0n, 60n)]),
  );
  // Plain puts would share one request.
  const puts = Array.from({ length: 4_200 }, () =>
    host.put({ ...put('k', 'v'), previous: true }, 'client').catch((error: EtcdError) => error.code),
  );
  // The first rejected put shows that the link is full.
  const vital = puts
    .at(-1)!
    .then((code) =>
      Promise.all([Promise.resolve(code), host.leases.keepAlive(renewed.id), host.leases.revoke(revoked.id)]),
    );
  expect(await cluster.settle(vital)).toMatchObject(['too-many-requests', { ttlSeconds: 60n }, expect.any(BigInt)]);
});
