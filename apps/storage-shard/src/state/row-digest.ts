import { createHash } from 'node:crypto';
import type { StoredRows } from '@synod/messages';
import { ByteWriter, type Entry, type ForwardRange, type PointSnapshot, prefixEnd, successor } from '@synod/runtime';
import { keyBytes, keyText } from './rows/key-text';

/**
 * Number of bytes of row data that one digest covers. All replicas must use the same value, so changing it or `ROW_BYTES` requires a new
 * kind of log command.
 */
const DIGEST_BYTES = 2 << 20;
/** Number of bytes that each row counts in addition to its value, to account for the fixed cost of hashing a row. */
const ROW_BYTES = 1 << 10;
/** Number of keys and values that SHA-256 gets at a time. A native call costs more than hashing a small row. */
const BATCH_FIELDS = 128;

/** Hash of consecutive rows of a shard. */
export interface RowsDigest {
  /** First 64 bits of a SHA-256 of the rows. A change that passes the CRC-32 of its block would pass another CRC-32 too. */
  readonly hash: bigint;
  /** First key after the hashed rows, without the shard's prefix; undefined at the end of the shard. */
  readonly next: Buffer | undefined;
}

/** Previous values of the changed rows, indexed by `keyText`. Undefined means that the row did not exist. */
export type EarlierValues = Map<string, Buffer | undefined>;

/**
 * Hashes a limited number of a shard's rows, beginning at `start`. If a row has been overwritten, hashes its old value from `earlier`. Keys
 * are hashed without `prefix`, because the prefix differs between replicas.
 */
export async function digestRows(
  snapshot: PointSnapshot,
  earlier: EarlierValues,
  prefix: Buffer,
  start: Buffer,
): Promise<RowsDigest> {
  const range = { start: Buffer.concat([prefix, start]), end: prefixEnd(prefix) as Buffer };
  const hash = createHash('sha256');
  const unhashed: Buffer[] = [];
  const hashBatch = (): void => {
    hash.update(
      unhashed
        .splice(0)
        .reduce((writer, field) => writer.blob(field), new ByteWriter())
        .lend(),
    );
  };
  const endAt = (next: Buffer | undefined): RowsDigest => {
    hashBatch();
    return { hash: hash.digest().readBigUInt64BE(), next };
  };
  const rows = earlier.size === 0 ? snapshot.range(range) : earlierRows(snapshot, earlier, range);
  let bytes = 0;
  for await (const { key, value } of rows) {
    const inShard = key.subarray(prefix.length);
    if (unhashed.push(inShard, value) >= BATCH_FIELDS) hashBatch();
    bytes += ROW_BYTES + value.length;
    // The next part must not start at this replica's next row. Another replica may have a stray row in between.
    if (bytes >= DIGEST_BYTES) return endAt(successor(inShard));
  }
  return endAt(undefined);
}

/** Returns the rows that a digest from `start` covers, up to `end` if given. All keys omit `prefix`. */
export async function listRows(
  snapshot: PointSnapshot,
  prefix: Buffer,
  start: Buffer,
  end?: Buffer,
): Promise<StoredRows> {
  const range = {
    start: Buffer.concat([prefix, start]),
    end: end === undefined ? (prefixEnd(prefix) as Buffer) : Buffer.concat([prefix, end]),
  };
  const rows: Entry[] = [];
  let bytes = 0;
  for await (const { key, value } of snapshot.range(range)) {
    const inShard = key.subarray(prefix.length);
    rows.push({ key: inShard, value });
    bytes += ROW_BYTES + value.length;
    if (bytes >= DIGEST_BYTES) return { rows, next: successor(inShard) };
  }
  return { rows, next: undefined };
}

/**
 * Yields the rows of a range in key order, as they were before the latest writes. `earlier` holds the old values of the overwritten rows.
 */
async function* earlierRows(
  snapshot: PointSnapshot,
  earlier: EarlierValues,
  range: ForwardRange,
): AsyncGenerator<Entry> {
  const descending = [...earlier]
    .flatMap(([key, value]) => (value === undefined ? [] : { key: keyBytes(key), value }))
    .filter(({ key }) => key.compare(range.start) >= 0)
    .sort((a, b) => b.key.compare(a.key));
  for await (const row of snapshot.range(range)) {
    while (descending.at(-1)?.key.compare(row.key) === -1) yield descending.pop() as Entry;
    if (!earlier.has(keyText(row.key))) yield row;
  }
  yield* descending.reverse();
}
