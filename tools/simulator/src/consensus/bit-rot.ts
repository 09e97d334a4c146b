import { type Draws, SimFile, type SimNode } from '@synod/simulation';

/** Magic bytes that start each write-ahead log batch; see libs/storage/wal. */
const BATCH_MAGIC = Buffer.from('SBt1');
/** Size of a write-ahead log segment's header. The segment's first batch follows the header. */
const SEGMENT_HEADER_BYTES = 64;

/**
 * Flips bits in the synced part of a log while the machine is stopped. At startup, the node must report the corruption.
 * @returns false if the log is too short
 */
export function corruptLog(node: SimNode<unknown>, folder: string, draws: Draws): boolean {
  const files = [...(node.disk.folders.folder([folder])?.seen ?? [])].filter(([name]) => name.endsWith('.wal'));
  const newest = files.sort(([a], [b]) => (a < b ? -1 : 1)).at(-1)?.[1];
  if (!(newest instanceof SimFile)) return false;
  // A batch that was not synced may disappear before a node reads it.
  const end = newest.readSynced(0, newest.size).lastIndexOf(BATCH_MAGIC);
  if (end <= SEGMENT_HEADER_BYTES) return false;
  newest.rot(draws.between(SEGMENT_HEADER_BYTES, end - 1));
  return true;
}

/** Flips bits at a few places in the synced part of each table. The machine may be running. */
export function corruptTables(node: SimNode<unknown>, folder: string, draws: Draws): void {
  for (const [name, file] of node.disk.folders.folder([folder])?.seen ?? []) {
    if (!name.endsWith('.table') || !(file instanceof SimFile)) continue;
    const { length } = file.readSynced(0, file.size);
    for (let count = length === 0 ? 0 : draws.between(1, 4); count > 0; count--) file.rot(draws.below(length));
  }
}
