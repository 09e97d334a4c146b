// Encrypts cursors with a synthetic IV: the HMAC of the body is both the tag and the IV of AES-CTR. That needs no nonce, so equal pages
// have equal cursors, which live queries compare.
// Source: Rogaway and Shrimpton, "Deterministic Authenticated-Encryption", 2006, §4. Node's own `aes-128-siv` needs OpenSSL, which Bun and Deno lack.
import { createCipheriv, createHmac, timingSafeEqual } from 'node:crypto';
import { ByteWriter, type Random } from '@synod/runtime';

/** A secret is the key of the HMAC, followed by that of the cipher. */
const MAC_KEY_BYTES = 32;
const CIPHER_KEY_BYTES = 32;
const TAG_BYTES = 16;
/** A body is padded to a multiple of this size, so that a cursor does not show the exact length of a value. */
const BLOCK_BYTES = 32;

export function newCursorSecret(random: Random): string {
  return random.bytes(MAC_KEY_BYTES + CIPHER_KEY_BYTES).toString('base64');
}

/** @param identity bytes that `unseal` must be given too. The result does not contain them. */
export function seal(secret: string, identity: Buffer, body: Buffer): Buffer {
  const keys = Buffer.from(secret, 'base64');
  const padded = Buffer.concat([body], Math.ceil(body.length / BLOCK_BYTES) * BLOCK_BYTES);
  const tag = tagOf(keys, identity, padded);
  return Buffer.concat([tag, crypt(keys, tag, padded)]);
}

/** Returns the body, followed by its padding of zeros; undefined if the bytes were changed, or sealed with another secret or identity. */
export function unseal(secret: string, identity: Buffer, sealed: Buffer): Buffer | undefined {
  if (sealed.length <= TAG_BYTES) return undefined;
  const keys = Buffer.from(secret, 'base64');
  const tag = sealed.subarray(0, TAG_BYTES);
  const padded = crypt(keys, tag, sealed.subarray(TAG_BYTES));
  return timingSafeEqual(tag, tagOf(keys, identity, padded)) ? padded : undefined;
}

function tagOf(keys: Buffer, identity: Buffer, padded: Buffer): Buffer {
  const message = new ByteWriter().blob(identity).raw(padded).finish();
  return createHmac('sha256', keys.subarray(0, MAC_KEY_BYTES)).update(message).digest().subarray(0, TAG_BYTES);
}

/** Encrypts or decrypts; in counter mode, they are the same. */
function crypt(keys: Buffer, tag: Buffer, bytes: Buffer): Buffer {
  const cipher = createCipheriv('aes-256-ctr', keys.subarray(MAC_KEY_BYTES), tag);
  return Buffer.concat([cipher.update(bytes), cipher.final()]);
}
