import type { KnownBackup } from './backup-records';
import { type StoreState, wantedReplicas } from './store-state';

export interface AgedBackup extends KnownBackup {
  readonly ageMs: number | undefined;
  /** Whether a follower has no recent moment. A saved backup is never behind, because its schedule is unknown. */
  readonly behind: boolean;
}

/** Age at which a follower is behind. It leaves time to act before the store forgets its changes, after ten minutes by default. */
const BEHIND_MS = 300_000;
/** Size above which a shard has data. An empty shard has a few rows of its own, and leaders do not report smaller changes. */
const EMPTY_SHARD_BYTES = 4 << 10;

export function withAge(backup: KnownBackup, nowMs: number): AgedBackup {
  const ageMs = backup.momentMs === undefined ? undefined : Math.max(0, nowMs - backup.momentMs);
  return { ...backup, ageMs, behind: backup.kind === 'follow' && (ageMs ?? Infinity) > BEHIND_MS };
}

/** Reports whether a replicated store has data, but no backup. A store with one replica is taken for a developer's. */
export function lacksBackup(store: StoreState, backups: readonly KnownBackup[]): boolean {
  const hasData = store.shards.some(({ report }) => report.bytes > EMPTY_SHARD_BYTES);
  return backups.length === 0 && hasData && wantedReplicas(store) > 1;
}
