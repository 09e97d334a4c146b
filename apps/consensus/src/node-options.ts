import type { LeaseOptions, LogLimits, NodeId, ReplicationObserver, ReplicationTimes } from '@synod/groups';
import type {
  Clock,
  Disk,
  Log,
  Probes,
  Random,
  RequestObserver,
  Scheduler,
  Store,
  Timers,
  Tracer,
  Transport,
} from '@synod/runtime';
import type { Security } from './auth/security';
import type { TokenProvider } from './auth/token-provider';
import type { MaintenanceOptions } from './coordination-host';
import type { InitialMember } from './membership/bootstrap';
import type { RequestLimits } from './state/request-check';

/** Identity and settings of a consensus node, and its interfaces to clock, disk, network and store. */
export interface ConsensusNodeOptions {
  readonly nodeId: NodeId;
  /** Random id of this node's data folder. If the data is lost, the folder gets a new id. */
  readonly incarnation: string;
  /** Whether the node has already joined the cluster with this data folder. */
  readonly joined: boolean;
  /** Initial members with their peer addresses, including this node. The list is the same on every member. */
  readonly initialMembers: readonly InitialMember[];
  /**
   * Whether this node joins a running cluster. Its address must already be in the member list. Ignored if the data folder already belongs
   * to a member.
   */
  readonly joins?: boolean;
  /** Id of the cluster that this node must rejoin. Set only when the node is recovering from data corruption. */
  readonly returnsTo?: string;
  /** Highest store version that the data folder has recorded. Peers that do not support it are refused. */
  readonly storeVersion?: number | undefined;
  /** Records the cluster's store version in the data folder. */
  readonly recordStoreVersion?: (storeVersion: number) => Promise<void>;
  /** Token of the cluster (`--initial-cluster-token`), the same on all initial members. */
  readonly token?: string;
  /** Scheme of the peer URLs in the member list. Must be `https` if `peerTransport` uses TLS. */
  readonly peerScheme?: 'http' | 'https';
  /** Addresses at which clients and monitoring can reach this node. */
  readonly advertised: {
    readonly zone?: string | undefined;
    readonly address: string;
    readonly clientUrls?: readonly string[];
    readonly httpAddress?: string;
  };
  readonly ports: {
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
  readonly store: Store;
  /** Creates the provider of auth tokens. The default, `SimpleTokens`, replicates random tokens through the log. */
  readonly tokens?: (clusterId: string, majority: Pick<Clock, 'wallMs'>) => TokenProvider;
  /** Logs for audit entries and rejected calls. Present only in a secure cluster, where every caller must authenticate. */
  readonly security?: Security | undefined;
  /** Whether a client without a token is identified by the name in its certificate. The default is false. */
  readonly certificatesName?: boolean;
  /** Transport for messages between the members. */
  readonly peerTransport: Transport;
  /** Separate transport for snapshots between the members. The default is `peerTransport`. */
  readonly bulkTransport?: Transport;
  /** Separate transport for renewals and read barriers on their way to the leader. The default is `peerTransport`. */
  readonly urgentTransport?: Transport;
  /** Transport for timestamp requests of clients. In simulation, this is `peerTransport`. */
  readonly clientTransport: Transport;
  /** Called once if the log or the store fails, or if this member was removed from the cluster. The process must then end. */
  readonly failed: (error: unknown) => void;
  /** Called once if this member's state differs from the state of a majority. */
  readonly stateDiffers?: () => void;
  readonly maintenance?: MaintenanceOptions;
  readonly times?: ReplicationTimes;
  readonly logLimits?: LogLimits;
  /** Options for the leader lease. The lease lets the leader answer linearizable reads without contacting a majority. */
  readonly leases?: LeaseOptions;
  /** Whether the leader lease also confirms timestamps. Has an effect only with `leases`. */
  readonly oracleLease?: boolean;
  readonly limits?: RequestLimits;
  /** Interval between the progress notifications of a quiet watch. The default is 10 minutes. */
  readonly watchProgressUs?: number | undefined;
  /** Whether to reject membership changes that could leave the cluster without a quorum. The default is true. */
  readonly strictReconfigCheck?: boolean;
  readonly observer?: ReplicationObserver;
}
