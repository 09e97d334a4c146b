// Plain data that the simulation sends to the page. The page draws these data, and knows nothing else about the cluster.
import type { Command, Verb } from './script';
import type { Topic } from './topics';

/** Everything that the page draws for one moment. */
export interface Scene {
  readonly nodes: readonly NodeView[];
  /** Names of the links that are cut. */
  readonly cuts: readonly string[];
  readonly flights: readonly Flight[];
  readonly boards: readonly Board[];
  /** Available commands that belong to no node, link or message. */
  readonly commands: readonly Command[];
}

/** Position in the diagram, in percent of its width and height. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

export type Mark =
  'down' | 'spare' | 'leader' | 'candidate' | 'anchor' | 'locked' | 'disk-stopped' | 'slow' | 'leaving';

export interface NodeView extends Point {
  readonly id: string;
  readonly marks: readonly Mark[];
  /** Short text below the node's name. It needs no translation. */
  readonly detail: string;
  /** Commands that the reader may give to this node now. */
  readonly verbs: readonly Verb[];
}

/** Something that has happened, in a form that the page can put into words. */
export interface Fact {
  readonly topic: Topic;
  /** Values for the placeholders in the topic's sentence. */
  readonly args: Readonly<Record<string, string | number>>;
}

/** Fact with its time. */
export interface Note extends Fact {
  readonly atMs: number;
}

/** Message on its way. Between `startMs` and `endMs`, it moves from `startShare` to `endShare` of the distance. */
export interface Flight extends Fact {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  /** Short name of the message, in the protocol's own terms. */
  readonly label: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly startShare: number;
  readonly endShare: number;
  /** Whether the message will never arrive. */
  readonly lost: boolean;
  readonly verbs: readonly Verb[];
}

/** Returns the share of the distance that a message has covered at a time, from 0 to 1. */
export function shareAt({ startMs, endMs, startShare, endShare }: Flight, atMs: number): number {
  const elapsed = Math.min(1, Math.max(0, (atMs - startMs) / Math.max(1, endMs - startMs)));
  return startShare + (endShare - startShare) * elapsed;
}

/** Table or drawing of the cluster's data. */
export type Board = LogsBoard | RequestsBoard | AccountsBoard | RingBoard | PlacementBoard | TasksBoard;

export interface LogsBoard {
  readonly kind: 'logs';
  readonly instances: readonly number[];
  readonly rows: readonly {
    readonly node: string;
    readonly promised: string;
    /** One entry for each of `instances`; null if the node has neither voted nor learned a value there. */
    readonly entries: readonly (LogEntry | null)[];
  }[];
}

export interface LogEntry {
  readonly value: string;
  /** Ballot of the node's vote. Absent once the node knows that the value is chosen. */
  readonly ballot?: string;
}

export type Outcome = 'waiting' | 'yes' | 'no' | 'unknown';

/** Latest requests of clients, with the answers that the clients have received. */
export interface RequestsBoard {
  readonly kind: 'requests';
  readonly requests: readonly { readonly name: string; readonly outcome: Outcome }[];
}

export interface Account {
  readonly name: string;
  readonly node: string;
  readonly balance: number;
  readonly locked: boolean;
}

export interface AccountsBoard {
  readonly kind: 'accounts';
  readonly accounts: readonly Account[];
}

/** Hash ring. A position is a share of the circle, from 0 to 1. */
export interface RingBoard {
  readonly kind: 'ring';
  readonly nodes: readonly string[];
  /** Virtual nodes in clockwise order. */
  readonly points: readonly { readonly position: number; readonly node: string }[];
  readonly shards: readonly { readonly position: number; readonly node: string; readonly moved: boolean }[];
  /** Number of shards that `hash mod n` would have moved at the last join or leave. Absent after any other change. */
  readonly movedByModulo?: number | undefined;
}

export interface Replica {
  readonly role: 'leader' | 'voter' | 'learner';
  /** Whether the replica was created after the chapter began. */
  readonly moved: boolean;
}

export interface PlacementBoard {
  readonly kind: 'placement';
  /** For each node, its replica of each shard, or null. */
  readonly rows: readonly { readonly node: string; readonly replicas: readonly (Replica | null)[] }[];
}

export interface TaskRow {
  readonly name: string;
  readonly input: string;
  readonly state: 'idle' | 'running' | 'completed';
  /** Workers that run the task, or the worker that completed it. */
  readonly nodes: readonly string[];
  readonly attempts: number;
  readonly output: string;
}

export interface TasksBoard {
  readonly kind: 'tasks';
  readonly tasks: readonly TaskRow[];
}

/** Broken invariant. A run ends at its first violation. */
export interface Violation {
  readonly invariant: string;
  readonly detail: string;
}

/** Position of the reader in the chapter's guided tour. */
export interface TourState {
  /** Number of steps that have begun. */
  readonly begun: number;
  /** State of the latest step. A step is `missed` if the reader's own faults kept it from its goal. */
  readonly step: 'running' | 'reached' | 'missed';
}

/** State of a run at one tick. */
export interface Frame {
  readonly atMs: number;
  readonly scene: Scene;
  /** Latest notes, oldest first. */
  readonly notes: readonly Note[];
  /** Number of all notes so far. */
  readonly noteCount: number;
  readonly tour: TourState;
  /** Invariants that the run watches. */
  readonly checks: readonly string[];
  readonly violation: Violation | undefined;
  /** Hash of all events and scenes so far. Two runs have the same digest only if they are the same run. */
  readonly digest: string;
  /** Travel time of a visible message. The page slows time down so that the eye can follow a message. */
  readonly hopMs: number;
  /** Whether the run has paused by itself: at the requested kind of event, at a violation, or at its time limit. */
  readonly paused: boolean;
}
