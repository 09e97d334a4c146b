import { openGuard } from '@synod/access';
import { EtcdCoordination, type EtcdOptions, StoreAdmin } from '@synod/metadata';
import { type LogLimits } from '@synod/groups';
import { stateDigest } from '@synod/groups/testing';
import type { NodePorts, SimNode, World } from '@synod/simulation';
import { TableStore } from '@synod/table-engine';
import { type StoreReader, type Tracer } from '@synod/runtime';
import { type Client, type ClientOptions, createClient } from '@synod/sdk';
import { Passwords } from '../../../apps/consensus/src/auth/passwords';
import type { MaintenanceOptions } from '../../../apps/consensus/src/coordination-host';
import { ClusterPlanner } from '../../../apps/consensus/src/leader/cluster-planner';
import { ConsensusNode } from '../../../apps/consensus/src/node';
import { addEtcdServices } from '../../../apps/consensus/src/services/etcd-services';
import { StorageNode } from '../../../apps/storage-shard/src/node/storage-node';
import type { StorageNodeOptions } from '../../../apps/storage-shard/src/maintenance/node-options';
import { prefixOf, shardOfGroup } from '../../../apps/storage-shard/src/state/shard-groups';
import { CoordinatorNode } from '../../../apps/txn-coordinator/src/node';
import { zoneOf } from './distance';
import { withLag } from './lagging-node';
import { ReplicaWatcher } from './replica-watcher';
import { withLateTimestamps, withRequestFaults, withSecondCoordinator } from './request-faults';
import { simulatedChannels, simulatedServer } from './simulated-calls';
import { SimulatedUsers } from './simulated-users';
import { type OpenEngine, openEngine, TABLES_FOLDER } from './storage-engine';
import type { ClientHost } from './workload/workload';

export interface ClusterShape {
  readonly consensus: number;
  readonly storage: number;
  /** Number of spare storage machines, which are not part of the cluster at the start. */
  readonly spares?: number;
  readonly coordinators: number;
  readonly clients: number;
  /** Number of shards, a power of two. */
  readonly shards: number;
  /** Whether a cluster of one shard begins with `--shards auto`. */
  readonly autoSplits?: boolean;
  /** Limits for the log of each node. */
  readonly logLimits: LogLimits;
  readonly sessionRetentionMs: number;
  /** Number of rows that garbage collection reads at a time. */
  readonly collectRows?: number;
  /** Pause between two comparisons of the shards' digests. */
  readonly checkPeriodUs?: number;
  /** Factor for the sizes at which shards split. */
  readonly splitSizeScale?: number;
  /** Whether storage nodes and coordinators check their callers. */
  readonly secure?: boolean;
  /** Whether the nodes run only the timers of a real cluster. Rules out `turbulent`, and frequent digests of the consensus members. */
  readonly undisturbed?: boolean;
  /** Round trip between zones. If it is present, nodes and clients know their zones. */
  readonly roundTripUs?: number;
  /** Whether the oracle rests on the consensus leader's lease. */
  readonly oracleLease?: boolean;
  /** Store version in which the cluster begins. By default, the newest. */
  readonly initialStoreVersion?: number;
}

/** Returns the key prefix under which a group keeps its state. */
function prefixOfGroup(group: string): Buffer {
  const shard = shardOfGroup(group);
  return shard === undefined ? Buffer.of(1) : prefixOf(shard);
}

/** Answers probes as every real node does. The refusal of an unknown method would pass a stalled socket, and look like a sign of life. */
function serveProbes(ports: NodePorts): void {
  const server = simulatedServer(ports);
  server.addService('synod.node.v1.Node', { Echo: ({ padding }) => ({ padding }) });
  server.addService('grpc.health.v1.Health', { Check: () => ({ status: 'SERVING' }) });
}

