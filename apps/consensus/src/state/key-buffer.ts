import { STORE_KEY_BYTES_MAX } from '@synod/runtime';
import type { VersionPlace } from './results';

/** Size of an encoded `VersionPlace`: eight bytes for the revision, and four for the number of the change. */
const PLACE_BYTES = 12;

/**
 * Builds store keys with a common prefix in one reused buffer, because every put needs several keys. Each key overwrites the previous one.
 * The caller must therefore pass a key to `get`, `put` or `remove` of the store at once, or copy it.
 */
export class KeyBuffer {
  private readonly bytes = Buffer.alloc(STORE_KEY_BYTES_MAX);
  private readonly numbers = new DataView(this.bytes.buffer, this.bytes.byteOffset);
  /** Cached views of the buffer. The view at index n contains the first n bytes. */
  private readonly views: Buffer[] = [];
  readonly prefixBytes: number;

  constructor(prefix: Buffer) {
    this.prefixBytes = prefix.copy(this.bytes);
  }

  /** Returns the prefix, followed by `key`. */
  withKey(key: Buffer): Buffer {
    const size = this.prefixBytes + key.length;
    // The store rejects such a long key with its own error.
    if (size > STORE_KEY_BYTES_MAX) return Buffer.concat([this.first(this.prefixBytes), key]);
    this.bytes.set(key, this.prefixBytes);
    return this.first(size);
  }

  /** Returns the prefix, followed by the location of a version. */
  withPlace({ revision, sub }: VersionPlace): Buffer {
    this.numbers.setBigInt64(this.prefixBytes, revision);
    this.numbers.setUint32(this.prefixBytes + 8, sub);
    return this.first(this.prefixBytes + PLACE_BYTES);
  }

  private first(size: number): Buffer {
    return (this.views[size] ??= this.bytes.subarray(0, size));
  }
}
