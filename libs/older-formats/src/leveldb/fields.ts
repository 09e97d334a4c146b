/** Put or deletion of a key in LevelDB. Of the records of one key, the one with the highest sequence number counts. */
export interface LevelRecord {
  readonly key: Buffer;
  readonly sequence: number;
  /** Value of a put; undefined for a deletion. */
  readonly value: Buffer | undefined;
}

/** Type of a record that is a put. */
export const PUT = 1;
/** Size of the type (1 byte) and the sequence number (7) that follow a key in tables and in the manifest. */
export const KEY_SUFFIX_BYTES = 8;

/** Reads the fields of LevelDB's structures in order. The caller has verified the checksum of the bytes. */
export class Fields {
  constructor(
    private readonly bytes: Buffer,
    private at = 0,
  ) {}

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  varint(): number {
    for (let value = 0, weight = 1; ; weight *= 0x80) {
      const byte = this.bytes[this.at++] ?? 0;
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) return value;
    }
  }

  raw(size: number): Buffer {
    return this.bytes.subarray(this.at, (this.at += size));
  }

  blob(): Buffer {
    return this.raw(this.varint());
  }
}

const POLYNOMIAL = 0x82f6_3b78;
const MASK_DELTA = 0xa282_ead8;

const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  return crc;
});

/** Returns the checksum that LevelDB stores for a block or a log record. Source: LevelDB, `util/crc32c.h`. */
export function maskedCrc32c(bytes: Uint8Array): number {
  let crc = -1;
  for (let i = 0; i < bytes.length; i++) crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[i] as number)) & 0xff] as number);
  return (((~crc >>> 15) | (~crc << 17)) + MASK_DELTA) >>> 0;
}
