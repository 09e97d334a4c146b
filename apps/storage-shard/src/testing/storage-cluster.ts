import { type Guard, openGuard } from '@synod/access';
import { Routing, ShardRouter, TimestampClient } from '@synod/routing';
import { SLOT_HASH } from '@synod/consistent-hashing';
import { DEFAULT_LOG_LIMITS, type LogLimits } from '@synod/groups';
import { MemoryCoordination } from '@synod/metadata/testing';
import { type Coordination, LOGICAL_BITS, Planner } from '@synod/metadata';
import { oracleProtocol, type StorageRequest, type StorageResponse } from '@synod/messages';
import { serveRequests } from '@synod/runtime';
import type { NodePorts, SimNode, World } from '@synod/simulation';
import type { ShardId } from '@synod/two-phase-commit';
import { CHECK_PERIOD_US } from '../maintenance/consistency/consistency-checks';
import { StorageNode } from '../node/storage-node';
import type { StorageNodeOptions } from '../maintenance/node-options';

export const BACKLOG_BYTES = 1 << 20;

/** Simulated cluster with three storage nodes, a timestamp oracle and a client. The coordination store is in memory and never fails. */
export class StorageCluster {
  readonly coordination = new MemoryCoordination();
  readonly nodes: SimNode<StorageNode>[] = [];
  readonly planner: SimNode<Planner>;
  /** Incarnation (data folder id) of each node that has lost a disk, by node id. */
  readonly incarnations = new Map<string, string>();
  /** Cluster id in the data folder of each node, by node id. */
  readonly joined = new Map<string, string>();
  /** Error messages of the nodes that refused to start. The keys of the map are node ids. */
  readonly refusals = new Map<string, string>();
  /** Ids of the nodes whose stores cannot finish a flush. */
  readonly stalled = new Set<string>();
  /** Ports of each node's latest process, by node id. */
  readonly ports = new Map<string, NodePorts>();
  private readonly client: SimNode<{ routing: Routing; router: ShardRouter; timestamps: TimestampClient }>;

  constructor(
    readonly world: World,
    readonly shardCount: number,
    private readonly logLimits: LogLimits = { ...DEFAULT_LOG_LIMITS, backlogBytes: BACKLOG_BYTES },
    private readonly checkPeriodUs = CHECK_PERIOD_US,
    private readonly guardOf: (ports: NodePorts) => Guard = () => openGuard,
  ) {
    for (const name of ['s1', 's2', 's3']) this.addNode(name);
    const oracle = world.addNode('n1', (ports) => serveTimestamps(ports));
    this.planner = world.addNode('planner', (ports) => this.makePlanner(ports));
    this.client = world.addNode('client', (ports) => this.makeClient(ports), { role: 'client' });
    for (const node of [oracle, this.planner, this.client, ...this.nodes]) node.start();
  }

  /** Adds a machine for a storage node, without starting the node. */
  addNode(name: string): SimNode<StorageNode> {
    const node = this.world.addNode<StorageNode>(name, (ports) =>
      this.makeStorage(name, ports, this.incarnationOf(name)),
    );
    this.nodes.push(node);
    return node;
  }

  /** Routing information that the test client uses. */
  get routing(): Routing {
    return (this.client.host as { routing: Routing }).routing;
  }

  storeOf(name: string): NodePorts['store'] {
    return (this.ports.get(name) as NodePorts).store;
  }

  incarnationOf(name: string): string {
    return this.incarnations.get(name) ?? `${name}-disk`;
  }

  /** Runs the simulation until every running node is ready. */
  async ready(): Promise<void> {
    const running = (): SimNode<StorageNode>[] => this.nodes.filter((node) => node.state === 'running');
    const done = await this.world.run(() =>
      running().every((node) => node.host !== undefined && node.host.obstacle === undefined),
    );
    expect(done).toBe(true);
  }

  /** Sends a request and runs the simulation until the answer arrives. */
  async ask(request: StorageRequest): Promise<StorageResponse> {
    const { router } = this.client.host as { router: ShardRouter };
    let settled: { value: StorageResponse } | { error: unknown } | undefined;
    router.send(request).then(
      (value) => (settled = { value }),
      (error: unknown) => (settled = { error }),
    );
    await this.world.run(() => settled !== undefined);
    if (settled === undefined) throw new Error('no answer');
    if ('error' in settled) throw settled.error;
    return settled.value;
  }

  async now(): Promise<bigint> {
    const { timestamps } = this.client.host as { timestamps: TimestampClient };
    let ts: bigint | undefined;
    void timestamps.next().then((next) => (ts = next));
    await this.world.run(() => ts !== undefined);
    return ts as bigint;
  }

