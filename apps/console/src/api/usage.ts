// Sizes of the data, and quotas.
import type { Labels } from './top';

export const USAGE_GROUPINGS = ['data', 'namespace', 'collection', 'index', 'queue', 'prefix'] as const;
export type UsageGrouping = (typeof USAGE_GROUPINGS)[number];
/** Number of rows in each list of the page Usage. */
export const USAGE_ROWS_MAX = 50;

/** Estimated sizes of the data; `UsageReport` and `UsageRow` of @synod/accounts explain the fields. */
export interface Usage {
  atMs: number;
  bytes: number;
  rows: Record<UsageGrouping, UsageRow[]>;
  /** Largest unused indexes, and the number of all; null if they are not known. */
  unused: { count: number; indexes: { labels: Labels; bytes: number }[] } | null;
  observedMs: number;
  ownOnly: boolean;
  /** Numbers of the shards that were not measured, for each reason. */
  missing: { count: number; reason: string }[];
}

export interface UsageRow {
  labels: Labels;
  rows: number;
  bytes: number;
  indexBytes: number;
  share: number;
}

export interface QuotaView {
  namespace: string;
  limitBytes: number;
  usedBytes: number;
  state: 'roomy' | 'nearly-full' | 'full';
}
