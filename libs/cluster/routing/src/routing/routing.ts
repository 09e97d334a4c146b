import { SLOT_HASH } from '@synod/consistent-hashing';
import {
  avoidedNodes,
  type ClusterRecord,
  type Coordination,
  initialReport,
  NodeDirectory,
  type NodeRegistration,
  type PlacedReplica,
  PlacementView,
  type Service,
  type ShardPlacement,
  type ShardReport,
  type SpanPlacement,
  spansAfter,
  type StoreChange,
  type StoreState,
  storeStateOf,
  StoreView,
} from '@synod/metadata';
import {
  type Cancel,
  OLDER_RELEASE_ADVICE,
  OLDEST_STORE_VERSION,
  type Random,
  storeSupports,
  SynodError,
  type Target,
} from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { type RoutePorts, Routes } from './routes';
import { Zones } from './zones';
import { ShardMap } from './shard-map';

/** The client's view of the cluster: nodes, shards, and the probable leader of each shard. All information may be outdated. */
export class Routing {
  readonly store: StoreView;
  readonly zones: Zones;
  readonly routes: Routes;
  private readonly directory: NodeDirectory;
  private readonly view: PlacementView;
  private readonly shards = new Map<ShardId, Target>();
  private readonly lastAddresses = new Map<string, string>();
  /** Addresses of each shard's voters. Cached until the metadata changes, because reads look for their attesters here. */
  private readonly voters = new Map<ShardId, readonly string[]>();
  private readonly bootstrap: Promise<ClusterRecord>;
  /** Ids of the running storage nodes with a full disk. Cached, because every write checks this list. */
  private fullNodes: readonly NodeRegistration[] | undefined;
  /** Addresses of the sick and the cordoned nodes. Cached, because every commit and every read checks them. */
  private avoided: ReadonlySet<string> = new Set();
  /** Last registration of each member. A sick member often loses it, but still takes calls. */
  private readonly members = new Map<string, NodeRegistration>();
  private readonly coordination: Coordination;
  private hasCluster = false;
  private known: ClusterRecord | undefined;
  private readonly descriptors: SpanPlacement[] = [];
  /** Map of `descriptors`. It is built at its first use, so that splits cost an idle client next to nothing. */
  private knownMap: ShardMap | undefined;
  private mapChange: AbortController | undefined;

  constructor(
    ports: RoutePorts & {
      readonly coordination: Coordination;
      readonly random: Random;
      readonly zone?: string | undefined;
    },
  ) {
    this.directory = new NodeDirectory(ports);
    this.directory.onChange(() => (this.fullNodes = undefined));
    this.coordination = ports.coordination;
    this.directory.onChange(() => this.updateAvoided());
    this.zones = new Zones(this.directory, ports.zone);
    this.routes = new Routes(ports, this.directory);
    this.view = new PlacementView(ports);
    this.store = new StoreView(ports);
    for (const source of [this.directory, this.view]) source.onChange(() => this.voters.clear());
    this.store.onChange((change) => this.follow(change));
    this.bootstrap = this.learnCluster();
    // Callers of `ready` receive the error from the same promise. This handler only prevents an unhandled rejection.
    this.bootstrap.catch(() => undefined);
  }

  /**
   * Waits until the cluster is created, and until its nodes and the store's records have been read. A store version that is too old
   * must be raised first. Returns the cluster's settings.
   * @throws {SynodError} `failed-precondition` if the cluster uses another hash function than this client
   */
  ready(): Promise<ClusterRecord> {
    return this.bootstrap;
  }

  /** Reason why `ready` waits for a cluster that exists, with the remedy; undefined unless its store version is too old. */
  get upgradeObstacle(): string | undefined {
    const { store, directory } = this;
    if (!this.hasCluster || !store.isLoaded || store.ready) return undefined;
    const refused = directory.ready ? directory.refusedNodes().map(({ nodeId }) => nodeId) : [];
    const remedy =
      refused.length > 0
        ? `it stays while older nodes are registered (${refused.join(', ')}), because ${OLDER_RELEASE_ADVICE}`
        : 'upgrade a consensus member, which raises it';
    return `the cluster has store version ${store.settings.storeVersion}, and this release needs ${OLDEST_STORE_VERSION}; ${remedy}`;
  }

  /** Settings of the cluster; undefined until `ready` has resolved. */
  get cluster(): ClusterRecord | undefined {
    return this.known;
  }

  /**
   * Last known owners of all keys.
   * @throws {SynodError} `unavailable` until `ready` has resolved
   */
  get map(): ShardMap {
    if (this.known === undefined)
      throw new SynodError('unavailable', 'the cluster is not bootstrapped yet, or not known here');
    return (this.knownMap ??= new ShardMap(this.known.shardCount, [...this.descriptors]));
  }

  /** Signal that aborts when a newer map replaces the present one. */
  get mapReplaced(): AbortSignal {
    return (this.mapChange ??= new AbortController()).signal;
  }