  /** Advances the oracle by some milliseconds. The oracle has no clock, and otherwise advances only by the timestamps that it issues. */
  advanceOracle(ms: number): void {
    (this.world.node('n1').host as ReturnType<typeof serveTimestamps>).skip(BigInt(ms) << LOGICAL_BITS);
  }

  /** Returns a key that belongs to the shard. Different values of `salt` give different keys. */
  keyOf(shard: ShardId, salt = ''): string {
    const { routing } = this;
    for (let n = 0; ; n++) if (routing.shardOf(Buffer.from(`${salt}${n}`)) === shard) return `${salt}${n}`;
  }

  leaderOf(shard: ShardId): SimNode<StorageNode> | undefined {
    return this.nodes.find((node) =>
      node.host?.statuses().some((each) => each.shard === shard && each.status.role === 'leader'),
    );
  }

  inDoubt(): number {
    const counts = this.nodes.flatMap((node) => node.host?.statuses() ?? []);
    return counts.reduce((sum, { inDoubtCount }) => sum + inDoubtCount, 0);
  }

  private async makeStorage(name: string, ports: NodePorts, incarnation: string): Promise<StorageNode> {
    this.ports.set(name, ports);
    const flush = async (): Promise<void> => {
      while (this.stalled.has(name)) await new Promise<void>((resolve) => ports.timers.after(50_000, resolve));
      await ports.store.flush();
    };
    const options: StorageNodeOptions = {
      nodeId: name,
      incarnation,
      clusterId: this.joined.get(name),
      join: (clusterId) => {
        this.joined.set(name, clusterId);
        return Promise.resolve();
      },
      advertised: { address: `${name}:2500`, peerAddress: `${name}:2600` },
      ports,
      store: Object.assign(ports.pointStore, { flush }),
      logLimits: this.logLimits,
      checkPeriodUs: this.checkPeriodUs,
      peerTransport: ports.transport,
      clientTransport: ports.transport,
      coordination: this.coordinationOf(ports),
      guard: this.guardOf(ports),
      consensus: ['n1:2379'],
      failed: (error) => this.world.fail(error),
    };
    const node = new StorageNode(options);
    void node.start().catch((error: unknown) => this.refusals.set(name, (error as Error).message));
    return Promise.resolve(node);
  }

  /**
   * Returns the coordination store as one process sees it. Answers and events are delivered through the process's timers, so a dead process
   * receives nothing.
   */
  private coordinationOf({ timers }: NodePorts): Coordination {
    const { coordination } = this;
    const turn = (): Promise<void> => new Promise((resolve) => timers.after(0, resolve));
    return {
      range: (key, end) => coordination.range(key, end).finally(turn),
      transaction: (request) => coordination.transaction(request).finally(turn),
      grantLease: (seconds) => coordination.grantLease(seconds).finally(turn),
      keepLeaseAlive: (lease) => coordination.keepLeaseAlive(lease).finally(turn),
      revokeLease: (lease) => coordination.revokeLease(lease).finally(turn),
      watch: (range, handler) => {
        let delivered = Promise.resolve();
        return coordination.watch(range, {
          ...handler,
          events: (...batch) => void (delivered = delivered.then(turn).then(() => handler.events(...batch))),
        });
      },
    };
  }

  private makePlanner(ports: NodePorts): Planner {
    const coordination: Coordination = this.coordination;
    const cluster = { clusterId: 'c1', shardCount: this.shardCount, hash: SLOT_HASH };
    const planner = new Planner(
      { ...ports, coordination },
      { cluster, bootstrapNodes: 3, replicas: 3, graceUs: 60_000_000 },
    );
    planner.start();
    return planner;
  }

  private makeClient(ports: NodePorts) {
    const routing = new Routing({ ...ports, coordination: this.coordination });
    const router = new ShardRouter(ports, routing);
    return { routing, router, timestamps: new TimestampClient(ports, () => ['n1:2379']) };
  }
}

function serveTimestamps(ports: NodePorts): { readonly issued: () => bigint; readonly skip: (count: bigint) => void } {
  let last = 0n;
  serveRequests(
    ports,
    oracleProtocol(),
    (request) => {
      const count = request.kind === 'timestamps' ? request.count : 0;
      const first = last + 1n;
      last += BigInt(count);
      return Promise.resolve({ kind: 'timestamps', first, count });
    },
    { inflightMax: 1_000 },
  );
  return { issued: () => last, skip: (count) => void (last += count) };
}
