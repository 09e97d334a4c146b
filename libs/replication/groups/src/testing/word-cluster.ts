import { calmBut, type NetworkShape, type NodePorts, type SimNode, World } from '@synod/simulation';
import { type Disk, prefixEnd, type StoreReader, type StoreTransaction, type Transport } from '@synod/runtime';
import type { GroupBootstrap, Group, StateMachine } from '../api';
import { peerProtocol } from '../links/peer-codec';
import {
  DEFAULT_LOG_LIMITS,
  DEFAULT_TIMES,
  type LeaseOptions,
  type LogLimits,
  type ReplicationTimes,
  type ReplicationObserver,
} from '../options';
import type { ServiceReach } from '../service-reach';
import { ReplicaHost } from '../replica-host';

/** State machine that stores a list of words. `apply` appends a word and returns the new number of words. */
export class Words implements StateMachine<number> {
  constructor(private prefix: Buffer) {}

  load(prefix: Buffer): void {
    this.prefix = prefix;
  }

  apply(transaction: StoreTransaction, command: Uint8Array): number {
    const count = this.count(transaction) + 1;
    const bytes = Buffer.alloc(4);
    bytes.writeUInt32BE(count);
    transaction.put(Buffer.concat([this.prefix, Buffer.from('count')]), bytes);
    transaction.put(Buffer.concat([this.prefix, Buffer.from('word'), bytes]), command);
    return count;
  }

  /** Returns the whole state as text, so that tests can compare replicas. */
  dump(reader: StoreReader): string {
    const { prefix } = this;
    const entries = reader.range({ start: prefix, end: prefixEnd(prefix) ?? Buffer.from([0xff]) });
    return Array.from(
      entries,
      ({ key, value }) => `${key.subarray(prefix.length).toString('hex')}=${value.toString()}`,
    ).join();
  }

  count(reader: { get(key: Uint8Array): Buffer | undefined }): number {
    return reader.get(Buffer.concat([this.prefix, Buffer.from('count')]))?.readUInt32BE() ?? 0;
  }
}

export interface TestHost {
  readonly host: ReplicaHost;
  readonly groups: readonly Group<number>[];
  readonly machines: readonly Words[];
  readonly store: StoreReader;
  readonly disk: Disk;
}

export const NODES = ['n1', 'n2', 'n3'];
export const GROUPS = 4;

/** Simulated cluster of three nodes with four groups. The groups prefer different nodes as leaders. */
export class WordCluster {
  readonly world: World;
  readonly nodes: readonly SimNode<TestHost>[];
  private readonly logLimits: LogLimits;
  private readonly times: ReplicationTimes;
  /** Lease options of the members. A member reads these options only when it starts. */
  leases: LeaseOptions | undefined;
  /** Called when the host of a member fails. By default, this fails the test. */
  failed: (name: string, error: unknown) => void = (_, error) => this.world.fail(error);
  /** Receives events from all nodes. */
  observer: Partial<ReplicationObserver> = {};

  constructor(
    seed: number,
    {
      network = {},
      logLimits = DEFAULT_LOG_LIMITS,
      times = DEFAULT_TIMES,
      leases,
      transportOf = ({ transport }) => transport,
      serviceOf,
    }: {
      readonly network?: Partial<NetworkShape>;
      readonly logLimits?: LogLimits;
      readonly times?: ReplicationTimes;
      readonly leases?: LeaseOptions;
      readonly transportOf?: (ports: NodePorts, name: string) => Transport;
      readonly serviceOf?: (name: string) => ServiceReach;
    } = {},
  ) {
    this.logLimits = logLimits;
    this.times = times;
    this.leases = leases;
    this.world = new World({ seed, shape: calmBut(network) });
    this.nodes = NODES.map((name) =>
      this.world.addNode<TestHost>(name, (ports) =>
        this.makeHost(name, { ...ports, transport: transportOf(ports, name) }, serviceOf?.(name)),
      ),
    );
    for (const node of this.nodes) node.start();
  }

