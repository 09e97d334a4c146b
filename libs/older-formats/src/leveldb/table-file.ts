import { maskedCrc32c, Fields, KEY_SUFFIX_BYTES, type LevelRecord, PUT } from './fields';

// Source of the format: LevelDB, `doc/table_format.md`. No release turned compression on.
const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** Size of the data after each block: compression type (1 byte), checksum (4). */
const TRAILER_BYTES = 5;
const UNCOMPRESSED = 0;

/**
 * Yields the records of a table file in key order. Verifies the checksum of each block first.
 * @param damaged returns the error for a damaged part at an offset
 */
export function* tableRecords(file: Buffer, damaged: (offset: number) => Error): Generator<LevelRecord> {
  const footerAt = Math.max(0, file.length - FOOTER_BYTES);
  if (!file.subarray(-MAGIC.length).equals(MAGIC)) throw damaged(footerAt);
  const blockAt = (handle: Fields): Buffer => {
    const offset = handle.varint();
    const end = offset + handle.varint();
    const isInside = end + TRAILER_BYTES <= file.length && file[end] === UNCOMPRESSED;
    if (!isInside || maskedCrc32c(file.subarray(offset, end + 1)) !== file.readUInt32LE(end + 1)) throw damaged(offset);
    return file.subarray(offset, end);
  };
  const footer = new Fields(file, footerAt);
  blockAt(footer); // The list of filters comes first.
  for (const [, handle] of entriesOf(blockAt(footer))) {
    for (const [key, value] of entriesOf(blockAt(new Fields(handle)))) {
      const suffix = key.length - KEY_SUFFIX_BYTES;
      const sequence = key.readUIntLE(suffix + 1, 6);
      yield { key: key.subarray(0, suffix), sequence, value: key[suffix] === PUT ? value : undefined };
    }
  }
}

function* entriesOf(block: Buffer): Generator<readonly [key: Buffer, value: Buffer]> {
  const restartCount = block.readUInt32LE(block.length - 4);
  let key = Buffer.alloc(0);
  for (const fields = new Fields(block.subarray(0, -4 * (restartCount + 1))); !fields.isAtEnd;) {
    const [sharedBytes, ownBytes, valueBytes] = [fields.varint(), fields.varint(), fields.varint()];
    key = Buffer.concat([key.subarray(0, sharedBytes), fields.raw(ownBytes)]);
    yield [key, fields.raw(valueBytes)];
  }
}
