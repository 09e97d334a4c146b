import { ByteWriter, crc32, type Entry, prefixEnd, type PointSnapshot, successor } from '@synod/runtime';
import type { SnapshotChunk, SnapshotDescriptor } from './snapshot-messages';

/** Approximate size of a chunk, in bytes. Larger chunks would block the event loop for too long. */
export const CHUNK_BYTES = 256 << 10;
/** Maximum number of entries in a chunk. The work for small entries depends on their number. */
const CHUNK_ENTRIES = 2_048;
/** Maximum number of chunks in flight. At 35 ms for a round trip, this allows 120 MB a second. */
export const WINDOW_MAX = 16;

/** Reads the next chunk of a snapshot: the entries that follow the key `after`. */
export async function readChunk(
  view: PointSnapshot,
  prefix: Buffer,
  snapshot: SnapshotDescriptor,
  after: Buffer,
): Promise<SnapshotChunk> {
  const start = after.length === 0 ? prefix : successor(Buffer.concat([prefix, after]));
  const end = prefixEnd(prefix) ?? Buffer.from([0xff]);
  const entries: Entry[] = [];
  let bytes = 0;
  let last = true;
  for await (const { key, value } of view.range({ start, end })) {
    if (bytes >= CHUNK_BYTES || entries.length === CHUNK_ENTRIES) {
      last = false;
      break;
    }
    entries.push({ key: key.subarray(prefix.length), value });
    bytes += key.length + value.length;
  }
  return { kind: 'chunk', snapshot, after, entries, checksum: chunkChecksum(after, entries), last };
}

/** Returns the checksum of a chunk. The checksum includes the sizes of keys and values, so it also detects a shifted boundary between them. */
export function chunkChecksum(after: Buffer, entries: readonly Entry[]): number {
  const joined = new ByteWriter().uint32(after.length).raw(after);
  for (const { key, value } of entries) joined.uint32(key.length).raw(key).uint32(value.length).raw(value);
  return crc32(joined.lend());
}
