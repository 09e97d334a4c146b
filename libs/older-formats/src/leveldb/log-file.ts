import { maskedCrc32c, Fields, type LevelRecord, PUT } from './fields';

// LevelDB's manifest and its journal are log files. Source of the format: LevelDB, `doc/log_format.md` and `db/write_batch.cc`.
const BLOCK_BYTES = 32 << 10;
/** Size of a fragment's header: checksum (4 bytes), length (2), type (1). */
const HEADER_BYTES = 7;
const FRAGMENT = { whole: 1, first: 2, middle: 3, last: 4 } as const;
/** Size of a batch's header: sequence number of its first change (8 bytes), number of changes (4). */
const BATCH_HEADER_BYTES = 12;

export interface LogFile {
  /** Entries up to the first one that is damaged or incomplete. */
  readonly entries: readonly Buffer[];
  /** State of the rest: there is none, it is what a crash leaves, or data follows a damaged fragment. */
  readonly rest: 'none' | 'torn' | 'damaged';
}

export function readLogFile(bytes: Buffer): LogFile {
  const entries: Buffer[] = [];
  const fragments: Buffer[] = [];
  let at = 0;
  while (at + HEADER_BYTES <= bytes.length) {
    const end = at + HEADER_BYTES + bytes.readUInt16LE(at + 4);
    if (end > bytes.length || maskedCrc32c(bytes.subarray(at + 6, end)) !== bytes.readUInt32LE(at))
      return { entries, rest: bytes.subarray(end).some((byte) => byte !== 0) ? 'damaged' : 'torn' };
    fragments.push(bytes.subarray(at + HEADER_BYTES, end));
    const type = bytes[at + 6];
    if (type === FRAGMENT.whole || type === FRAGMENT.last) entries.push(Buffer.concat(fragments.splice(0)));
    const restOfBlock = BLOCK_BYTES - (end % BLOCK_BYTES);
    at = restOfBlock < HEADER_BYTES ? end + restOfBlock : end;
  }
  return { entries, rest: at >= bytes.length && fragments.length === 0 ? 'none' : 'torn' };
}

/**
 * Returns the changes in the files of a journal, up to the first missing or damaged batch. Later batches would give a state that never
 * existed (invariant `store-is-a-prefix`). The node applies the rest again from its write-ahead log.
 * @param files contents of the files, oldest first
 */
export function journalRecords(files: Iterable<Buffer>): LevelRecord[] {
  const records: LevelRecord[] = [];
  let expected: number | undefined;
  for (const file of files) {
    const { entries, rest } = readLogFile(file);
    for (const batch of entries) {
      let sequence = Number(batch.readBigUInt64LE(0));
      if (sequence !== (expected ?? sequence)) return records;
      for (const fields = new Fields(batch, BATCH_HEADER_BYTES); !fields.isAtEnd; sequence++) {
        const isPut = fields.varint() === PUT;
        records.push({ key: fields.blob(), sequence, value: isPut ? fields.blob() : undefined });
      }
      expected = sequence;
    }
    if (rest !== 'none') break;
  }
  return records;
}
