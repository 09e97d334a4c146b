import type { Connection, ConnectionHandler, Timers } from '@synod/runtime';
import { WINDOW_MAX } from './snapshot-chunk';
import type { SnapshotRequest, SnapshotResponse } from './snapshot-messages';

/** Sends the chunks of a snapshot over one connection, with a sliding window. Each request acknowledges the chunks up to its key. */
export class ChunkStream implements ConnectionHandler<SnapshotRequest> {
  /** Request for the next chunk to send; undefined before the first request. */
  private next: SnapshotRequest | undefined;
  /** Last key of each chunk in flight, oldest first. */
  private inflight: Buffer[] = [];
  private window = 1;
  private isSending = false;
  private hasEnded = false;

  constructor(
    private readonly connection: Connection<SnapshotResponse>,
    private readonly timers: Timers,
    private readonly read: (request: SnapshotRequest) => Promise<SnapshotResponse>,
    private readonly failed: (error: unknown) => void,
  ) {}

  receive(request: SnapshotRequest): void {
    this.next ??= request;
    this.window = Math.min(Math.max(1, request.window), WINDOW_MAX);
    this.inflight = this.inflight.filter((key) => key.compare(request.after) > 0);
    if (!this.isSending) this.fillWindow().catch(this.failed);
  }

  /** Stops sending. The snapshot stays, because the receiver may reconnect and continue. */
  closed(): void {
    this.hasEnded = true;
  }

  private async fillWindow(): Promise<void> {
    this.isSending = true;
    while (this.next !== undefined && !this.hasEnded && this.inflight.length < this.window) {
      const response = await this.read(this.next);
      if (!this.connection.send(response) || response.kind === 'refused' || response.last) return this.closed();
      const after = response.entries.at(-1)?.key ?? response.after;
      this.next = { ...this.next, snapshotId: response.snapshot.snapshotId, after };
      this.inflight.push(after);
      // The transport would join the chunks of one turn into one large message.
      await new Promise<void>((resolve) => this.timers.after(0, resolve));
    }
    this.isSending = false;
  }
}