  private async makeHost(name: string, ports: NodePorts, service?: ServiceReach): Promise<TestHost> {
    const host = await ReplicaHost.open({
      identity: { clusterId: 'test', nodeId: name, incarnation: `${name}-disk` },
      ports,
      store: ports.pointStore,
      peerProtocol: peerProtocol(),
      walFolder: 'wal',
      logLimits: this.logLimits,
      times: this.times,
      ...(service && { service }),
      ...(this.leases === undefined ? {} : { leases: this.leases }),
      failed: (error) => this.failed(name, error),
      observer: {
        vouched: (...seen) => this.observer.vouched?.(...seen),
        applied: (...seen) => this.observer.applied?.(...seen),
        recovered: (...seen) => this.observer.recovered?.(...seen),
        installed: (...seen) => this.observer.installed?.(...seen),
      },
    });
    for (const peer of NODES) host.setPeer(peer, `${peer}:1`);
    const machines: Words[] = [];
    const groups = Array.from({ length: GROUPS }, (_, index) => {
      const bootstrap: GroupBootstrap = {
        group: `g${index}`,
        members: NODES.map((nodeId, member) => ({ replicaId: member + 1, nodeId, incarnation: `${nodeId}-disk` })),
      };
      const prefix = Buffer.from([1, index]);
      const stateMachine = new Words(prefix);
      machines.push(stateMachine);
      return host.addGroup({ bootstrap, stateMachine, prefix, preferred: NODES[index % NODES.length] === name });
    });
    host.start();
    return { host, groups, machines, store: ports.store, disk: ports.disk };
  }

  leaderOf(index: number): Group<number> | undefined {
    return this.nodes.map((node) => node.host?.groups[index]).find((group) => group?.status().role === 'leader');
  }

  async awaitLeaders(): Promise<void> {
    const led = await this.world.run(() =>
      Array.from({ length: GROUPS }, (_, index) => this.leaderOf(index)).every((group) => group !== undefined),
    );
    expect(led).toBe(true);
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    void promise.then(() => (settled = true));
    await this.world.run(() => settled);
    return promise;
  }

  /** Reports whether all nodes have applied the same instances of a group and have equal states. */
  agrees(index: number): boolean {
    const hosts = this.nodes.map(({ host }) => host);
    const applied = new Set(hosts.map((host) => host?.groups[index]?.status().appliedThrough));
    if (applied.size > 1 || applied.has(undefined)) return false; // Called after every event, so compare the large states only if needed.
    return new Set(hosts.map((host) => host?.machines[index]?.dump(host.store))).size === 1;
  }

  /** Tries to start a replica of group 0 on a blank machine. Returns the startup error message, or `none`. */
  async startError(
    self: { nodeId: string; incarnation: string },
    prepare?: (ports: NodePorts) => void,
  ): Promise<string> {
    const bootstrap = this.leaderOf(0)?.bootstrap as GroupBootstrap;
    let startError: string | undefined;
    const machine = this.world.addNode('elsewhere', async (ports) => {
      prepare?.(ports);
      const host = await ReplicaHost.open({
        identity: { clusterId: 'test', ...self },
        ports,
        store: ports.store,
        peerProtocol: peerProtocol(),
        walFolder: 'wal',
        failed: () => undefined,
      });
      try {
        const prefix = Buffer.from([1, 0]);
        host.addGroup({ bootstrap, stateMachine: new Words(prefix), prefix, preferred: true });
        startError = 'none';
      } catch (error) {
        startError = (error as Error).message;
      }
      return host;
    });
    machine.start();
    await this.world.run(() => startError !== undefined);
    return startError ?? 'no answer';
  }

  /** Runs the simulation until `promise` resolves. Returns the value of `promise`. */
  async answer<T>(promise: Promise<T>): Promise<T> {
    let done = false;
    void promise.then(() => (done = true));
    await this.world.run(() => done);
    return promise;
  }

  /** Appends a word through the current leader, retrying until it is applied. Retries may append duplicates. */
  async write(index: number, word: string): Promise<number> {
    for (;;) {
      let outcome: Awaited<ReturnType<Group<number>['propose']>> | undefined;
      const leader = this.leaderOf(index);
      if (leader !== undefined) void leader.propose(Buffer.from(word)).then((result) => (outcome = result));
      await this.world.run(() => outcome !== undefined, 2_000_000);
      if (outcome?.kind === 'applied') return outcome.result;
    }
  }
}
