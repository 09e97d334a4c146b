import type { Caller, Codec, Connection, ConnectionHandler, SynodError } from '@synod/runtime';
import { asBuffer } from '../as-buffer';
import type { RpcLimits } from '../limits';
import { OutgoingQueue, type ByteSink } from '../outgoing-queue';

/** Number of messages above which a batch is split. A receiver handles a batch in one piece, and can pause only between two. */
const BATCH_MESSAGES_MAX = 512;

/** Functions that a connection needs from its gRPC stream. */
export interface BatchStream extends ByteSink {
  /** Ends the stream after all written messages have been sent. */
  end(): void;
  /** Ends the stream immediately. The other end receives the reason, and this end logs it. */
  breakOff(reason: string): void;
  batchSent(messages: number, bytes: number): void;
  batchReceived(messages: number, bytes: number): void;
}

/** One end of a connection over a gRPC stream. The writes of one event-loop turn are sent as one gRPC message, unless it is too large. */
export class BatchConnection<Out, In> implements Connection<Out> {
  readonly traffic = { sentBytes: 0, receivedBytes: 0 };
  private outbox: Out[] = [];
  private open = true;
  private readonly queue: OutgoingQueue;
  private handler: ConnectionHandler<In> | undefined;

  constructor(
    private readonly stream: BatchStream,
    private readonly outgoing: Codec<Out>,
    private readonly incoming: Pick<Codec<In>, 'decode'>,
    private readonly limits: RpcLimits,
    /** Called when a handler or codec throws an error. The error is a bug, not a network failure. */
    private readonly fault: (error: unknown) => void,
    readonly caller?: Caller,
  ) {
    this.queue = new OutgoingQueue(stream, limits);
  }

  /** Sets the handler of incoming messages. No message is delivered before this call. */
  attach(handler: ConnectionHandler<In>): void {
    this.handler = handler;
  }

  get unsentBytes(): number {
    return this.queue.pendingBytes;
  }

  send(message: Out): boolean {
    const waiting = this.outbox.length + this.queue.pendingMessages;
    if (!this.open || waiting >= this.limits.queueMessagesMax || !this.queue.hasRoom) return false;
    this.outbox.push(message);
    if (this.outbox.length === 1) setImmediate(() => this.flush());
    return true;
  }

  close(): void {
    if (!this.open) return;
    const rest = this.outbox;
    this.finish();
    if (rest.length > 0) this.guarded(() => this.write(rest));
    this.stream.end();
  }

  arriving(): void {
    if (this.open) this.guarded(() => this.handler?.arriving?.());
  }

  /** Handles a batch of messages that has arrived on the stream. */
  arrived(bytes: Buffer): void {
    if (!this.open) return;
    let messages: In[];
    try {
      messages = this.incoming.decode(bytes);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.breakOff(`a batch of ${bytes.length} bytes cannot be decoded: ${reason}`);
      return;
    }
    this.traffic.receivedBytes += bytes.length;
    this.stream.batchReceived(messages.length, bytes.length);
    for (const message of messages) {
      if (!this.isOpen) return; // The handler closed it in the midst of the batch.
      this.guarded(() => this.handler?.receive(message));
    }
  }

  /**
   * Notifies the handler that the stream has ended. Does nothing if this end has already closed the connection.
   * @param refused true if no server listens at the address
   */
  ended(reason: string, refused = false, rejection?: SynodError): void {
    if (!this.open) return;
    this.finish();
    this.guarded(() => this.handler?.closed(reason, refused, rejection));
  }

  private get isOpen(): boolean {
    return this.open;
  }

  private finish(): void {
    this.open = false;
    this.outbox = [];
  }

  private breakOff(reason: string): void {
    this.ended(reason);
    this.stream.breakOff(reason);
  }

  private flush(): void {
    const batch = this.outbox;
    this.outbox = [];
    if (this.open && batch.length > 0) this.guarded(() => this.write(batch));
  }

  private write(batch: readonly Out[]): void {
    if (batch.length > BATCH_MESSAGES_MAX) return this.writeHalves(batch);
    const encoded = this.outgoing.encode(batch);
    const { batchBytesMax, messageBytesMax } = this.limits;
    if (encoded.length > batchBytesMax && batch.length > 1) return this.writeHalves(batch);
    if (encoded.length > messageBytesMax) {
      this.breakOff(`a message of ${encoded.length} bytes exceeds the bound of ${messageBytesMax}`);
      return;
    }
    this.queue.push(asBuffer(encoded), batch.length);
    this.traffic.sentBytes += encoded.length;
    this.stream.batchSent(batch.length, encoded.length);
  }

  private writeHalves(batch: readonly Out[]): void {
    const half = batch.length >>> 1;
    this.write(batch.slice(0, half));
    this.write(batch.slice(half));
  }

  private guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.fault(error);
    }
  }
}
