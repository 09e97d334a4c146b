// Callers and data that keep the storage nodes busy.
import type { Partly } from './answers';

/** Groupings of `synod top`. `all` stands for user, application and shape together. */
export const TOP_GROUPINGS = [
  'all',
  'user',
  'application',
  'namespace',
  'data',
  'collection',
  'queue',
  'prefix',
  'shape',
] as const;
export type TopGrouping = (typeof TOP_GROUPINGS)[number];
export const TOP_SORTS = [
  'cpu',
  'time',
  'calls',
  'latency',
  'examined',
  'returned',
  'written',
  'conflicts',
  'refusals',
] as const;
export type TopSort = (typeof TOP_SORTS)[number];
export const TOP_WINDOWS = ['minute', 'hour'] as const;

export type DataKind = 'collection' | 'queue' | 'keys' | 'internal';

/** Names of a row. Null stands for "others", and a name outside the grouping is absent. */
export interface Labels {
  user?: string | null;
  application?: string | null;
  namespace?: string | null;
  kind?: DataKind | null;
  name?: string | null;
  index?: string | null;
  shape?: string | null;
}

export interface TopRow {
  labels: Labels;
  /** Times are in milliseconds, and `latency` is the mean. */
  figures: Record<TopSort, number>;
  /** Number of calls that have ended in an error other than a refusal or a conflict. */
  failures: number;
  cpuShare: number;
  latencyMsMax: number;
  advice: string;
}

export interface SlowQuery {
  labels: Labels;
  atMs: number;
  durationMs: number;
  rowsExamined: number;
  rowsReturned: number;
  plan: string;
  advice: string;
  client: string;
  node: string;
  outcome: string;
}

export interface Top extends Partly {
  coveredMs: number;
  /** Nodes that have started within the window, each with the time that its figures cover. */
  recentStarts: readonly { node: string; coveredMs: number }[];
  /** Whether the visitor may see only their own calls. */
  ownOnly: boolean;
  /** Empty if the figures of a node cover so little of the time that they might name the wrong caller. */
  highest: { figure: 'cpu' | 'conflicts' | 'written' | 'refusals'; row: TopRow }[];
  rows: TopRow[];
  slowQueries: SlowQuery[];
}
