import type { ForwardRange } from '@synod/runtime';

const TABLE = { newest: 1, history: 2, values: 3 } as const;
const LENGTH_BYTES = 2;
export const TIMESTAMP_BYTES = 8;

/**
 * Builds the store keys of versioned data. Every store key starts with the owner's prefix and the number of a table.
 *
 * | table | rest of the store key | contents |
 * | --- | --- | --- |
 * | 1 newest | key | newest version of each key |
 * | 2 history | key length, key, inverted timestamp | all versions of each key, newest first |
 * | 3 values | timestamp, key | large values |
 *
 * Large values are ordered by time. New values therefore never land between old values, and compaction rarely copies them.
 * Sources: Chang et al., "Bigtable", OSDI 2006, §2 (history); Lu et al., "WiscKey", FAST 2016, §3.2 (separate values).
 */
export class VersionKeys {
  /** Position of the first byte after the table number. */
  private readonly offset: number;

  constructor(private readonly prefix: Uint8Array) {
    this.offset = prefix.length + 1;
  }

  newest(key: Uint8Array): Buffer {
    const stored = this.allocate(TABLE.newest, key.length);
    stored.set(key, this.offset);
    return stored;
  }

  /** Returns the client's key for a row of the table `newest`. */
  keyOfNewest(stored: Buffer): Buffer {
    return stored.subarray(this.offset);
  }

  /** Returns the rows with the newest versions of the keys in `[start, end)`. An undefined `end` sets no upper limit. */
  newestRange(start: Uint8Array, end: Uint8Array | undefined): ForwardRange {
    return {
      start: this.newest(start),
      end: end === undefined ? this.allocate(TABLE.newest + 1, 0) : this.newest(end),
    };
  }

  history(key: Uint8Array, timestamp: bigint): Buffer {
    const stored = this.allocate(TABLE.history, LENGTH_BYTES + key.length + TIMESTAMP_BYTES);
    stored.set(key, stored.writeUInt16BE(key.length, this.offset));
    stored.writeBigInt64BE(~timestamp, stored.length - TIMESTAMP_BYTES);
    return stored;
  }

  value(key: Uint8Array, timestamp: bigint): Buffer {
    const stored = this.allocate(TABLE.values, TIMESTAMP_BYTES + key.length);
    stored.set(key, stored.writeBigInt64BE(timestamp, this.offset));
    return stored;
  }

  private allocate(table: number, restBytes: number): Buffer {
    const stored = Buffer.allocUnsafe(this.offset + restBytes);
    stored.set(this.prefix);
    stored[this.offset - 1] = table;
    return stored;
  }
}
