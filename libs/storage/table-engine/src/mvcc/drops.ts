import { ByteReader, ByteWriter, compareBytes, FORMATS, partitionPoint, SynodError } from '@synod/runtime';

/** Deletion of the keys in `[start, end)` whose versions are at or below `upTo`. It counts as a tombstone at `ts` for each of them. */
export interface Drop {
  readonly start: Buffer;
  readonly end: Buffer;
  /** Highest version that the drop hides. It lies below `ts`. */
  readonly upTo: bigint;
  readonly ts: bigint;
  /** Whether the range has no version above `upTo`. A read at or above `ts` then jumps over the range. */
  readonly isVacant: boolean;
}

/** Half-open range of the client's keys. An undefined `end` sets no upper limit. */
interface KeyBounds {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

const NO_DROPS: readonly Drop[] = [];

/**
 * Immutable set of the drops whose rows may still be stored.
 * Source: the range tombstones of RocksDB's `DeleteRange`, which are likewise cut into fragments for a binary search.
 */
export class Drops {
  static readonly NONE = new Drops([]);
  /** Starts and ends of all drops, in order. Each begins a fragment. */
  private readonly bounds: Buffer[];
  /** Drops that cover each fragment, oldest first. */
  private readonly fragments: Drop[][];

  /** @param all in the order of their timestamps */
  constructor(readonly all: readonly Drop[]) {
    this.bounds = all.flatMap(({ start, end }) => [start, end]).sort(compareBytes);
    this.fragments = this.bounds.map(() => []);
    for (const drop of all)
      for (const fragment of this.fragments.slice(this.fragmentOf(drop.start), this.fragmentOf(drop.end)))
        fragment.push(drop);
  }

  /** @throws {SynodError} `corrupt` */
  static decode(row: Buffer | undefined): Drops {
    if (row === undefined) return Drops.NONE;
    const from = new ByteReader(Buffer.from(row), 'dropped ranges');
    const format = from.byte();
    if (format !== FORMATS.droppedRanges)
      throw new SynodError(
        'corrupt',
        `dropped ranges have format ${format}: a later release of Synod wrote them, run that`,
      );
    const all = Array.from({ length: from.varint() }, (): Drop => {
      const [start, end, upTo, ts] = [from.blob(), from.blob(), from.int64(), from.int64()];
      return { start, end, upTo, ts, isVacant: from.byte() === 1 };
    });
    from.end();
    return new Drops(all);
  }

  encode(): Buffer {
    const to = new ByteWriter().byte(FORMATS.droppedRanges).varint(this.all.length);
    for (const { start, end, upTo, ts, isVacant } of this.all)
      to.blob(start).blob(end).int64(upTo).int64(ts).byte(Number(isVacant));
    return to.finish();
  }

  /** Returns the drops whose ranges contain a key, oldest first. */
  around(key: Uint8Array): readonly Drop[] {
    return this.all.length === 0 ? NO_DROPS : (this.fragments[this.fragmentOf(key)] ?? NO_DROPS);
  }

  /** Returns the drop that has deleted the newest value of a key, given the version of that value. */
  hiding(key: Uint8Array, version: bigint): Drop | undefined {
    for (const drop of this.around(key)) if (version <= drop.upTo) return drop;
    return undefined;
  }

  /** Returns the drops that share a key with a range, and that a read at `timestamp` sees. */
  within({ start, end }: KeyBounds, timestamp: bigint): readonly Drop[] {
    if (this.all.length === 0) return NO_DROPS;
    const last = end === undefined ? Infinity : this.fragmentOf(end);
    const met = new Set(this.fragments.slice(Math.max(0, this.fragmentOf(start)), last + 1).flat());
    return [...met].filter((drop) => drop.ts <= timestamp && (end === undefined || compareBytes(drop.start, end) < 0));
  }

  /** Returns the set after a write of a key; undefined if the write changes no drop. */
  afterWriteOf(key: Uint8Array): Drops | undefined {
    if (this.all.length === 0) return undefined;
    const met = this.around(key);
    if (!met.some(({ isVacant }) => isVacant)) return undefined;
    return new Drops(this.all.map((drop) => (met.includes(drop) ? { ...drop, isVacant: false } : drop)));
  }

  /** Returns the index of the fragment that contains a key; -1 before the first. */
  private fragmentOf(key: Uint8Array): number {
    return partitionPoint(this.bounds.length, (index) => compareBytes(this.bounds[index] as Buffer, key) <= 0) - 1;
  }
}

/** Returns the parts of a range that lie outside the vacant drops, in order. */
export function outsideVacant({ start, end }: KeyBounds, drops: readonly Drop[]): KeyBounds[] {
  const parts: KeyBounds[] = [];
  let from = start;
  for (const drop of drops.filter(({ isVacant }) => isVacant).sort((a, b) => compareBytes(a.start, b.start))) {
    if (compareBytes(from, drop.start) < 0) parts.push({ start: from, end: drop.start });
    if (compareBytes(from, drop.end) < 0) from = drop.end;
  }
  if (end === undefined || compareBytes(from, end) < 0) parts.push({ start: from, end });
  return parts;
}
