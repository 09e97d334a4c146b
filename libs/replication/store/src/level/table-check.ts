import { maskedCrc32c } from './crc32c';

// Source of the format: LevelDB, `doc/table_format.md`. The store turns compression off, so blocks can be parsed as they are.
const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** Size of the data after each block: compression type (1 byte), checksum (4). */
const TRAILER_BYTES = 5;

/** Position of a block in a table file. */
interface Handle {
  readonly offset: number;
  readonly size: number;
}

/** Verifies the checksums of a table file, including its index and its Bloom filter. Yields one result for each block. */
export function* checkBlocks(file: Buffer): Generator<Handle & { readonly isIntact: boolean }> {
  const footer = new Cursor(file, Math.max(0, file.length - FOOTER_BYTES));
  yield { offset: footer.at, size: FOOTER_BYTES, isIntact: file.subarray(-MAGIC.length).equals(MAGIC) };
  // The first index lists the filter block. The second index lists the data blocks.
  for (const index of [footer.handle(), footer.handle()]) {
    const isIntact = hasValidChecksum(file, index);
    yield { ...index, isIntact };
    if (!isIntact) return;
    for (const block of handlesIn(file, index)) yield { ...block, isIntact: hasValidChecksum(file, block) };
  }
}

function hasValidChecksum(file: Buffer, { offset, size }: Handle): boolean {
  const end = offset + size;
  return (
    end + TRAILER_BYTES <= file.length && maskedCrc32c(file.subarray(offset, end + 1)) === file.readUInt32LE(end + 1)
  );
}

function* handlesIn(file: Buffer, { offset, size }: Handle): Generator<Handle> {
  const restartCount = file.readUInt32LE(offset + size - 4);
  const entriesEnd = offset + size - 4 * (restartCount + 1);
  for (const cursor = new Cursor(file, offset); cursor.at < entriesEnd;) {
    // An entry starts with three sizes: the shared part of the key, the rest of the key, and the value.
    const [, keyBytes] = [cursor.varint(), cursor.varint(), cursor.varint()];
    cursor.at += keyBytes;
    yield cursor.handle();
  }
}

class Cursor {
  constructor(
    private readonly bytes: Buffer,
    public at: number,
  ) {}

  handle(): Handle {
    return { offset: this.varint(), size: this.varint() };
  }

  varint(): number {
    for (let value = 0, weight = 1; ; weight *= 0x80) {
      const byte = this.bytes[this.at++] ?? 0;
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) return value;
    }
  }
}
