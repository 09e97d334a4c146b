import { STORE_KEY_BYTES_MAX } from '@synod/runtime';
import type { VersionPlace } from './results';

/** Size of an encoded `VersionPlace`: eight bytes for the revision, and four for the index of the change within that revision. */
const PLACE_BYTES = 12;

/**
 * Builds store keys that share a prefix. Every put needs several keys, so this class reuses one buffer to avoid allocations.
 *
 * Each new key overwrites the previous one. The caller must copy a key, or pass it immediately to the store's `get`, `put` or `remove`.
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

  /** Returns a store key that consists of the shared prefix followed by `key`. */
  withKey(key: Buffer): Buffer {
    const size = this.prefixBytes + key.length;
    // The store rejects such a long key with its own error.
    if (size > STORE_KEY_BYTES_MAX) return Buffer.concat([this.first(this.prefixBytes), key]);
    this.bytes.set(key, this.prefixBytes);
    return this.first(size);
  }

  /** Returns the key prefix followed by a version's position in the history. */
  withPlace({ revision, sub }: VersionPlace): Buffer {
    this.numbers.setBigInt64(this.prefixBytes, revision);
    this.numbers.setUint32(this.prefixBytes + 8, sub);
    return this.first(this.prefixBytes + PLACE_BYTES);
  }

  private first(size: number): Buffer {
    return (this.views[size] ??= this.bytes.subarray(0, size));
  }
}
