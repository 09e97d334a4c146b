import {
  type Messaging,
  type Ballot,
  DEFAULT_LIMITS,
  type Delivery,
  type Envelope,
  type Instance,
  type ReplicaRecord,
  type Effects,
  type Input,
  type Replica,
} from '@synod/paxos';
import type { Clock, Disk, Log, PointStore, Probes, Random, Timers, Tracer, Transport } from '@synod/runtime';
import type { GroupId, Member, GroupConfiguration } from './api';
import type { ServiceReach } from './service-reach';
import type { Identity, PeerProtocol } from './links/peer-link';
import type { PeerRelease } from './links/peer-messages';

export interface ReplicaHostPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly disk: Disk;
  readonly transport: Transport;
  /** Separate transport for snapshots, so that large transfers do not delay heartbeats. Default: `transport`. */
  readonly bulkTransport?: Transport;
  readonly log: Log;
  readonly probes: Probes;
  readonly tracer?: Tracer | undefined;
}

/** Periods and timeouts of replication, in microseconds. */
export interface ReplicationTimes {
  /** Period between two heartbeats to each peer while a leader is in doubt. Otherwise the period is `quietHeartbeatUs`. */
  readonly heartbeatUs: number;
  /** Tick interval while a replica is waiting for replies. Ticks drive retransmission. */
  readonly tickUs: number;
  /** Base election timeout. The actual timeout is randomized between one and two times this value. */
  readonly electionTimeoutUs: number;
  /** Interval between flushes of the store. After a crash, the node replays unflushed changes from its log. */
  readonly flushUs: number;
}

export const DEFAULT_TIMES: ReplicationTimes = {
  heartbeatUs: 100_000,
  tickUs: 50_000,
  electionTimeoutUs: 1_000_000,
  flushUs: 1_000_000,
};

/**
 * Returns the period between two heartbeats while no leader is in doubt: a quarter of the election timeout. The period is at most three
 * times the configured one, because a peer may have a shorter election timeout than this node.
 */
export function quietHeartbeatUs({ heartbeatUs, electionTimeoutUs }: ReplicationTimes): number {
  return Math.max(heartbeatUs, Math.min(3 * heartbeatUs, Math.floor(electionTimeoutUs / 4)));
}

/** Limits for the size of the log. `segmentBytes` applies to the files on disk. The other limits apply to memory. */
export interface LogLimits {
  /**
   * Size of one log segment, in bytes. Larger segments make a restart slower, because the node must read more of the log. Smaller segments
   * need more syncs.
   */
  readonly segmentBytes: number;
  /** Maximum number of applied instances that a group keeps in memory for lagging members. A member that lags further needs an archive or a snapshot. */
  readonly tailInstances: number;
  /** Size limit for a group's in-memory cache of applied log entries, in bytes. */
  readonly tailBytes: number;
  /**
   * Number of flushes for which a flushed entry stays in memory, whatever the two limits above say. A member that crashes needs the entries
   * since its last flush, and its silence shows only after an election timeout. Default: 0.
   */
  readonly tailFlushes?: number;
  /** Maximum size of the votes that a lagging replica keeps in memory, in bytes. */
  readonly behindBytes?: number;
  /** Maximum size of the data that waits for the node's disk, in bytes. Default: `DEFAULT_BACKLOG_BYTES`. */
  readonly backlogBytes?: number;
}

export const DEFAULT_BACKLOG_BYTES = 64 << 20;

export const DEFAULT_LOG_LIMITS: LogLimits = {
  segmentBytes: 16 << 20,
  tailInstances: DEFAULT_LIMITS.tailInstances,
  tailBytes: DEFAULT_LIMITS.tailBytes,
};

export interface LeaseOptions {
  /** Maximum drift of a member's monotonic clock, in parts per million. The clock may be too fast or too slow. */
  readonly maxClockDriftPpm: number;
}

/** State of a replica after a restart, as recovered from the log and the store. */
export interface RecoveredState {
  /** Highest ballot that the replica has promised, according to the log. */
  readonly promised: Ballot;
  /** Last instance that was truncated from the log. */
  readonly truncatedThrough: Instance;
  /** Last applied instance, according to the store. */
  readonly appliedThrough: Instance;
  readonly snapshotThrough: Instance;
  readonly configuration: GroupConfiguration;
}

/** Input of a replica with its effects, and the replica's state afterwards. */
export interface ReplicaStep {
  readonly input: Input;
  readonly effects: Effects;
  readonly replica: Pick<Replica, 'role' | 'configuration' | 'chosenThrough'>;
}

/** Callbacks for the checkers of the simulation. */
export interface ReplicationObserver {
  /** Called for each outgoing message that may be sent only after its log record is durable, such as a vote. */
  vouched(group: GroupId, from: Member, envelope: Envelope): void;
  /** Called after a replica has processed one input. */
  stepped?(group: GroupId, by: Member, step: ReplicaStep): void;
  applied(group: GroupId, by: Member, delivery: Delivery): void;
  /** Called at a restart, before the replica starts. */
  recovered(group: GroupId, by: Member, records: readonly ReplicaRecord[], rebuilt: RecoveredState): void;
  /** Called after a snapshot has replaced the state of a group. */
  installed(group: GroupId, by: Member, appliedThrough: Instance): void;
}

/** Options of a host whose replicas move between nodes. */
export interface MoveOptions {
  /** Returns a group's key prefix (`GroupOptions.prefix`), even if this node no longer hosts the group. */
  readonly prefixOf: (group: GroupId) => Buffer;
  /** Throttles the transfer of a group's snapshot: records the received bytes, and waits until the rate limit allows more. */
  readonly pace: (group: GroupId, bytes: number) => Promise<void>;
  /** Returns the rate limit that `pace` enforces for a group; Infinity if there is none. */
  readonly bytesPerSecond: (group: GroupId) => number;
  /** Returns the free space of the disk beyond its reserve. */
  readonly spareBytes: () => Promise<number>;
}

export interface ReplicaHostOptions {
  readonly identity: Identity;
  readonly ports: ReplicaHostPorts;
  readonly store: PointStore;
  readonly peerProtocol: PeerProtocol;
  readonly walFolder: string;
  readonly times?: ReplicationTimes;
  readonly logLimits?: LogLimits;
  /**
   * Bounds on clock error, which enable lease reads. If absent, a majority must confirm every read. A lease lasts one election timeout,
   * minus the possible clock error.
   */
  readonly leases?: LeaseOptions;
  /** Trade-off between low latency (`eager`, the default) and few messages (`thrifty`). Use `thrifty` if followers serve no watches. */
  readonly messaging?: Messaging;
  /** Whether the store is flushed in every period (`steady`, the default), or less often while little is written (`lazy`). */
  readonly flushing?: 'steady' | 'lazy';
  /** Supported versions of the peer protocol. Incompatible nodes refuse to connect. */
  readonly release?: PeerRelease;
  /**
   * Options for moving replicas between nodes. If set, the host deletes the data of removed replicas. It also archives the log entries
   * that an absent member or the receiver of a snapshot will need.
   */
  readonly moves?: MoveOptions;
  readonly service?: ServiceReach;
  readonly observer?: ReplicationObserver;
  /** Called once on a fatal log or store error. The process must then exit, because Paxos promises and votes may have been lost. */
  readonly failed: (error: unknown) => void;
}
