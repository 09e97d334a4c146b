// A drop deletes a range with one log entry. It passes four steps:
//
//   1. stamp   the leader waits for the locks in the range, latches all keys, and takes a timestamp    leader/gc/range-drops.ts
//   2. apply   each replica adds the drop to one row. From its timestamp on, reads see tombstones     this file
//   3. free    once the safe point has passed that timestamp, the collector removes the hidden rows   leader/gc/shard-collector.ts
//   4. forget  the drop leaves the row
//
// Invariant `drop-equals-tombstones`: no read, condition or vote can tell a drop from a deletion, at the drop's timestamp, of each key that
// it hides.
import { definitionKeyOf, type ScanRange } from '@synod/messages';
import { type Drop, Drops } from '@synod/table-engine';
import { covers, type Lock, type Timestamp } from '@synod/two-phase-commit';
import { keyText } from './rows/key-text';
import type { LockTable } from './rows/lock-table';
import type { ShardRowsWriter } from './rows/shard-rows';

/** Maximum size of the row with a shard's drops, which each drop writes again. It holds about 800 drops of collections. */
const DROPS_BYTES_MAX = 64 << 10;

export interface DropCommand extends ScanRange {
  readonly kind: 'drop-range';
  readonly upTo: Timestamp;
  readonly ts: Timestamp;
  /** Number of the shard's splits that the sender knows of. */
  readonly epoch: number;
}

export type DropResult =
  /** The keys are gone from `ts` on. It is undefined if the shard has no room for the drop, which then had no effect. */
  | { readonly kind: 'range-dropped'; readonly ts: Timestamp | undefined }
  /** The drop had no effect, because a transaction holds a lock in the range. */
  | { readonly kind: 'range-locked' };

/**
 * Applies a drop.
 * @param writtenTs highest timestamp that the shard had applied before; 0 if it is unknown
 */
export function dropRange(
  rows: ShardRowsWriter,
  locks: LockTable,
  command: DropCommand,
  writtenTs: Timestamp,
): DropResult {
  const { start, end, ts } = command;
  const { drops } = rows.keys.versions;
  const earlier = drops
    .around(start)
    .find((drop) => end.compare(drop.end) <= 0 && (drop.isVacant || command.upTo <= drop.upTo));
  if (earlier !== undefined) return { kind: 'range-dropped', ts: earlier.ts };
  // A prepared transaction may commit below `ts`, and has validated its reads.
  if (lockWithin(locks, command) !== undefined) return { kind: 'range-locked' };
  // Nobody writes the range under the definition that the sender knows (invariant `writers-know-the-definition`).
  const definition = definitionKeyOf(start);
  const hasNoWriters = definition !== undefined && rows.newestVersion(keyText(definition)) <= command.upTo;
  const isVacant = hasNoWriters || (writtenTs > 0n && writtenTs <= command.upTo);
  const upTo = hasNoWriters ? ts - 1n : command.upTo;
  // The command's buffers would keep a whole log entry in memory.
  const drop: Drop = { start: Buffer.from(start), end: Buffer.from(end), upTo, ts, isVacant };
  const next = new Drops([...drops.all, drop]);
  if (next.encode().length > DROPS_BYTES_MAX) return { kind: 'range-dropped', ts: undefined };
  rows.putDrops(next, drop);
  return { kind: 'range-dropped', ts };
}

/** Returns the lock of a prepared transaction that has read, scanned or written a key of a range. */
export function lockWithin(locks: LockTable, range: ScanRange): Lock | undefined {
  const span = { start: keyText(range.start), end: keyText(range.end) };
  return [...locks.all()].find(
    ({ exclusive, shared, ranges }) =>
      [...exclusive, ...shared].some((key) => covers(span, key)) ||
      ranges.some(({ start, end }) => start < span.end && span.start < end),
  )?.lock;
}
