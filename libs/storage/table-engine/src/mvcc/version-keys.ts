import { ByteWriter, type ForwardRange } from '@synod/runtime';

const TABLE = { drops: 0, newest: 1, history: 2, values: 3 } as const;

/** Place of a row: its table, the client's key, and the version if the store key names one. */
export interface VersionRow {
  readonly table: Exclude<keyof typeof TABLE, 'drops'>;
  readonly key: Buffer;
  readonly version?: bigint;
}

/**
 * Builds the store keys of versioned data. Every store key starts with the owner's prefix and the number of a table.
 *
 * | table | rest of the store key | contents |
 * | --- | --- | --- |
 * | 0 drops | nothing | dropped ranges; see `Drops` |
 * | 1 newest | key | newest version of each key |
 * | 2 history | key length, key, inverted timestamp | replaced versions and deletions, newest first |
 * | 3 values | timestamp, key | large values |
 *
 * Large values are ordered by time. New values therefore never land between old values, and compaction rarely copies them.
 * Sources: Chang et al., "Bigtable", OSDI 2006, §2 (history); Lu et al., "WiscKey", FAST 2016, §3.2 (separate values).
 */
export class VersionKeys {
  /** Offset of the client's key in a store key of the table `newest`. */
  readonly keyOffset: number;
  readonly drops: Buffer;

  constructor(private readonly prefix: Uint8Array) {
    this.keyOffset = prefix.length + 1;
    this.drops = this.start(TABLE.drops).finish();
  }

  newest(key: Uint8Array): ByteWriter {
    return this.start(TABLE.newest).raw(key);
  }

  history(key: Uint8Array, timestamp: bigint): ByteWriter {
    return this.start(TABLE.history).uint16(key.length).raw(key).int64(~timestamp);
  }

  value(key: Uint8Array, timestamp: bigint): ByteWriter {
    return this.start(TABLE.values).int64(timestamp).raw(key);
  }

  /** Returns the client's key for a row of the table `newest`. */
  keyOfNewest(stored: Buffer): Buffer {
    return stored.subarray(this.keyOffset);
  }

  /** Returns the client's key for a row of the table `history`. */
  keyOfHistory(stored: Buffer): Buffer {
    return stored.subarray(this.prefix.length + 3, -8);
  }

  /** Returns the timestamp of the version in a row of the table `history`. */
  versionOfHistory(stored: Buffer): bigint {
    return ~stored.readBigInt64BE(stored.length - 8);
  }

  /** Takes a store key apart. Returns undefined if this class cannot have built the key. */
  parse(stored: Buffer): VersionRow | undefined {
    const rest = stored.subarray(this.prefix.length + 1);
    const table = stored[this.prefix.length];
    if (table === TABLE.newest) return { table: 'newest', key: rest };
    if (table === TABLE.history && rest.length > 10)
      return { table: 'history', key: this.keyOfHistory(stored), version: this.versionOfHistory(stored) };
    if (table === TABLE.values && rest.length > 8)
      return { table: 'values', key: rest.subarray(8), version: rest.readBigInt64BE() };
    return undefined;
  }

  /** Returns all rows of the table `history`. */
  historyRange(): ForwardRange {
    return { start: this.start(TABLE.history).finish(), end: this.start(TABLE.history + 1).finish() };
  }

  /** Returns all rows of the table `values`. */
  valuesRange(): ForwardRange {
    return { start: this.start(TABLE.values).finish(), end: this.start(TABLE.values + 1).finish() };
  }

  /** Returns the rows with the newest versions of the keys in `[start, end)`. An undefined `end` sets no upper limit. */
  newestRange(start: Uint8Array, end: Uint8Array | undefined): ForwardRange {
    return {
      start: this.newest(start).finish(),
      end: (end === undefined ? this.start(TABLE.newest + 1) : this.newest(end)).finish(),
    };
  }

  private start(table: number): ByteWriter {
    return new ByteWriter().raw(this.prefix).byte(table);
  }
}
