import type { ConditionalWrite, MutationResult } from '@synod/messages';
import { deadlineAt } from '@synod/metadata';
import { type Key, passesLiveCheck, type Timestamp } from '@synod/two-phase-commit';
import { keyText } from '../rows/key-text';
import type { LockTable } from '../rows/lock-table';
import type { ShardRowsWriter } from '../rows/shard-rows';

const LOCKED: MutationResult = { outcome: 'locked', number: 0 };
const WRITTEN: MutationResult = { outcome: 'written', number: 0 };

/**
 * Applies all writes at `ts`, or none. A check is a read: other readers do not block it, but an intent does, because the intent may commit
 * below `ts`.
 * Source: Aguilera et al., "Sinfonia", SOSP 2007 (minitransactions).
 */
export function writeConditionally(
  rows: ShardRowsWriter,
  locks: LockTable,
  { checks, writes }: ConditionalWrite,
  ts: Timestamp,
  claimed: ReadonlySet<Key> | undefined,
): MutationResult {
  if (!locks.isEmpty) {
    if (checks.some(({ key }) => locks.intent(keyText(key)) !== undefined)) return LOCKED;
    if (writes.some(({ key }) => locks.blocksWrite(keyText(key)) !== undefined)) return LOCKED;
  }
  if (claimed !== undefined && writes.some(({ key }) => claimed.has(keyText(key)))) return LOCKED;
  const failed = checks.findIndex(({ key, version }) => !passesLiveCheck(version, rows.liveVersion(key)));
  if (failed >= 0) return { outcome: 'mismatch', number: failed };
  for (const write of writes) rows.putVersion(write.key, ts, write.value, deadlineAt(ts, write));
  return WRITTEN;
}

/**
 * Returns the result of a write that follows one without an effect; undefined if the write may run. Invariant `chains-have-no-gap`: a
 * successor was computed from the write before it, and has no check of its own that would notice its absence.
 */
export function breakOfChain(
  { follows }: ConditionalWrite,
  before: MutationResult | undefined,
): MutationResult | undefined {
  if (follows === undefined || before?.outcome === 'written') return undefined;
  return before?.outcome === 'locked' ? LOCKED : { outcome: 'mismatch', number: 0 };
}
