import { spanHolds } from '@synod/messages';
import { ByteWriter, type PointTransaction } from '@synod/runtime';
import { type RowKeys, ROWS } from '../rows/shard-rows';
import { IN_SHARD } from '../disputes/subject';
import type { Split } from './span-row';

const DEADLINE_BYTES = 8;

/** Returns the key of a journal entry, without the shard's prefix. */
export function journalRow(index: number): Buffer {
  return new ByteWriter().byte(ROWS.journal).uint48(index).finish();
}

/** Returns the user's key with which a row moves to a child; undefined for rows that stay, such as sessions and decision records. */
export function movingKeyOf(row: Buffer): Buffer | undefined {
  if (row[0] === ROWS.versions) return IN_SHARD.versions.placeOf(row)?.key;
  if (row[0] === ROWS.deadlinesByKey) return row.subarray(1);
  return row[0] === ROWS.keysByDeadline ? row.subarray(1 + DEADLINE_BYTES) : undefined;
}

/**
 * Store transaction of a shard that splits. It adds an entry to the journal for each changed row of the child (invariant
 * `journal-names-every-change`). The journal is replicated, so a new leader goes on with the copy where the last one has stopped.
 */
export class JournalingTransaction implements PointTransaction {
  journalCount: number;

  constructor(
    private readonly inner: PointTransaction,
    private readonly keys: RowKeys,
    private readonly split: Split,
  ) {
    this.journalCount = split.journalCount;
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.inner.get(key);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.inner.put(key, value);
    this.note(key);
  }

  remove(key: Uint8Array): void {
    this.inner.remove(key);
    this.note(key);
  }

  private note(stored: Uint8Array): void {
    // The key is only lent.
    const row = this.keys.inShard(Buffer.from(stored));
    const key = movingKeyOf(row);
    if (key !== undefined && spanHolds(this.split.span, key))
      this.inner.put(this.keys.row(journalRow(this.journalCount++)), row);
  }
}