/** Rows that a client fetches at a time. The pages are small, so that most iterations have several. */
const PAGE_ROWS = 16;
/** Process that the clients name as the holder of their locks. The real one differs between runs, and a browser has none. */
const PROCESS = { host: 'client', pid: 1 };
/** Port on which every simulated service listens. Each simulated machine has a single port. */
const PORT = 1;
/** Time between two state digests of a member. */
const AUDIT_PERIOD_US = 2_000_000;
/** Maximum interval between a storage node's random leadership transfers. */
const TRANSFER_US_MAX = 150_000;
const addressOf = (name: string): string => `${name}:${PORT}`;
const named = (service: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${service}-${index + 1}`);

/** Simulated cluster and its clients. The consensus members, storage nodes and coordinators run production code on simulated machines. */
export class SimulatedCluster {
  watcher = this.newWatcher();
  /** Whether the operator has asked for fewer replicas. */
  shrinks = false;
  readonly consensus: readonly SimNode<ConsensusNode>[];
  readonly storage: SimNode<StorageNode>[] = [];
  readonly coordinators: readonly SimNode<CoordinatorNode>[];
  readonly clients: readonly SimNode<ClientHost>[];
  /** Whether faults are injected: delayed requests, lost answers and leadership transfers in shards. */
  turbulent = false;
  /** Whether to simulate a lagging follower. If so, one storage node that leads no shard receives messages from its peers late. */
  lagging = false;
  /** Returns the tracer for a starting process. By default there is none, because the playground runs this class in a browser. */
  tracerOf: (name: string, ports: NodePorts) => Tracer | undefined = () => undefined;
  /** Hook that runs before each start of a storage node. It returns the options that the node starts with. */
  prepareStorage = (options: StorageNodeOptions): Promise<StorageNodeOptions> => Promise.resolve(options);
  /** Returns the gauge and the limits of a starting member. By default, a member does not measure its disk. */
  memberStorageOf: (name: string) => MaintenanceOptions['storage'] = () => undefined;
  /** Opens the store of a storage node, and starts the node. */
  createStorage = async (options: Omit<StorageNodeOptions, 'store'>, open: OpenEngine): Promise<StorageNode> => {
    const node = new StorageNode(await this.prepareStorage({ ...options, store: (await open()).store }));
    await node.start();
    return node;
  };
  /** Names of the storage machines that are out of service. Starting one of these machines does not start a storage node. */
  readonly absent = new Set<string>();
  /** Client for administrative commands. Available once the first client machine has started. */
  admin!: StoreAdmin;
  private readonly users: SimulatedUsers | undefined;
  private readonly consensusAddresses: readonly string[];
  /** Cluster id on the disk of each machine. */
  private readonly joined = new Map<string, string>();
  /** Number of disks that each storage machine has lost. */
  private readonly disksLost = new Map<string, number>();
  private readonly stores = new Map<string, StoreReader>();

  constructor(
    readonly world: World,
    public shape: ClusterShape,
  ) {
    this.users = shape.secure === true ? new SimulatedUsers(world) : undefined;
    const members = named('consensus', shape.consensus);
    this.consensusAddresses = members.map(addressOf);
    this.consensus = members.map((name) =>
      world.addNode(name, (ports) => this.startConsensus(name, this.traced(name, ports))),
    );
    while (this.storage.length < shape.storage) this.addStorage();
    while (this.absent.size < (shape.spares ?? 0)) this.absent.add(this.addStorage().name);
    this.coordinators = named('coordinator', shape.coordinators).map((name) =>
      world.addNode(name, (ports) => this.startCoordinator(name, this.traced(name, ports))),
    );
    this.clients = named('client', shape.clients).map((name) =>
      world.addNode(name, (ports) => this.startClient(name, this.traced(name, ports)), { role: 'client' }),
    );
  }

  /** Server machines, which injected faults may crash. */
  get servers(): readonly SimNode<unknown>[] {
    return [...this.consensus, ...this.storage, ...this.coordinators];
  }

  start(): void {
    for (const node of [...this.servers, ...this.clients]) node.start();
  }

  /** Adds a storage machine with an empty disk. The machine joins the cluster when the caller starts the machine. */
  addStorage(): SimNode<StorageNode> {
    const name = `storage-${this.storage.length + 1}`;
    const node = this.world.addNode(name, (ports) => this.startStorage(name, this.traced(name, ports)));
    this.storage.push(node);
    return node;
  }

  /** Kills a storage node, and replaces its disk by an empty disk. The node stays down. */
  loseDisk(node: SimNode<StorageNode>): void {
    node.kill('power');
    node.replaceDisk();
    this.joined.delete(node.name);
    this.stores.delete(node.name);
    this.disksLost.set(node.name, (this.disksLost.get(node.name) ?? 0) + 1);
  }

  /** Returns the store that a machine's latest process has opened; undefined if none has opened the present disk. */
  storeOf(name: string): StoreReader | undefined {
    return this.stores.get(name);
  }

  /** Returns the id of a storage machine's present data folder. */
  incarnationOf(name: string): string {
    return `${name}-disk${this.disksLost.get(name) ?? ''}`;
  }

  private traced(name: string, ports: NodePorts): NodePorts & { readonly tracer?: Tracer } {
    const tracer = this.tracerOf(name, ports);
    return tracer === undefined ? ports : { ...ports, tracer };
  }

  private zoneOf(machine: string): string | undefined {
    return this.shape.roundTripUs === undefined ? undefined : zoneOf(machine);
  }

  private newWatcher(): ReplicaWatcher {
    return new ReplicaWatcher({
      isDestroyed: ({ nodeId = '', incarnation }) =>
        this.disksLost.has(nodeId) && incarnation !== this.incarnationOf(nodeId),
      mayShrink: () => this.shrinks,
    });
  }

  /** Destroys all servers with their disks, and starts a new cluster at the same addresses. The clients keep running. */
  replace(changes: Pick<ClusterShape, 'shards'>): void {
    this.shape = { ...this.shape, ...changes };
    this.watcher = Object.assign(this.newWatcher(), { leaderChanges: this.watcher.leaderChanges });
    this.joined.clear();
    for (const node of this.servers) {
      node.kill('process');
      node.replaceDisk();
    }
    this.start();
  }

  /** Whether consensus has a leader, and all storage nodes and coordinators are ready. */
  get healthy(): boolean {
    return (
      this.consensus.some((node) => node.host?.host.isLeader === true) &&
      this.storage.every(
        ({ name, host }) => this.absent.has(name) || (host !== undefined && host.obstacle === undefined),
      ) &&
      this.coordinators.every((node) => node.host !== undefined && node.host.obstacle() === undefined)
    );
  }

  /** Returns the name of the machine that leads consensus. */
  leader(): string | undefined {
    return this.consensus.find((node) => node.host?.host.isLeader === true)?.name;
  }

  /** Returns the groups and log positions at which replicas have different states. A correct run has none. */
  diverged(): string[] {
    const digests = new Map<string, Set<string>>();
    const groups = [
      ...this.consensus.map((node) => ({
        name: node.name,
        statuses: node.host === undefined ? [] : [node.host.host.group.status()],
      })),
      ...this.storage.map((node) => ({
        name: node.name,
        statuses: node.host?.statuses().map(({ status }) => status) ?? [],
      })),
    ];
    for (const { name, statuses } of groups) {
      const store = this.stores.get(name);
      for (const { group, appliedThrough } of statuses) {
        if (store === undefined) continue;
        const at = `${group} at ${appliedThrough}`;
        digests.set(at, (digests.get(at) ?? new Set()).add(stateDigest(store, group, prefixOfGroup(group))));
      }
    }
    return [...digests].filter(([, states]) => states.size > 1).map(([at]) => at);
  }

  private async startConsensus(name: string, ports: NodePorts): Promise<ConsensusNode> {
    const mode = this.joined.has(name) ? 'existing' : 'create';
    const tables = await TableStore.open({ ...ports, folder: TABLES_FOLDER, mode });
    this.stores.set(name, tables);
    const storage = this.memberStorageOf(name);
    const node = await ConsensusNode.start({
      nodeId: name,
      incarnation: `${name}-disk`,
      joined: this.joined.has(name),
      initialMembers: this.consensus.map((member) => ({ nodeId: member.name, address: addressOf(member.name) })),
      advertised: { address: addressOf(name), zone: this.zoneOf(name) },
      ...(this.shape.oracleLease === true && { oracleLease: true, leases: { maxClockDriftPpm: 100_000 } }),
      ports,
      store: tables,
      peerTransport: ports.transport,
      clientTransport: ports.transport,
      failed: (error) => this.world.fail(error),
      observer: this.watcher,
      logLimits: this.shape.logLimits,
      maintenance: {
        ...(storage && { storage }),
        ...(this.shape.undisturbed !== true && { digestPeriodUs: AUDIT_PERIOD_US }),
      },
    });
    const { coordination } = node;
    const shape = {
      clusterId: node.cluster.clusterId,
      shards: this.shape.autoSplits === true && this.shape.shards === 1 ? ('auto' as const) : this.shape.shards,
      // Without storage machines, the planner waits for ever.
      foundingStorageNodes: Math.max(1, this.shape.storage),
      initialStoreVersion: this.shape.initialStoreVersion,
    };
    node.tasks.add(new ClusterPlanner({ ...ports, coordination }, shape));
    this.joined.set(name, node.cluster.clusterId);
    addEtcdServices(simulatedServer(ports), node, new Passwords(4));
    serveProbes(ports);
    return node;
  }

  private async startStorage(name: string, ports: NodePorts): Promise<StorageNode> {
    if (this.absent.has(name)) return new Promise<never>(() => undefined);
    serveProbes(ports);
    const transport = withLag(ports, () => this.lagging && this.idleFollower() === name);
    const options: Omit<StorageNodeOptions, 'store'> = {
      nodeId: name,
      incarnation: this.incarnationOf(name),
      clusterId: this.joined.get(name),
      join: (clusterId) => Promise.resolve(void this.joined.set(name, clusterId)),
      advertised: { address: addressOf(name), peerAddress: addressOf(name), zone: this.zoneOf(name) },
      ports: { ...ports, channels: simulatedChannels(ports) },
      peerTransport: transport,
      clientTransport: withLateTimestamps({ ...ports, transport }, () => this.turbulent),
      coordination: this.coordination(ports, 'service'),
      guard: this.users?.guard(ports) ?? openGuard,
      consensus: this.consensusAddresses,
      failed: (error) => this.world.fail(error),
      observer: this.watcher,
      logLimits: this.shape.logLimits,
      shardOptions: { sessionRetentionMs: this.shape.sessionRetentionMs, collectRows: this.shape.collectRows ?? 64 },
      ...(this.shape.checkPeriodUs === undefined ? {} : { checkPeriodUs: this.shape.checkPeriodUs }),
      splitSizeScale: this.shape.splitSizeScale ?? 1,
    };
    const node = await this.createStorage(options, async (onCorruption) => {
      const draws = this.world.draws('engine', `${name}#${this.world.node(name)?.incarnation?.number}`);
      const engine = await openEngine({ ports, clusterId: options.clusterId, mayCompress: true }, draws, onCorruption);
      this.stores.set(name, engine.reader);
      return engine;
    });
    if (this.shape.undisturbed !== true) this.transferLater(node, ports);
    return node;
  }

  /** Returns the name of the first running storage node that leads no shard. */
  private idleFollower(): string | undefined {
    return this.storage.find(({ host }) => host?.statuses().every(({ status }) => status.role === 'follower'))?.host
      ?.nodeId;
  }

  /** Repeatedly asks `node` to transfer the leadership of a random shard. */
  private transferLater(node: StorageNode, ports: NodePorts): void {
    const { random, timers } = ports;
    timers.after(random.below(TRANSFER_US_MAX), () => {
      const group = node.groups.get(random.below(node.routing.cluster ? node.routing.shardCount : this.shape.shards));
      if (this.turbulent) void group?.transferLeadership(`storage-${1 + random.below(this.storage.length)}`);
      this.transferLater(node, ports);
    });
  }

  private startCoordinator(name: string, ports: NodePorts): CoordinatorNode {
    const other = addressOf(name === 'coordinator-1' ? 'coordinator-2' : 'coordinator-1');
    // A coordinator that is not ready answers that nothing has happened. A copy would make that answer false.
    const transport = withSecondCoordinator(ports, other, () => this.turbulent && node.obstacle() === undefined);
    const node: CoordinatorNode = new CoordinatorNode({
      identity: { nodeId: name, incarnation: `${name}-disk`, address: addressOf(name) },
      ports: {
        ...ports,
        transport,
        channels: simulatedChannels(ports),
        coordination: this.coordination(ports, 'service'),
        zone: this.zoneOf(name),
      },
      guard: this.users?.guard(ports) ?? openGuard,
      oracle: this.consensusAddresses,
      fault: (error) => this.world.fail(error),
    });
    node.start();
    serveProbes(ports);
    return node;
  }

  private startClient(name: string, ports: NodePorts): ClientHost {
    const coordination = this.coordination(ports, 'client');
    const transport = withRequestFaults(ports, () => this.turbulent);
    this.admin ??= new StoreAdmin(this.coordination(ports, 'service'));
    const { users } = this;
    const connectAs = (user: string, over = transport, own: Partial<ClientOptions> = { etcd: coordination }): Client =>
      createClient(
        {
          ...ports,
          channels: simulatedChannels(ports),
          transport: over,
          tokens: users?.tokens(user, ports),
          process: PROCESS,
          zone: this.zoneOf(name),
        },
        {
          endpoints: this.consensusAddresses,
          pageRows: PAGE_ROWS,
          warn: () => undefined,
          ...own,
        },
      );
    const client = connectAs('root', users?.tapped(transport));
    const security = users && { users, connectAs };
    return {
      client,
      connectTo: (namespace) => connectAs('root', transport, { namespace }),
      clock: ports.clock,
      security,
      coordination,
      timestamps: client.store.timestamps,
      random: ports.random,
      timers: ports.timers,
    };
  }

  /** Creates the production coordination client on top of the simulated network. */
  coordination(ports: NodePorts, identity: EtcdOptions['identity']): EtcdCoordination {
    return new EtcdCoordination(
      { ...ports, channels: simulatedChannels(ports) },
      { endpoints: this.consensusAddresses, identity },
    );
  }
}
