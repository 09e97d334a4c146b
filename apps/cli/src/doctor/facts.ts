import type { TopRow } from '@synod/accounts';
import type { ListedCertificate } from '@synod/certificates';
import type { DoctorRule } from '@synod/console';
import type { AgedBackup, BrokenLink, SickMachine, Quota, Service, SpannedState } from '@synod/metadata';
import type { LogLine, QueueCounts } from '@synod/sdk';
import type { RaisedAlarm } from '../store/alarms';
import type { Sample } from './samples';

/** Node that should be running. */
export interface KnownNode {
  readonly service: Service;
  readonly nodeId: string;
  /** Address for clients; absent for a member or storage node whose registration has expired. */
  readonly address?: string | undefined;
  readonly httpAddress?: string | undefined;
  /** Whether the node's registration says that its disk is full. */
  readonly full?: boolean | undefined;
  /** Whether this is a member without a registration that has answered at its peer port. */
  readonly answersPeers?: boolean | undefined;
}

/** Answers of one node. A field is absent if the node did not give it. */
export interface NodeFacts extends KnownNode {
  /** Reason why the node did not answer a health check. */
  readonly down?: string | undefined;
  /** Reason why a node that runs did not answer this machine. */
  readonly outOfReach?: string | undefined;
  /** Reason why the running node cannot work. */
  readonly notReady?: string | undefined;
  /** Minimum time by which the node's clock is ahead of this machine's clock. Negative if the node's clock is behind. */
  readonly clockAheadMs?: number | undefined;
  readonly release?: string | undefined;
  readonly settings?: Readonly<Record<string, unknown>> | undefined;
  readonly metrics?: readonly Sample[] | undefined;
  readonly log?: readonly LogLine[] | undefined;
  /** Last lines of the log file of a node of `synod up`. The file outlives the process. */
  readonly logFile?: { readonly path: string; readonly lines: readonly string[] } | undefined;
}

/** Result of the attempt to read the state of the cluster. */
export type Coordination =
  | {
      readonly state: 'available';
      readonly store: SpannedState;
      readonly alarms: readonly RaisedAlarm[];
    }
  /** No member answers. */
  | { readonly state: 'unreachable'; readonly reason: string }
  /** Some members answer, but none of them can reach a majority. */
  | { readonly state: 'no-majority' }
  /** The members work, but the read failed; for example, the password is wrong. */
  | { readonly state: 'failed'; readonly reason: string };

export interface CountedQueue extends Pick<QueueCounts, 'name' | 'waiting' | 'dead' | 'lagMs'> {
  readonly deadLetterTtlMs?: number | undefined;
}

export interface QueueFacts {
  /** Number of all queues. */
  readonly count: number;
  /** Counted queues that have waiting messages or dead letters. */
  readonly filled: readonly CountedQueue[];
}

/** Role that may have got a whole namespace by mistake. */
export interface WideRole {
  readonly role: string;
  readonly namespace: string;
  /** Other right of the role, which suggests the mistake. */
  readonly beside: string;
}

export interface RightFacts {
  readonly wideRoles: readonly WideRole[];
  /** Number of coordination keys in the ranges by which roles store their rights. */
  readonly strayKeyCount: number;
}

/** Callers that stand out in the last minute. No row names a part of a key, because keys must stay out of a report. */
export interface CallerFacts {
  /** User and application with the most processor time. */
  readonly busiest: TopRow | undefined;
  /** Shapes with the most processor time, each with its caller. */
  readonly shapes: readonly TopRow[];
  /** Data with the most conflicts of all callers together, and the caller with the most. */
  readonly conflicts: readonly { readonly data: TopRow; readonly caller: TopRow }[];
}

/** Everything that the rules judge. */
export interface Facts {
  /** Time on this machine's clock, in milliseconds since 1970. */
  readonly nowMs: number;
  /** Minimum time by which a new timestamp is ahead of this machine's clock. Negative if it is behind; absent if there was none. */
  readonly timestampAheadMs?: number | undefined;
  readonly coordination: Coordination;
  /** Backups that the cluster knows; absent if they could not be read. */
  readonly backups?: readonly AgedBackup[] | undefined;
  readonly nodes: readonly NodeFacts[];
  readonly sickMachines?: readonly SickMachine[] | undefined;
  readonly brokenLinks?: readonly BrokenLink[] | undefined;
  /** Shards that have a running majority, but have failed a probe of their writes. */
  readonly unwritable?: readonly { readonly shard: number; readonly reason: string }[] | undefined;
  readonly queues?: QueueFacts | undefined;
  readonly callers?: CallerFacts | undefined;
  /** Quotas of namespaces, fullest first. */
  readonly quotas?: readonly Quota[] | undefined;
  /** Facts about the roles of a secure cluster. */
  readonly rights?: RightFacts | undefined;
  /** Certificates in this machine's certificate folder. */
  readonly certificates: readonly ListedCertificate[];
  /** Facts that could not be collected from a running node, with the reason. */
  readonly gaps: readonly { readonly nodeId: string; readonly what: string; readonly reason: string }[];
}

export interface Finding {
  /** A `problem` harms clients or has used up a safety margin. A `warning` may become a problem. */
  readonly severity: 'problem' | 'warning';
  /** Stable name of the rule, for scripts. The console lists the names, because it has a heading and a translation for each. */
  readonly rule: DoctorRule;
  readonly what: string;
  readonly advice: string;
}

export function problem(rule: DoctorRule, what: string, advice: string): Finding {
  return { severity: 'problem', rule, what, advice };
}

export function warning(rule: DoctorRule, what: string, advice: string): Finding {
  return { severity: 'warning', rule, what, advice };
}
