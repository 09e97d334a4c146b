import { type Store, SynodError } from '@synod/runtime';
import { type NodePorts, SimFile, type SimNode, World } from '@synod/simulation';
import { SelfRepair } from '@synod/membership';
import { WAL_FOLDER } from '../data-format';
import { ConsensusNode } from '../node';
import { findCorruption, recoverDisk } from './disk-recovery';
import { put, under } from '../testing/state-bench';

const NAMES = ['n1', 'n2', 'n3'];
const INITIAL = NAMES.map((nodeId) => ({ nodeId, address: `${nodeId}:2380` }));
const SECOND_US = 1_000_000;

/** Simulated machine that runs a consensus node. It keeps in memory the metadata that a real node stores in its VERSION file. */
class Member {
  clusterId: string | undefined;
  returnsTo: string | undefined;
  node: ConsensusNode | undefined;
  failure: string | undefined;
  /** Corruption report, if any. It stands in for the report in a real data folder's VERSION file. */
  private noted: string | undefined;
  private store: Store | undefined;
  private repair: SelfRepair | undefined;
  readonly machine: SimNode<unknown>;

  constructor(
    world: World,
    private readonly name: string,
    public incarnation = `${name}-disk`,
  ) {
    this.machine = world.addNode(name, (ports) => {
      this.start(ports).catch((error: SynodError) => (this.failure = error.message));
      return {};
    });
  }

  kill(): void {
    this.machine.kill('process');
    this.node = this.failure = undefined;
  }

  goBlank(incarnation: string): void {
    this.kill();
    this.machine.replaceDisk();
    this.incarnation = incarnation;
    this.clusterId = this.returnsTo = this.noted = undefined;
  }

  /** Corrupts the log at a position before the last batch. */
  rot(): void {
    const [, newest] = [...(this.machine.disk.folders.folder([WAL_FOLDER])?.seen ?? [])].sort().at(-1) ?? [];
    if (!(newest instanceof SimFile)) throw new Error(`${this.name} has no log`);
    newest.rot(70);
  }

  /** Changes one bit in the newest value of a key, as a failing disk might. */
  corruptState(value: string): void {
    const { store } = this;
    if (store === undefined) throw new Error(`${this.name} does not run`);
    const all = { start: Buffer.from([0]), end: Buffer.from([255]) };
    const corrupt = [...store.range(all)].find((entry) => entry.value.includes(value));
    if (corrupt === undefined) throw new Error(`${this.name} has no ${value}`);
    const bytes = Buffer.from(corrupt.value);
    bytes[bytes.indexOf(value)]! ^= 1;
    store.transaction((transaction) => transaction.put(corrupt.key, bytes));
  }

  /** Simulates a check that finds corruption in the store. */
  found(corruption: string): void {
    void this.repair?.handleCorruption(new SynodError('corrupt', corruption));
  }

  private get next(): string {
    return `${this.incarnation}+`;
  }

  private async start(ports: NodePorts): Promise<void> {
    const common = { nodeId: this.name, initialMembers: INITIAL, peerTransport: ports.transport, ports };
    const corruption = await findCorruption({
      disk: ports.disk,
      ...(this.noted === undefined ? {} : { recorded: this.noted }),
      checkStore: () => Promise.resolve(),
    });
    if (corruption !== undefined) {
      await recoverDisk(corruption, {
        ...common,
        folder: {
          clusterId: this.clusterId,
          checkQuarantineRoom: () => Promise.resolve(),
          reserveIncarnation: () => Promise.resolve(this.next),
          quarantine: () => {
            const returnsTo = this.clusterId;
            this.goBlank(this.next);
            this.returnsTo = returnsTo;
            this.machine.start();
            return new Promise<never>(() => undefined);
          },
        },
      });
    }
    const repair = (this.repair = new SelfRepair({
      checkRepairable: () => Promise.resolve(),
      // Recording takes some time, like a write to a real disk.
      record: (corruption) =>
        new Promise((resolve) => ports.timers.after(SECOND_US / 10, () => resolve(void (this.noted = corruption)))),
      restart: () => {
        this.kill();
        this.machine.start();
      },
      ports,
    }));
    this.store = ports.store;
    this.node = await ConsensusNode.start({
      ...common,
      maintenance: { digestPeriodUs: SECOND_US },
      stateDiffers: () => void repair.handleCorruption(new SynodError('corrupt', 'the store holds another state')),
      incarnation: this.incarnation,
      joined: this.clusterId !== undefined,
      ...(this.returnsTo === undefined ? {} : { returnsTo: this.returnsTo }),
      advertised: { address: `${this.name}:2379` },
      store: ports.store,
      clientTransport: ports.transport,
      failed: (error) => (this.failure = String(error)),
    });
    repair.membership = this.node.membership;
    this.clusterId = this.node.cluster.clusterId;
  }
}

