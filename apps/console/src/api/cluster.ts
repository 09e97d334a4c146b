// Nodes with their health, events, charts and logs.
import type { Failure } from './answers';
import type { Move, ShardView } from './shards';

export type Role = 'consensus' | 'storage-shard' | 'txn-coordinator' | 'mapreduce-master' | 'mapreduce-worker';
export type Health = 'unknown' | 'up' | 'not-ready' | 'silent';
export const NODE_ACTIONS = ['kill', 'start', 'pause', 'resume'] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

export interface ClusterView {
  /** Signed-in user; absent in a cluster without users. */
  user?: string | undefined;
  clusterId?: string | undefined;
  /** Reason why the coordination service does not answer. The shards then show their last known state. */
  failure?: Failure | undefined;
  /** Whether so many consensus members are silent that the others cannot serve. */
  lacksMajority: boolean;
  /** Whether this user was denied access to the nodes' metrics. */
  restricted: boolean;
  nodes: NodeView[];
  shards: ShardView[];
  /** Storage nodes on the ring. Their ids and weights decide their positions. */
  ring: { id: string; weight?: number | undefined }[];
  moves: Move[];
  movesPaused: boolean;
  backups: BackupView[];
  /** Whether the store is replicated and has data, but no backup. */
  lacksBackup: boolean;
  brokenLinks: LinkGroupView[];
  /** Hosts of the sick machines, and ids of the other sick nodes. */
  sick: string[];
  /** Ids of the nodes whose disks are full. */
  fullNodes: string[];
  /** Namespaces that have used up their quotas, among those that the visitor may see. */
  fullNamespaces: string[];
  /** Text that changes whenever a node, a link or the coordination service fails or returns. */
  outage: string;
  /** Number of problems in a recent answer to `findings`. */
  problemCount: number;
  /** Events of the last hour, newest first. */
  events: ClusterEvent[];
}

/** Broken links that probably have one cause. */
export interface LinkGroupView {
  /** Machines between which all the links run; absent for a single link. */
  hosts?: readonly [string, string] | undefined;
  /** Ids of the two nodes, and of the consensus members that relay their requests. */
  links: { nodes: [string, string]; via: readonly string[] }[];
}

export interface BackupView {
  kind: 'follow' | 'save';
  place: string;
  host: string;
  /** Age of the last restorable moment; absent until a follower has one. */
  ageMs?: number | undefined;
  behind: boolean;
}

export interface NodeView {
  /** Role and id, as `role/id`. Nodes of different roles may have the same id. */
  name: string;
  role: Role;
  id: string;
  address: string;
  health: Health;
  vitals?: NodeVitals | undefined;
  /** Actions that the console offers now. Only a development cluster has any. */
  actions: NodeAction[];
}

export interface NodeVitals {
  release: string;
  startedMs: number;
  obstacle: string;
  /** Whether the node has refused requests in the last seconds. */
  overloaded: boolean;
  leads: boolean;
  memoryBytes: number;
  diskFreeBytes: number;
  diskTotalBytes: number;
  /** Longest delay of the event loop in the newest sample; absent in the first seconds. */
  loopDelayMs?: number | undefined;
}

export type ClusterEvent = { timeMs: number; node: string } & (
  | { kind: 'started' | 'silent' | 'back' }
  | { kind: 'leads'; previous: string; previousSilent: boolean }
  | { kind: 'stalled'; delayMs: number }
  | { kind: 'took-shards'; previous: string; count: number }
);

export const WORK_KINDS = ['read', 'write', 'commit', 'coordination'] as const;
export type WorkKind = (typeof WORK_KINDS)[number];

/** Values at equal steps of time, oldest first. Null stands for a step without a measurement. */
export interface Series {
  endMs: number;
  stepMs: number;
  values: (number | null)[];
}

export interface LogLine {
  timeMs: number;
  level: string;
  message: string;
  fields: Record<string, string>;
}
