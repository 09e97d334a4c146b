import {
  type ClusterRecord,
  type Coordination,
  type NodeRegistration,
  readStoreState,
  type StoreState,
  votersOf,
} from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { ShardId, Timestamp, TxnHandle } from '@synod/two-phase-commit';
import { Committer, type AttemptOutcome } from './transactions/committer';
import { DirectClient } from './key-value/direct-client';
import { KeyValueClient } from './key-value/key-value-client';
import type { ClientPorts } from './ports';
import { type CacheOptions, RecentReader } from './key-value/recent-reader';
import { Routing } from './routing/routing';
import { ShardRouter } from './routing/shard-router';
import { SnapshotHolds } from './snapshot-holds';
import { SnapshotReader } from './transactions/snapshot-reader';
import { TimestampClient } from './timestamp-client';
import type { Transaction } from './transactions/transaction';
import { TransactionClient, type Committed, type TransactionOptions } from './transactions/transaction-client';

/** Replicas and leader of one shard. */
export interface ShardStatus {
  readonly shard: ShardId;
  /** Ids of the nodes with a voting replica of the shard. */
  readonly replicas: readonly string[];
  /** Id of the leader; undefined if no leader answered in time. */
  readonly leader: string | undefined;
}

export interface ClusterStatus {
  readonly cluster: ClusterRecord;
  readonly nodes: readonly NodeRegistration[];
  readonly shards: readonly ShardStatus[];
  readonly store: StoreState;
}

/** Time limit for finding the leader of one shard. */
const STATUS_TIMEOUT_US = 3_000_000;

/** Client of a cluster. Reads and writes keys, runs transactions, and returns the status of the cluster. */
export class StoreClient<C extends Coordination = Coordination> {
  readonly kv: KeyValueClient;
  readonly routing: Routing;
  readonly router: ShardRouter;
  readonly timestamps: TimestampClient;
  readonly direct: DirectClient;
  readonly recent: RecentReader;
  readonly holds: SnapshotHolds;
  private readonly committer: Committer;
  private readonly transactions: TransactionClient;

  /**
   * Creates a client of a cluster.
   * @param oracle returns the addresses of the timestamp oracle
   * @param release cleanup callback, run as the last step of `close`
   */
  constructor(
    readonly coordination: C,
    oracle: () => readonly string[],
    ports: ClientPorts,
    private readonly release: () => void = () => undefined,
    cache: CacheOptions = {},
  ) {
    this.routing = new Routing({ ...ports, coordination });
    this.router = new ShardRouter(ports, this.routing);
    this.timestamps = new TimestampClient(ports, oracle);
    this.committer = new Committer(ports, this.routing);
    this.holds = new SnapshotHolds(ports, this.routing.store, this.router);
    const reader = new SnapshotReader(this.routing, this.router);
    const { routing, router, timestamps, committer, holds } = this;
    this.transactions = new TransactionClient(ports, { routing, router, reader, timestamps, committer, holds });
    this.direct = new DirectClient(ports, routing, router, timestamps);
    this.recent = new RecentReader(ports, routing, router, cache);
    this.kv = new KeyValueClient({
      routing,
      router,
      reader,
      timestamps,
      holds,
      direct: this.direct,
      recent: this.recent,
    });
  }

  /** Runs `work` as a strictly serializable transaction, and returns the result of `work`. See `TransactionClient.run`. */
  async transaction<T>(work: (transaction: Transaction) => Promise<T>, options?: TransactionOptions): Promise<T> {
    return (await this.execute(work, options)).value;
  }

  /** Runs `work` as a transaction. Returns the result of `work`, the timestamp of the transaction and the number of attempts. */
  execute<T>(work: (transaction: Transaction) => Promise<T>, options?: TransactionOptions): Promise<Committed<T>> {
    return this.transactions.run(work, options);
  }

  /** Runs `work` as a read-only transaction, and returns the result of `work`. See `TransactionClient.read`. */
  async snapshot<T>(work: (transaction: Transaction) => Promise<T>, at?: Timestamp, timeoutUs?: number): Promise<T> {
    return (await this.transactions.read(work, at, timeoutUs)).value;
  }

  /** Returns the final outcome of a transaction after an `OutcomeUnknownError`. See `TransactionClient.outcome`. */
  outcome(txn: TxnHandle, attempt: number, timeoutUs?: number): Promise<AttemptOutcome> {
    return this.transactions.outcome(txn, attempt, timeoutUs);
  }

  /** Returns the running nodes, and the replicas and leader of each shard. Sends a request to every shard. */
  async status(): Promise<ClusterStatus> {
    const cluster = await this.routing.ready();
    const leaders = await Promise.all(Array.from({ length: cluster.shardCount }, (_, shard) => this.leaderOf(shard)));
    const store = await readStoreState(this.coordination);
    const shards = store.shards.map(({ report }, shard) => ({
      shard,
      replicas: votersOf(report).map(({ nodeId }) => nodeId),
      leader: leaders[shard],
    }));
    return { cluster, shards, nodes: store.registrations, store };
  }

  /** Closes the client. Requests in progress fail. While a client is open, it keeps the Node process running. */
  close(): void {
    this.holds.close();
    this.timestamps.close();
    this.committer.close();
    this.router.close();
    this.routing.close();
    this.release();
  }

  /** Returns the node id of a shard's leader; undefined if the leader was not found. */
  private async leaderOf(shard: ShardId): Promise<string | undefined> {
    try {
      const nothing = { kind: 'read', shard, keys: [], readTs: 0n } as const;
      await this.router.request(shard, nothing, { timeoutUs: STATUS_TIMEOUT_US });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      return undefined;
    }
    const address = this.router.leaderOf(shard);
    return this.routing.nodes('storage-shard').find((node) => node.address === address)?.nodeId;
  }
}
