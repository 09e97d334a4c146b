import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomBytes } from 'node:crypto';

const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Secret of the account that runs a cluster without users. It never leaves the process. */
export class OwnerSecret {
  readonly #text: string;
  readonly #key: Buffer;

  /** @param file path of the secret, for messages */
  constructor(
    text: string,
    readonly file: string,
  ) {
    this.#text = text;
    this.#key = Buffer.from(hkdfSync('sha256', text, '', 'synod seal', 32));
  }

  /** Returns the HMAC-SHA256 of a heading and a body, in hexadecimal. */
  sign(heading: string, body: Uint8Array): string {
    return createHmac('sha256', this.#text).update(heading).update(body).digest('hex');
  }

  /**
   * Encrypts and authenticates bytes.
   * @param purpose place of the bytes, such as the key of an entry. They open for no other purpose.
   */
  seal(purpose: string, bytes: Uint8Array): Buffer {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, this.#key, nonce).setAAD(Buffer.from(purpose));
    return Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
  }

  /** Returns the bytes that were sealed; undefined if they were changed, or sealed with another secret or purpose. */
  open(purpose: string, sealed: Uint8Array): Buffer | undefined {
    if (sealed.length < NONCE_BYTES + TAG_BYTES) return undefined;
    const decipher = createDecipheriv(CIPHER, this.#key, sealed.subarray(0, NONCE_BYTES));
    decipher.setAAD(Buffer.from(purpose)).setAuthTag(sealed.subarray(-TAG_BYTES));
    const bytes = decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
    try {
      decipher.final();
      return bytes;
    } catch {
      return undefined;
    }
  }
}