class Cluster {
  readonly lines: string[] = [];
  readonly world: World;
  readonly members: readonly Member[];

  constructor(seed: number) {
    this.world = new World({ seed, onTraceLine: (line) => this.lines.push(line) });
    this.members = NAMES.map((name) => new Member(this.world, name));
  }

  start(): void {
    for (const { machine } of this.members) machine.start();
  }

  async serves(members: readonly Member[] = this.members): Promise<void> {
    const led = (): boolean => members.every(({ node }) => node !== undefined) && this.leader !== undefined;
    expect(await this.world.run(led)).toBe(true);
  }

  get leader(): ConsensusNode | undefined {
    return this.members.map(({ node }) => node).find((node) => node?.host.isLeader);
  }

  get doings(): string[] {
    return this.members.map(({ node, failure }) => failure ?? (node === undefined ? 'waits' : 'takes part'));
  }

  async pass(seconds: number): Promise<void> {
    await this.world.run(this.world.now + seconds * SECOND_US);
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    await this.world.run(() => settled);
    return promise;
  }
}

describe('members with corrupt logs', () => {
  it('one of them rejoins as a new replica and votes, and then the cluster survives the loss of other members', async () => {
    const cluster = new Cluster(1);
    const [n1, n2, n3] = cluster.members as [Member, Member, Member];
    cluster.start();
    await cluster.serves();
    await cluster.settle(n1.node!.host.put(put('k', 'v'), 'client'));
    await cluster.pass(2);
    const oldFolder = n2.incarnation;
    n2.kill();
    n2.rot();
    n2.machine.start();
    await cluster.serves();
    expect(n2.incarnation).not.toBe(oldFolder);
    expect(n2.returnsTo).toBe(n1.clusterId);
    expect(await cluster.world.run(() => n2.node!.members.every(({ learner }) => !learner))).toBe(true);
    expect(n2.node!.members.map(({ replicaId }) => replicaId).sort()).toEqual([1, 3, 4]);
    await cluster.pass(1);
    n3.kill();
    await cluster.world.run(() => [n1, n2].some(({ node }) => node?.host.isLeader));
    expect(await cluster.settle(n2.node!.host.range(under('k')))).toMatchObject({ count: 1n });
  });

  it('if all logs are corrupt, the members ask for recovery, log it repeatedly, change no file, and bootstrap no new cluster', async () => {
    const cluster = new Cluster(2);
    const [n1] = cluster.members as [Member, Member, Member];
    cluster.start();
    await cluster.serves();
    await cluster.pass(2);
    const folders = cluster.members.map(({ incarnation }) => incarnation);
    for (const member of cluster.members) {
      member.kill();
      member.rot();
    }
    cluster.start();
    await cluster.pass(100);
    expect(cluster.members.map(({ incarnation }) => incarnation)).toEqual(folders);
    expect(cluster.doings).toEqual(['waits', 'waits', 'waits']);
    const named = cluster.lines.filter((line) => line.includes('the data folder is corrupt'));
    expect(named.length).toBeGreaterThanOrEqual(3 * 4);
    expect(named[0]).toMatch(/wal\/\d+\.wal is corrupt at offset \d+/);

    n1.goBlank('n1-blank');
    n1.machine.start();
    await cluster.pass(60);
    expect(cluster.members.map(({ incarnation }) => incarnation)).toEqual(['n1-blank', ...folders.slice(1)]);
    expect(cluster.doings).toEqual(['waits', 'waits', 'waits']);
  });

  // Invariant `bootstrap-names-every-disk`: a member that rejoins has an empty folder, but must not count as an initial member.
  it('a member that rejoins after its quarantine is not counted as an initial member when all other disks are lost', async () => {
    const cluster = new Cluster(4);
    const [n1, n2, n3] = cluster.members as [Member, Member, Member];
    cluster.start();
    await cluster.serves();
    const { clusterId } = n2;
    for (const member of [n1, n2, n3]) member.goBlank(`${member.incarnation}-2`);
    n2.returnsTo = clusterId;
    cluster.start();
    await cluster.pass(30);
    expect(cluster.doings).toEqual(['waits', 'waits', 'waits']);
    n2.goBlank('n2-disk-3');
    n2.machine.start();
    await cluster.serves();
  });

  it('a member does not join another cluster that runs at the addresses of its own', async () => {
    const cluster = new Cluster(3);
    const [n1, n2, n3] = cluster.members as [Member, Member, Member];
    cluster.start();
    await cluster.serves();
    await cluster.pass(2);
    const { clusterId, incarnation } = n3;
    for (const member of [n1, n2, n3]) member.goBlank(`${member.incarnation}-2`);
    cluster.start();
    await cluster.serves();
    await cluster.pass(2);
    n3.kill();
    n3.rot();
    n3.clusterId = clusterId;
    n3.machine.start();
    await cluster.pass(30);
    expect(n3.node).toBeUndefined();
    expect(n3.incarnation).toBe(`${incarnation}-2`);
    expect(cluster.lines.some((line) => line.includes('a node of another cluster answers'))).toBe(true);
  });
});

