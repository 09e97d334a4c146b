import type { StoreReader, StoreTransaction } from '@synod/runtime';
import type { KeySpace, Version } from './key-space';
import type { Revision } from './requests';
import type { ApplyResult, VersionPlace } from './results';

/** Number of past revisions to keep for Synod's internal keys. */
const CLUSTER_REVISIONS_KEPT = 1_000n;
/** Maximum number of history entries to compact after each write to Synod's internal keys. */
const TRIMMED_MAX = 100;

/** Starts a compaction: makes all states before `revision` unreadable. `compactStep` removes the records later. */
export function compact(keySpace: KeySpace, transaction: StoreTransaction, revision: Revision): ApplyResult {
  const meta = keySpace.meta(transaction);
  if (revision > meta.revision) return { kind: 'refused', revision: meta.revision, error: 'future-revision' };
  if (revision <= meta.compacted) return { kind: 'refused', revision: meta.revision, error: 'compacted' };
  keySpace.setMeta(transaction, { ...meta, compacted: revision });
  return { kind: 'compacted', revision: meta.revision };
}

/**
 * Runs one compaction step, which removes obsolete key versions. Keeps tombstones at the compaction revision, because a watch can still
 * start there.
 * @param limit maximum number of versions to examine
 */
export function compactStep(keySpace: KeySpace, transaction: StoreTransaction, limit: number): ApplyResult {
  const meta = keySpace.meta(transaction);
  if (!compactionPending(keySpace, transaction))
    return { kind: 'compact-step', revision: meta.revision, finished: true };
  const page: Version[] = [];
  let next: VersionPlace | undefined;
  for (const version of keySpace.versionsFrom(transaction, meta.removedBefore)) {
    if (version.place.revision > meta.compacted) break;
    if (page.length === limit) {
      next = version.place;
      break;
    }
    page.push(version);
  }
  for (const version of page) removeUnreachable(keySpace, transaction, version, meta.compacted);
  // Deletions at the compacted revision are still in the store. The next compaction begins at this revision and removes them.
  const removedBefore = next ?? { revision: meta.compacted, sub: 0 };
  keySpace.setMeta(transaction, { ...meta, removedBefore });
  return { kind: 'compact-step', revision: meta.revision, finished: next === undefined };
}

/** Compacts the history of Synod's internal keys. Called after every change to these keys, so that clients never have to compact them. */
export function trimHistory(keySpace: KeySpace, transaction: StoreTransaction): void {
  compact(keySpace, transaction, keySpace.meta(transaction).revision - CLUSTER_REVISIONS_KEPT);
  compactStep(keySpace, transaction, TRIMMED_MAX);
}

/** Reports whether a compaction has started but not yet removed all of its records. */
export function compactionPending(keySpace: KeySpace, reader: StoreReader): boolean {
  const { compacted, removedBefore } = keySpace.meta(reader);
  return removedBefore.revision < compacted;
}

function removeUnreachable(
  keySpace: KeySpace,
  transaction: StoreTransaction,
  version: Version,
  compacted: Revision,
): void {
  if (version.previous !== undefined) keySpace.removeVersion(transaction, version.previous);
  if (version.version > 0n || version.place.revision === compacted) return;
  keySpace.removeVersion(transaction, version.place);
  const latest = keySpace.latest(transaction, version.key);
  if (latest?.place.revision === version.place.revision && latest.place.sub === version.place.sub) {
    keySpace.removeLatest(transaction, version.key);
  }
}
