import type { Guard } from '@synod/access';
import type { Budget } from '@synod/dispatch';
import type { LogLimits, NodeId, ReplicationObserver, ReplicationTimes } from '@synod/groups';
import type { Coordination } from '@synod/metadata';
import type {
  Channels,
  Clock,
  Disk,
  Log,
  PointStore,
  Probes,
  Random,
  RequestObserver,
  Scheduler,
  Timers,
  Tracer,
  Transport,
} from '@synod/runtime';
import type { NodeAccounts } from '../requests/accounts/node-accounts';
import type { ShardHostOptions } from '../leader/options';
import type { WatchLimits } from '../requests/watches/node-watches';

export interface StorageNodeOptions {
  readonly nodeId: NodeId;
  /** Random id of the data folder, created together with the folder. */
  readonly incarnation: string;
  /** Id of the cluster to which this data folder belongs; undefined for a new folder. */
  readonly clusterId: string | undefined;
  /** Id of the cluster that the folder belonged to before a quarantine. */
  readonly returnsTo?: string | undefined;
  /** Writes the cluster id to the data folder durably. */
  readonly join: (clusterId: string) => Promise<void>;
  /** Records the cluster's store version in the data folder, so that the folder is not handed to a release that is too old. */
  readonly recordStoreVersion?: (storeVersion: number) => Promise<void>;
  /** Records in the data folder that the cluster has an ordered shard. */
  readonly recordOrderedShard?: (shard: number) => Promise<void>;
  /** Addresses at which other nodes and clients reach this node, and the node's zone and weight for the planner. Final from `start` on. */
  readonly advertised: {
    readonly address: string;
    readonly peerAddress: string;
    readonly httpAddress?: string;
    readonly zone?: string | undefined;
    readonly weight?: number;
  };
  readonly ports: {
    /** Channels on which a broken link is probed. Without them, no connection is relayed. */
    readonly channels?: Channels | undefined;
    readonly clock: Clock;
    readonly timers: Timers;
    readonly random: Random;
    readonly disk: Disk;
    readonly log: Log;
    readonly probes: Probes;
    readonly scheduler: Scheduler;
    readonly tracer?: Tracer | undefined;
    readonly requests?: RequestObserver | undefined;
  };
  readonly store: PointStore;
  /** Free space on the node's disk, and the number of bytes to keep free. If absent, the disk is never full. */
  readonly space?: { freeBytes(): Promise<number>; readonly reserveBytes: number };
  /** Pause between two comparisons of the replicas of all shards that this node leads. */
  readonly checkPeriodUs?: number;
  /** Factor for the sizes at which shards split, so that a simulation reaches the defaults with little data. */
  readonly splitSizeScale?: number;
  /** Network transport between the replicas of a shard. */
  readonly peerTransport: Transport;
  /** Separate transport for snapshot transfers. Defaults to `peerTransport`. */
  readonly bulkTransport?: Transport;
  /** Transport for requests from clients, coordinators and other shards. Simulations reuse `peerTransport`. */
  readonly clientTransport: Transport;
  readonly guard: Guard;
  readonly coordination: Coordination;
  /** Initial addresses of the consensus members. The node uses them until it learns the current ones. */
  readonly consensus: readonly string[];
  /** Called once if the log or the store fails. The node must then stop. */
  readonly failed: (error: unknown) => void;
  /** Called after the node has applied log entries. */
  readonly applied?: () => void;
  /** Called for each answered request that the accounts record. */
  readonly answered?: NodeAccounts['record'];
  readonly times?: ReplicationTimes;
  readonly logLimits?: LogLimits;
  readonly observer?: ReplicationObserver;
  readonly dispatchBudget?: Budget;
  readonly watchLimits?: WatchLimits;
  readonly shardOptions?: Partial<ShardHostOptions>;
}