  /** Returns a map with every shard that was founded before this call. */
  async readMap(): Promise<ShardMap> {
    this.learnSpans(await this.store.readSpans());
    return this.map;
  }

  /** Number of known shards, hashed and ordered. */
  get shardCount(): number {
    return (this.known?.shardCount ?? this.map.hashedCount) + this.descriptors.length;
  }

  /** Reports whether a shard may have been founded since the map was last updated. */
  mayBeNew(shard: ShardId): boolean {
    return shard >= (this.known?.shardCount ?? Infinity) + this.descriptors.length;
  }

  /** Reports whether a node is sick or cordoned. */
  readonly avoids = (address: string): boolean => this.avoided.has(address);

  shardOf(key: Uint8Array): ShardId {
    return this.map.shardOf(key);
  }

  /**
   * Returns the `Target` for requests to a shard's leader. All callers share one `Target` per shard, because it caches the leader's
   * address.
   */
  shard(shard: ShardId): Target {
    let known = this.shards.get(shard);
    if (known === undefined) {
      known = { name: `shard ${shard}`, candidates: () => this.addressesOf(shard), led: true, leader: undefined };
      this.shards.set(shard, known);
    }
    return known;
  }

  /** Returns the address at which the search for a shard's leader begins; empty if no node of the shard is known. */
  firstNodeOf(shard: ShardId): string {
    return this.shard(shard).leader ?? this.addressesOf(shard)[0] ?? '';
  }

  /**
   * Returns the destination for one request to any replica of a shard. The replica may redirect the request to the leader.
   * @param salt random number that selects the first of the nearest replicas
   */
  anyReplica(shard: ShardId, salt: number): Target {
    return {
      ...this.shard(shard),
      candidates: () => this.zones.nearestFirst(rotated(this.addressesOf(shard), salt)),
      leader: undefined,
      avoids: this.avoids,
    };
  }

  /**
   * Returns a `Target` that can route a request to any node of a service.
   * @param salt random number that selects the first node to try
   */
  service(service: Service, salt: number): Target {
    let known: readonly string[] = [];
    const refresh = (): void => {
      const registered = this.candidates(service);
      // After an outage of the consensus service, the registrations of running nodes may have expired.
      if (registered.length > 0) known = rotated(registered, salt);
    };
    refresh();
    this.directory.onChange(refresh);
    return { name: service, candidates: () => known, led: false, leader: undefined, avoids: this.avoids };
  }

  /** Returns the initial members of a shard; undefined while they are unknown. */
  placementOf(shard: ShardId): ShardPlacement | undefined {
    return this.view.placementOf(shard) ?? (this.known && this.descriptors[shard - this.known.shardCount]);
  }

  /** Returns the last known members of a shard, learners included. */
  membersOf(shard: ShardId): readonly PlacedReplica[] {
    return (this.store.reportOf(shard) ?? this.placementOf(shard))?.members ?? [];
  }

  /** Returns the id of a node that has a replica of the shard and a full disk; undefined if there is none. */
  fullNodeOf(shard: ShardId): string | undefined {
    return this.fullAmong(this.membersOf(shard))[0]?.nodeId;
  }

  /**
   * Returns the id of a full node that keeps a shard from accepting new data: the voters with room are no majority, or the node runs a
   * release that would go on writing. Only the shard's leader also knows which voters are down.
   */
  blockerOf(shard: ShardId): string | undefined {
    if ((this.fullNodes ??= this.findFullNodes()).length === 0) return undefined;
    const members = this.reportOf(shard)?.members ?? [];
    const older = this.fullAmong(members).find(
      ({ storeVersion = 1 }) => !storeSupports(storeVersion, 'absent-when-full'),
    );
    const voters = members.filter(({ learner }) => !learner);
    const full = this.fullAmong(voters);
    return (older ?? (2 * full.length >= voters.length ? full[0] : undefined))?.nodeId;
  }

  /** Returns the last known members and leader of a shard; undefined while the shard is unknown. */
  reportOf(shard: ShardId): ShardReport | undefined {
    const report = this.store.reportOf(shard);
    if (report !== undefined) return report;
    const placement = this.placementOf(shard);
    return placement && initialReport(placement);
  }

  /** Returns the cached state of the whole store; undefined until the state has been read. */
  storeState(): StoreState | undefined {
    const bootstrapped = this.store.ready && this.directory.ready ? this.view.bootstrapped() : undefined;
    return bootstrapped && storeStateOf(this.store, bootstrapped.placements, this.nodes('storage-shard'));
  }

  /** Returns the addresses at which to try a service. An empty list proves nothing, because the nodes may not be known yet. */
  candidates(service: Service): string[] {
    return this.directory.candidates(service).map(({ address }) => address);
  }

  /** @throws {SynodError} `unavailable` if the nodes are not known yet; never after `ready` has resolved */
  nodes(service?: Service): NodeRegistration[] {
    return this.directory.nodes(service);
  }

  find(service: Service, nodeId: string): NodeRegistration | undefined {
    return this.directory.find(service, nodeId);
  }

