import {
  contains,
  type Footprint,
  type ReadRange,
  type ReadVersion,
  type ScanRange,
  TRANSACTION_RANGES_MAX,
  type Write,
} from '@synod/messages';
import { compareBytes } from '@synod/runtime';

/** Size of a shared commit. It lies far below the limits of one transaction, so no member meets a limit because of another. */
const ROWS_MAX = 4_096;
const BYTES_MAX = 1 << 20;

/** Reads and writes of transactions that have run one after another on one snapshot. The last write of a key replaces the earlier ones. */
export class JointFootprint {
  private readonly reads = new Map<string, ReadVersion>();
  private readonly ranges = new Map<string, ReadRange>();
  private readonly writes = new Map<string, Write>();
  /** Size of all footprints. A key counts once for each transaction that uses it. */
  private rowCount = 0;
  private bytes = 0;

  /** Whether a further transaction of the size that `isSmall` allows is sure to fit. */
  get hasRoom(): boolean {
    return (
      2 * this.rowCount <= ROWS_MAX && 2 * this.bytes <= BYTES_MAX && 2 * this.ranges.size <= TRANSACTION_RANGES_MAX
    );
  }

  /** Adds a transaction after all others. Returns false, and changes nothing, if one commit cannot stand for them all. */
  add(footprint: Footprint): boolean {
    if (!this.hasRoom || !isSmall(footprint)) return false;
    const writes = footprint.writes.map((write) => combined(this.writeOf(write.key), write));
    if (!writes.every((write) => write !== undefined)) return false;
    for (const write of writes) this.writes.set(nameOf(write.key), write);
    for (const read of footprint.reads) this.reads.set(nameOf(read.key), read);
    for (const range of footprint.ranges) this.ranges.set(`${nameOf(range.start)}\u0100${nameOf(range.end)}`, range);
    this.rowCount += footprint.reads.length + footprint.writes.length;
    this.bytes += bytesOf(footprint);
    return true;
  }

  writeOf(key: Buffer): Write | undefined {
    return this.writes.get(nameOf(key));
  }

  within(range: ScanRange): Write[] {
    return [...this.writes.values()].filter(({ key }) => contains(range, key));
  }

  /** Returns the footprint to commit. The writes are in key order. */
  footprint(): Footprint {
    const writes = [...this.writes.values()].sort((a, b) => compareBytes(a.key, b.key));
    return { reads: [...this.reads.values()], ranges: [...this.ranges.values()], writes };
  }
}

/** Reports whether a transaction takes at most half of a shared commit. */
export function isSmall(footprint: Footprint): boolean {
  const { reads, ranges, writes } = footprint;
  if (2 * (reads.length + writes.length) > ROWS_MAX || 2 * ranges.length > TRANSACTION_RANGES_MAX) return false;
  return 2 * bytesOf(footprint) <= BYTES_MAX;
}

/**
 * Returns the one write that stands for two writes of a key, if there is one. An increment can fail at the shard, and the other write must
 * not hide that. A sum of amounts with one sign fails whenever one of them would.
 */
function combined(first: Write | undefined, second: Write): Write | undefined {
  if (first === undefined || (first.by === undefined && second.by === undefined)) return second;
  if (first.by === undefined || second.by === undefined) return undefined;
  const by = first.by + second.by;
  const isAlike = first.by * second.by >= 0 && first.ttlMs === second.ttlMs;
  return isAlike && Number.isSafeInteger(by) ? { ...first, by } : undefined;
}

function bytesOf({ reads, writes }: Footprint): number {
  const readBytes = reads.reduce((sum, { key }) => sum + key.length, 0);
  return writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), readBytes);
}

export function nameOf(key: Buffer): string {
  return key.toString('latin1');
}
