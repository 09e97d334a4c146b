import type { Row, ScanRange } from '@synod/messages';
import {
  type ClusterRecord,
  type Coordination,
  type NodeRegistration,
  readStoreState,
  type ShardState,
  type SpannedState,
  type StoreState,
  votersOf,
} from '@synod/metadata';
import {
  type CacheOptions,
  type ClientPorts,
  DirectClient,
  emptyRead,
  grownLimit,
  isOverdue,
  MergedScan,
  OrderedSpan,
  readTimestamp,
  RecentReader,
  Routing,
  ShardRouter,
  type SnapshotHold,
  SnapshotHolds,
  TimestampClient,
} from '@synod/routing';
import { type Call, callWithin, conceal, onAbort, type Random, SynodError, UNLIMITED } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { Committer } from './transactions/committer';
import { FutureTimes } from './transactions/future-times';
import { SpreadWrites } from './spread/spread-writes';
import { SnapshotReader } from './transactions/snapshot-reader';
import { TransactionClient } from './transactions/transaction-client';
import { StoreWatches } from './watches/store-watches';
import { type UnwritableShard, unwritableShards } from './write-check';
import { Writes } from './writes';

/** Replicas and leader of one shard. */
export interface ShardStatus {
  readonly shard: ShardId;
  /** Ids of the nodes with a voting replica of the shard. */
  readonly replicas: readonly string[];
  /** Id of the leader; undefined if no leader answered in time. */
  readonly leader: string | undefined;
  /** True if no leader answered, although the shard may have one. Absent if a leader answered, or if the replicas say that there is none. */
  readonly unanswered?: true;
}

export interface ClusterStatus {
  readonly cluster: ClusterRecord;
  readonly nodes: readonly NodeRegistration[];
  readonly shards: readonly ShardStatus[];
  readonly store: SpannedState;
}

export interface PageOptions {
  /** Maximum number of rows in a page. */
  readonly limit: number;
  /** Timestamp at which to read; by default the present. */
  readonly readTs?: Timestamp | undefined;
  /** Whether to read from the last key to the first. */
  readonly reverse?: boolean | undefined;
  /** Whether the values may be left out. */
  readonly keysOnly?: boolean | undefined;
  /** Size at which a page ends; 8 MiB by default. */
  readonly pageBytes?: number;
  /** Whether to leave out expired keys whose deletion is late. A page may then be empty, or exceed the limit. */
  readonly hidesOverdue?: boolean;
  /** Ranges whose rows to leave out; see `KeyPrefix.hidden`. */
  readonly hidden?: readonly ScanRange[] | undefined;
  /** Returns the call that fetches the next page. */
  readonly nextCall?: () => Call;
}

export interface ScanPage {
  /** Rows in the order of the scan. */
  readonly rows: readonly Row[];
  readonly more: boolean;
  readonly readTs: Timestamp;
}

/** Time limit for one request of a scan whose call has no limit. */
const SCAN_TIMEOUT_US = 30_000_000;
/** Time limit for finding the leader of one shard. */
const STATUS_TIMEOUT_US = 3_000_000;
/** Time limit for the replicas of a shard to say that they have no leader. */
const POLL_TIMEOUT_US = 500_000;

/** All parts that one caller needs to use the store, assembled. The parts take checked bytes. */
export class StoreClient<C extends Coordination = Coordination> {
  static {
    conceal(this, 'StoreClient');
  }

  readonly routing: Routing;
  readonly router: ShardRouter;
  readonly timestamps: TimestampClient;
  readonly futureTimes: FutureTimes;
  readonly direct: DirectClient;
  readonly writes: Writes;
  readonly recent: RecentReader;
  readonly holds: SnapshotHolds;
  readonly reader: SnapshotReader;
  readonly transactions: TransactionClient;
  readonly watches: StoreWatches;
  readonly spans: OrderedSpan;
  readonly random: Random;
  private readonly committer: Committer;

  /**
   * Creates a client of a cluster.
   * @param oracle returns the addresses of the timestamp oracle
   * @param options.release cleanup callback, run as the last step of `close`
   */
  constructor(
    readonly coordination: C,
    oracle: () => readonly string[],
    private readonly ports: ClientPorts,
    private readonly options: CacheOptions & { readonly release?: () => void } = {},
  ) {
    this.random = ports.random;
    this.routing = new Routing({ ...ports, coordination });
    this.router = new ShardRouter(ports, this.routing);
    this.timestamps = new TimestampClient(ports, oracle, this.routing);
    this.futureTimes = new FutureTimes(ports, this.timestamps);
    this.committer = new Committer(ports, this.router);
    this.holds = new SnapshotHolds(ports, this.routing.store, this.router);
    this.reader = new SnapshotReader(this.router);
    const { routing, router, reader, timestamps, committer, holds } = this;
    const direct = new DirectClient(ports, router, timestamps);
    this.direct = direct;
    this.transactions = new TransactionClient(ports, { routing, router, reader, timestamps, committer, holds, direct });
    const groups = new SpreadWrites({ ports, router, timestamps, committer, holds, direct });
    this.writes = new Writes({ routing, direct, groups, transactions: this.transactions });
    this.recent = new RecentReader(ports, router, options);
    this.spans = new OrderedSpan(router);
    this.watches = new StoreWatches(ports, { router, timestamps, holds });
  }

