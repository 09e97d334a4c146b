import type { Disk } from '@synod/runtime';
import { maskedCrc32c } from './crc32c';

// LevelDB's own log is called the journal here, to keep it apart from the node's write-ahead log.
// Source of the format: LevelDB, `doc/log_format.md` and `db/write_batch.cc`.
const BLOCK_BYTES = 32 << 10;
/** Size of a fragment's header: checksum (4 bytes), length (2), type (1). */
const HEADER_BYTES = 7;
const FRAGMENT = { whole: 1, first: 2, middle: 3, last: 4 } as const;
/** Size of a batch's header: sequence number of its first change (8 bytes), number of changes (4). */
const BATCH_HEADER_BYTES = 12;

/** Position of the first missing or damaged data in LevelDB's journal. */
export interface JournalCut {
  readonly file: string;
  readonly offset: number;
}

/**
 * Truncates LevelDB's journal at the first missing or damaged batch. Must run before LevelDB opens the folder. Otherwise LevelDB would skip
 * the gap and apply later batches, which would produce a state that never existed (invariant `store-is-a-prefix`).
 * @returns the position of the cut; undefined if the journal is intact
 */
export async function cutJournal(disk: Disk): Promise<JournalCut | undefined> {
  const names = (await disk.list('')).filter((name) => /^\d+\.log$/.test(name));
  names.sort((a, b) => parseInt(a, 10) - parseInt(b, 10));
  let expected: bigint | undefined;
  for (const [index, name] of names.entries()) {
    const file = await disk.open(name);
    try {
      const bytes = await file.read(0, await file.size());
      let offset = 0;
      for (const { sequence, count, end } of intactBatches(bytes)) {
        if (sequence !== (expected ?? sequence)) break;
        [expected, offset] = [sequence + BigInt(count), end];
      }
      if (offset === bytes.length) continue;
      // Remove the later files first. If this process crashes in between, the next start still finds the hole.
      for (const later of names.slice(index + 1)) await disk.remove(later);
      await disk.syncDirectory('');
      await file.truncate(offset);
      await file.sync();
      return { file: name, offset };
    } finally {
      await file.close();
    }
  }
  return undefined;
}

/** Yields the batches of one journal file, up to the first damaged or incomplete fragment. */
function* intactBatches(bytes: Buffer): Generator<{ sequence: bigint; count: number; end: number }> {
  let fragments: Buffer[] = [];
  for (let at = 0; at + HEADER_BYTES <= bytes.length;) {
    const end = at + HEADER_BYTES + bytes.readUInt16LE(at + 4);
    const type = bytes[at + 6];
    if (end > bytes.length || maskedCrc32c(bytes.subarray(at + 6, end)) !== bytes.readUInt32LE(at)) return;
    fragments.push(bytes.subarray(at + HEADER_BYTES, end));
    if (type === FRAGMENT.whole || type === FRAGMENT.last) {
      const header = Buffer.concat(fragments, BATCH_HEADER_BYTES);
      yield { sequence: header.readBigUInt64LE(0), count: header.readUInt32LE(8), end };
      fragments = [];
    }
    const restOfBlock = BLOCK_BYTES - (end % BLOCK_BYTES);
    at = restOfBlock < HEADER_BYTES ? end + restOfBlock : end;
  }
}
