import { randomBytes } from 'node:crypto';
import type { OwnerSecret } from './owner-secret';

/** Returns the random bytes that one end contributes to a sealed stream. */
export function drawChallenge(): Buffer {
  return randomBytes(16);
}

/**
 * One end of a stream between two holders of a secret. A message opens only at its own position in its own stream. So a process that
 * relays the stream can cut it, but can neither read, add, repeat nor reorder a message.
 */
export class SealedStream {
  private readonly name: string;
  private sentCount = 0;
  private receivedCount = 0;

  /** @param challenges challenges of the caller and of the server, in this order at both ends */
  constructor(
    private readonly secret: OwnerSecret,
    private readonly end: 'caller' | 'server',
    challenges: readonly [Buffer, Buffer],
  ) {
    this.name = `stream ${challenges.map((challenge) => challenge.toString('hex')).join(' ')}`;
  }

  seal(message: Uint8Array): Buffer {
    return this.secret.seal(`${this.name} ${this.end} ${this.sentCount++}`, message);
  }

  /** Returns the next message of the other end; undefined if these bytes are anything else. */
  open(sealed: Uint8Array): Buffer | undefined {
    const sender = this.end === 'caller' ? 'server' : 'caller';
    return this.secret.open(`${this.name} ${sender} ${this.receivedCount++}`, sealed);
  }
}
