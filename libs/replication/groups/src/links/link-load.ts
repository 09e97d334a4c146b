import { type Ballot, compareBallots, type Message, valueBytes } from '@synod/paxos';
import type { GroupMessage, Receipt } from './peer-messages';

/** Size of the entries in transit at which a link counts as loaded. Fewer delay a heartbeat by at most 0.2 s at 10 Mbit/s. */
const LOADED_BYTES = 256 << 10;
/** Number of accepts in transit that a link remembers. Further ones may be sent twice. */
const ACCEPTS_MAX = 4_096;

/**
 * Entries that this node has sent on one connection, and that the peer may not have read yet. The sender's own queue would not show them,
 * because the buffers of both kernels hold megabytes.
 *
 * Each heartbeat carries the total size of the entries before it, and the peer returns the latest total in its own heartbeats.
 */
export class LinkLoad {
  private sentBytes = 0;
  private deliveredBytes = 0;
  private receivedBytes = 0;
  /** Accepts that were sent under load and have no receipt, oldest first. `endBytes` is the total after the accept. */
  private readonly accepts = new Map<string, { readonly ballot: Ballot; readonly endBytes: number }>();

  get isLoaded(): boolean {
    return this.sentBytes - this.deliveredBytes >= LOADED_BYTES;
  }

  /** Totals for the next heartbeat. */
  get receipt(): Receipt {
    return { sentBytes: this.sentBytes, receivedBytes: this.receivedBytes };
  }

  /**
   * Reports whether an equal accept is still on its way. Paxos repeats an accept whose vote is late. On a loaded link, each copy would
   * delay the next votes further, until the link carried little else.
   */
  isInTransit(envelope: GroupMessage): boolean {
    const { message } = envelope;
    if (message.kind !== 'accept' || this.accepts.size === 0) return false;
    const earlier = this.accepts.get(keyOf(envelope, message.instance));
    return earlier !== undefined && compareBallots(earlier.ballot, message.ballot) === 0;
  }

  recordSent(envelope: GroupMessage, bytes: number): void {
    const { message } = envelope;
    this.sentBytes += bytes;
    if (message.kind !== 'accept' || !this.isLoaded || this.accepts.size >= ACCEPTS_MAX) return;
    const key = keyOf(envelope, message.instance);
    this.accepts.delete(key); // A newer ballot moves to the end.
    this.accepts.set(key, { ballot: message.ballot, endBytes: this.sentBytes });
  }

  recordReceipt({ sentBytes = 0, receivedBytes = 0 }: Receipt): void {
    this.receivedBytes = Math.max(this.receivedBytes, sentBytes);
    this.deliveredBytes = Math.max(this.deliveredBytes, receivedBytes);
    for (const [key, { endBytes }] of this.accepts) {
      if (endBytes > this.deliveredBytes) return;
      this.accepts.delete(key);
    }
  }
}

function keyOf({ group, to }: GroupMessage, instance: number): string {
  return `${instance} ${to} ${group}`;
}

/** Returns the size of the log entries in a message. */
export function entryBytes(message: Message): number {
  if (message.kind === 'accept') return valueBytes(message.value);
  if (message.kind === 'catch-up-reply') return message.entries.reduce((sum, { value }) => sum + valueBytes(value), 0);
  if (message.kind === 'promise') return message.votes.reduce((sum, { value }) => sum + valueBytes(value), 0);
  return 0;
}