  /** Reports whether a node is registered with a release that is too old. */
  refuses(service: Service, nodeId: string): boolean {
    return this.directory.refuses(service, nodeId);
  }

  /** Reports whether a storage node is registered and has found no corruption. */
  serves(nodeId: string): boolean {
    const node = this.find('storage-shard', nodeId);
    return node !== undefined && node.corrupt !== true;
  }

  onChange(listener: () => void): Cancel {
    const cancels = [this.directory.onChange(listener), this.view.onChange(listener)];
    return () => cancels.forEach((cancel) => cancel());
  }

  onRestart(listener: (node: NodeRegistration) => void): Cancel {
    return this.directory.onRestart(listener);
  }

  close(): void {
    this.routes.close();
    this.directory.close();
    this.view.close();
    this.store.close();
  }

  private fullAmong(members: readonly PlacedReplica[]): NodeRegistration[] {
    this.fullNodes ??= this.findFullNodes();
    return this.fullNodes.filter((full) => members.some(({ nodeId }) => nodeId === full.nodeId));
  }

  private findFullNodes(): NodeRegistration[] {
    return this.directory.candidates('storage-shard').filter(({ full }) => full === true);
  }

  private async learnCluster(): Promise<ClusterRecord> {
    const { cluster } = await this.view.whenBootstrapped();
    if (cluster.hash !== SLOT_HASH) {
      throw new SynodError(
        'failed-precondition',
        `the cluster maps keys to shards by ${cluster.hash}, this release by ${SLOT_HASH}: use the cluster's release`,
      );
    }
    this.hasCluster = true;
    // The three views load independently. One that is late would show no nodes, no splits and the default settings.
    if (!this.directory.ready) await this.directory.waitFor(() => true);
    if (!this.store.ready) await this.store.waitFor(() => true);
    this.known = cluster;
    this.learnSpans(spansAfter(cluster.shardCount, this.store));
    return cluster;
  }

  private updateAvoided(): void {
    const registered = this.directory.candidates();
    for (const node of registered) if (node.service === 'consensus') this.members.set(node.nodeId, node);
    const missing = [...this.members.values()].filter(({ nodeId }) => this.find('consensus', nodeId) === undefined);
    // The reports in an expired registration are outdated.
    const known = [...registered, ...missing.map((member) => ({ ...member, sickPeers: undefined }))];
    const avoided = new Set(avoidedNodes(known, this.store.settings.cordoned).map(({ address }) => address));
    if (avoided.symmetricDifference(this.avoided).size === 0) return;
    this.avoided = avoided;
    this.coordination.avoid?.(this.avoids);
  }

  private follow({ shards, hasSpans }: StoreChange): void {
    if (shards === undefined) this.updateAvoided();
    if (shards === undefined) this.voters.clear();
    else for (const shard of shards) this.voters.delete(shard);
    if (!hasSpans || this.known === undefined) return;
    this.learnSpans(
      shards?.flatMap((shard) => this.store.spanOf(shard) ?? []) ?? spansAfter(this.known.shardCount, this.store),
    );
  }

  /** Adopts the descriptors that are news. Descriptors are only ever added, in order, and change once, when their split ends. */
  private learnSpans(descriptors: readonly SpanPlacement[]): void {
    if (this.known === undefined) return;
    for (const descriptor of descriptors) {
      const index = descriptor.shard - this.known.shardCount;
      const endsSplit = this.descriptors[index]?.pending === true && descriptor.pending !== true;
      if (index !== this.descriptors.length && !endsSplit) continue;
      // A split that ends before its parent's own belongs to a cluster that has replaced ours. Its nodes refuse our requests, and say why.
      const { parent = 0, pending } = descriptor;
      if (pending !== true && this.descriptors[parent - this.known.shardCount]?.pending === true) continue;
      this.descriptors[index] = descriptor;
      this.mapChange?.abort();
      this.knownMap = this.mapChange = undefined;
      this.voters.delete(descriptor.shard);
    }
  }

  /** Returns the last known address of each voter of a shard. The reported leader comes first. */
  private addressesOf(shard: ShardId): readonly string[] {
    let addresses = this.voters.get(shard);
    if (addresses === undefined) this.voters.set(shard, (addresses = this.findAddresses(shard)));
    return addresses;
  }

  private findAddresses(shard: ShardId): string[] {
    const report = this.reportOf(shard);
    if (report === undefined) return [];
    const voters = report.members.filter(({ learner }) => !learner).map(({ nodeId }) => nodeId);
    return [...new Set([report.leader, ...voters])].flatMap((nodeId) => {
      const address = this.directory.find('storage-shard', nodeId)?.address;
      if (address !== undefined) this.lastAddresses.set(nodeId, address);
      return address ?? this.lastAddresses.get(nodeId) ?? [];
    });
  }
}

function rotated(addresses: readonly string[], salt: number): string[] {
  const first = addresses.length === 0 ? 0 : salt % addresses.length;
  return [...addresses.slice(first), ...addresses.slice(0, first)];
}
