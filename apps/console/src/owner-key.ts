import { hash, randomBytes, timingSafeEqual } from 'node:crypto';

/**
 * Key by which the console recognizes the account that has started it, like Jupyter's token. Every account reaches the console's port, but
 * only one sees its output. The key ends with the process, because another account may take the port afterwards.
 */
export class OwnerKey {
  readonly text = randomBytes(16).toString('hex');

  matches(given: unknown): boolean {
    return (
      typeof given === 'string' && timingSafeEqual(hash('sha256', given, 'buffer'), hash('sha256', this.text, 'buffer'))
    );
  }
}
