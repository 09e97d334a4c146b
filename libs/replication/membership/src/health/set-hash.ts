import { crc32 } from '@synod/runtime';

const GOLDEN = 0x9e3779b9;

/** Order-independent 64-bit hash of a set of records. Supports adding and removing records incrementally. */
export class SetHash {
  private high = 0;
  private low = 0;

  add(record: RecordHash): void {
    this.high = (this.high + record.high) >>> 0;
    this.low = (this.low + record.low) >>> 0;
  }

  remove(record: RecordHash): void {
    this.high = (this.high - record.high) >>> 0;
    this.low = (this.low - record.low) >>> 0;
  }

  get value(): bigint {
    return (BigInt(this.high) << 32n) | BigInt(this.low);
  }

  /** Hash reduced to 32 bits to fit etcd's message format. */
  get value32(): number {
    return (this.high ^ this.low) >>> 0;
  }
}

export interface RecordHash {
  readonly high: number;
  readonly low: number;
}

/** Hashes one record. */
export function hashRecord(key: Buffer, value: Buffer): RecordHash {
  const low = crc32(value, crc32(key, key.length));
  const high = crc32(value, crc32(key, (low ^ GOLDEN) >>> 0));
  return { high: mix(high ^ value.length), low: mix(low) };
}

/** Mixes the bits of a hash. Source: finalizer of MurmurHash3 (Appleby, 2011). */
function mix(word: number): number {
  let hash = word;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
