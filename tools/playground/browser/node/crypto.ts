// Stands in for `node:crypto`. The hashes of a browser are asynchronous, so a library computes them.
import { sha1 } from '@noble/hashes/legacy.js';
import { sha256 } from '@noble/hashes/sha2.js';

class Hash {
  private readonly state;

  constructor(algorithm: 'sha1' | 'sha256') {
    this.state = { sha1, sha256 }[algorithm].create();
  }

  update(data: string | Uint8Array): this {
    this.state.update(typeof data === 'string' ? Buffer.from(data) : data);
    return this;
  }

  digest(encoding?: 'hex' | 'base64'): Buffer | string {
    const bytes = Buffer.from(this.state.digest());
    return encoding === undefined ? bytes : bytes.toString(encoding);
  }
}

export function createHash(algorithm: 'sha1' | 'sha256'): Hash {
  return new Hash(algorithm);
}

/** Returns a random name. The browser's own function is missing on pages without HTTPS. */
export function randomUUID(): string {
  return globalThis.crypto.getRandomValues(new Uint32Array(4)).join('-');
}