describe('a member whose state differs from the others', () => {
  async function differs(seed: number, which: 'leader' | 'follower'): Promise<Cluster> {
    const cluster = new Cluster(seed);
    cluster.start();
    await cluster.serves();
    await cluster.settle(cluster.leader!.host.put(put('k', 'a value of its own'), 'client'));
    await cluster.pass(2);
    const leads = ({ node }: Member): boolean => node?.host.isLeader === true;
    const wrong = cluster.members.find((member) => leads(member) === (which === 'leader'))!;
    const oldFolder = wrong.incarnation;
    wrong.corruptState('a value of its own');
    expect(await cluster.world.run(() => wrong.incarnation !== oldFolder)).toBe(true);
    expect(
      await cluster.world.run(() =>
        cluster.members.every(({ node }) => node?.members.every(({ learner }) => !learner)),
      ),
    ).toBe(true);
    await cluster.pass(5);
    expect(wrong.incarnation).toBe(`${oldFolder}+`);
    return cluster;
  }

  it.each(['leader', 'follower'] as const)(
    'is named by an alarm and rejoins with their state, and then writes are accepted again: %s',
    async (which) => {
      const cluster = await differs(5, which);
      const [n1] = cluster.members as [Member];
      expect(n1.node!.host.alarms.raised).toEqual([]);
      await cluster.settle(n1.node!.host.put(put('k', 'w'), 'client'));
      expect(cluster.lines.some((line) => line.includes('the states of members differ'))).toBe(true);
    },
  );

  // Invariant `absent-member-blocks-nothing`.
  it('does not stop writes while it is dead, and is replaced when it returns, without another comparison', async () => {
    const cluster = new Cluster(8);
    cluster.start();
    await cluster.serves();
    const leader = cluster.leader!;
    const wrong = cluster.members.find(({ node }) => node !== leader)!;
    const oldFolder = wrong.incarnation;
    wrong.kill();
    // The member dies before it learns of the alarm. Its state is equal, so only the alarm can cause its replacement.
    const member = leader.membership.numberOf(wrong.machine.name);
    await cluster.settle(leader.host.alarms.changeAutomatically('raise', { member, type: 'corrupt' }));
    await expect(cluster.settle(leader.host.put(put('k', 'v'), 'client'))).rejects.toMatchObject({ code: 'corrupt' });
    await cluster.pass(7);
    expect(leader.host.alarms.raised).toEqual([]);
    await cluster.settle(leader.host.put(put('k', 'v'), 'client'));
    wrong.machine.start();
    expect(await cluster.world.run(() => wrong.incarnation !== oldFolder)).toBe(true);
    expect(await cluster.world.run(() => leader.host.alarms.stored.length === 0)).toBe(true);
  });

  // Invariant `withdraws-when-spared`: the repair of one disk never costs the cluster its quorum.
  it('keeps running as long as the others need it for a majority', async () => {
    const cluster = new Cluster(6);
    const [n1, n2, n3] = cluster.members as [Member, Member, Member];
    cluster.start();
    await cluster.serves();
    await cluster.settle(n1.node!.host.put(put('k', 'a value of its own'), 'client'));
    await cluster.pass(2);
    const folders = cluster.members.map(({ incarnation }) => incarnation);
    n3.kill();
    n2.found('a page is not what it was');
    await cluster.pass(60);
    expect(cluster.members.map(({ incarnation }) => incarnation)).toEqual(folders);
    await cluster.settle(n1.node!.host.put(put('k', 'w'), 'client'));
    n3.machine.start();
    expect(await cluster.world.run(() => n2.incarnation !== folders[1])).toBe(true);
    await cluster.serves();
  });

  it('members that find corruption at the same time withdraw one at a time', async () => {
    const cluster = new Cluster(7);
    cluster.start();
    await cluster.serves();
    await cluster.settle(cluster.leader!.host.put(put('k', 'v'), 'client'));
    await cluster.pass(2);
    const folders = cluster.members.map(({ incarnation }) => incarnation);
    for (const member of cluster.members) member.found('a page is not what it was');
    const areAllBack = (): boolean =>
      cluster.members.every(({ incarnation }, index) => incarnation === `${folders[index]}+`);
    expect(await cluster.world.run(areAllBack)).toBe(true);
    await cluster.serves();
    expect(await cluster.settle(cluster.leader!.host.range(under('k')))).toMatchObject({ count: 1n });
  });
});