  /** Yields the pages of a key range from one snapshot. Protects the snapshot from garbage collection until the iteration ends or aborts. */
  async *pages(
    range: ScanRange,
    {
      limit,
      pageBytes,
      reverse,
      keysOnly,
      hidden,
      hidesOverdue,
      readTs: asked,
      nextCall = () => UNLIMITED,
    }: PageOptions,
  ): AsyncGenerator<ScanPage> {
    let call = nextCall();
    await this.router.ready({ call, timeoutUs: SCAN_TIMEOUT_US });
    let hold: SnapshotHold | undefined;
    const takeSnapshot = async (): Promise<Timestamp> => {
      hold?.release();
      hold = this.holds.hold(await readTimestamp(this.timestamps, asked, 'readTs', call));
      return hold.ts;
    };
    const scan = new MergedScan(this.router, range, {
      limit,
      pageBytes,
      reverse,
      keysOnly,
      hidden,
      // A snapshot of the past needs its protection during the wait too.
      readTs: asked === undefined ? takeSnapshot : await takeSnapshot(),
      timeoutUs: SCAN_TIMEOUT_US,
    });
    const cancelAbort = onAbort(call.signal, () => hold?.release());
    try {
      for (let hiddenCount = 0; ; call = nextCall()) {
        const { rows: stored, more, readTs } = await scan.nextPage(call, grownLimit(limit, hiddenCount));
        const rows = hidesOverdue === true ? stored.filter((row) => !isOverdue(row, readTs)) : stored;
        hiddenCount += stored.length - rows.length;
        yield { rows, more, readTs };
        if (!more) return;
      }
    } finally {
      cancelAbort();
      hold?.release();
    }
  }

  async firstPage(range: ScanRange, options: PageOptions): Promise<ScanPage> {
    const pages = this.pages(range, options);
    const first = await pages.next();
    await pages.return(undefined);
    return first.value as ScanPage;
  }

  /** Returns the running nodes, and the replicas and leader of each shard. Sends a request to every shard. */
  async status(call = UNLIMITED): Promise<ClusterStatus> {
    const cluster = await this.router.ready({ call, timeoutUs: SCAN_TIMEOUT_US });
    const map = await this.router.readMap({ call, timeoutUs: SCAN_TIMEOUT_US });
    const search = this.halfOf(call, STATUS_TIMEOUT_US);
    const leaders = await Promise.all(map.shards.map((shard) => this.leaderOf(shard, search)));
    const store = await readStoreState(this.coordination, call);
    const poll = this.halfOf(call, POLL_TIMEOUT_US);
    const shards = await Promise.all(store.shards.map((_, shard) => this.statusIn(store, shard, leaders[shard], poll)));
    return { cluster, shards, nodes: store.registrations, store };
  }

  /** Returns the replicas and the leader of one shard of the map, and the state of the store that names these replicas. */
  async shardStatus(shard: ShardId, call: Call): Promise<ShardStatus & { readonly store: SpannedState }> {
    const leader = await this.leaderOf(shard, this.halfOf(call, STATUS_TIMEOUT_US));
    const store = await readStoreState(this.coordination, call);
    return { ...(await this.statusIn(store, shard, leader, this.halfOf(call, POLL_TIMEOUT_US))), store };
  }

  /** Returns those of the shards that cannot write. Adds an entry to the log of each, so it is not meant for polling. */
  unwritable(shards: readonly ShardId[]): Promise<UnwritableShard[]> {
    return unwritableShards(this.router, shards);
  }

  /** Closes the client. Requests in progress fail. While a client is open, it keeps the Node process running. */
  close(): void {
    this.holds.close();
    this.timestamps.close();
    this.committer.close();
    this.router.close();
    this.routing.close();
    this.options.release?.();
  }

  /** Returns the limits of one step. A shard without a leader is a result, so a search must leave time for the rest of the call. */
  private halfOf(call: Call, atMostUs: number): Call {
    const { clock } = this.ports;
    return callWithin(clock, Math.min(atMostUs, Math.floor((call.deadlineUs - clock.monotonicUs()) / 2)), call.signal);
  }

  private async statusIn(
    store: StoreState,
    shard: ShardId,
    leader: string | undefined,
    poll: Call,
  ): Promise<ShardStatus> {
    const replicas = votersOf((store.shards[shard] as ShardState).report).map(({ nodeId }) => nodeId);
    const found = { shard, replicas, leader };
    if (leader !== undefined) return found;
    const addresses = replicas.map((id) => store.running.find(({ nodeId }) => nodeId === id)?.address);
    return (await this.router.isLeaderless(shard, addresses, poll)) ? found : { ...found, unanswered: true };
  }

  /** Returns the node id of a shard's leader; undefined if the leader was not found. */
  private async leaderOf(shard: ShardId, call: Call): Promise<string | undefined> {
    try {
      await this.router.send(emptyRead(shard), { call });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      return undefined;
    }
    const address = this.router.leaderOf(shard);
    return this.routing.nodes('storage-shard').find((node) => node.address === address)?.nodeId;
  }
}
