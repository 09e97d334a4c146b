import { Metadata, type ServerDuplexStream, status } from '@grpc/grpc-js';
import { asBuffer } from '../as-buffer';
import type { FinalStatus, IncomingCall, MessageSink } from '../server/incoming-call';
import { type CertifiedIdentity, identityIn } from '../tls/certified-identity';

/** Incoming gRPC call, implemented with @grpc/grpc-js. */
export class GrpcJsIncomingCall implements IncomingCall {
  private finished = false;
  private closed = false;
  private identity: CertifiedIdentity | undefined;
  private sink: MessageSink | undefined;

  constructor(
    private readonly stream: ServerDuplexStream<Buffer, Buffer>,
    private readonly messageBytesMax: number,
  ) {
    stream.once('close', () => (this.closed = true));
  }

  get deadlineAtMs(): number {
    return Number(this.stream.getDeadline());
  }

  get cancelled(): boolean {
    return this.closed && !this.finished;
  }

  get peer(): string {
    return this.stream.getPeer();
  }

  get certified(): CertifiedIdentity {
    return (this.identity ??= identityIn(this.stream.getAuthContext().sslPeerCertificate));
  }

  metadata(key: string): string | undefined {
    return this.stream.metadata.get(key)[0]?.toString();
  }

  onClosed(listener: () => void): void {
    if (this.closed) listener();
    else this.stream.once('close', listener);
  }

  receive(sink: MessageSink): void {
    this.sink = sink;
    this.stream.on('data', (message: Buffer) => {
      if (message.length > this.messageBytesMax) this.refuse(message.length);
      else this.sink?.message(message);
    });
    this.stream.on('end', () => this.sink?.ended());
  }

  receiveOne(run: (request: Buffer) => void): void {
    this.receive({
      message: (bytes) => {
        this.sink = undefined; // A unary call has only one message.
        run(bytes);
      },
      ended: () => {
        this.finish({ code: status.UNIMPLEMENTED, details: 'the call has no request message', metadata: {} });
      },
    });
  }

  async *messages(): AsyncGenerator<Buffer, void, undefined> {
    try {
      for await (const message of this.stream.iterator({ destroyOnReturn: false })) {
        if ((message as Buffer).length > this.messageBytesMax) return this.refuse((message as Buffer).length);
        yield message as Buffer;
      }
    } catch (error) {
      // The client is gone.
      if (!this.closed) throw error;
    }
  }

  respond(): void {
    if (!this.isOver) this.stream.sendMetadata(new Metadata());
  }

  write(message: Uint8Array, left: () => void): void {
    if (!this.isOver) this.stream.write(asBuffer(message), left);
  }

  answer(message: Uint8Array, metadata: FinalStatus['metadata']): void {
    if (this.isOver) return;
    this.stream.write(asBuffer(message));
    this.finish({ code: status.OK, details: '', metadata });
  }

  finish({ code, details, metadata }: FinalStatus): void {
    if (this.isOver) return;
    this.finished = true;
    this.sink = undefined;
    const trailers = trailersOf(metadata);
    if (code === status.OK) this.stream.end(trailers);
    // grpc-js throws an error for text that is not valid Unicode.
    else this.stream.emit('error', { code, details: Buffer.from(details).toString(), metadata: trailers });
  }

  private get isOver(): boolean {
    return this.finished || this.closed;
  }

  /**
   * Fails the call with `RESOURCE_EXHAUSTED`, because a message exceeds this service's size limit. grpc-js itself enforces only the
   * server-wide limit.
   */
  private refuse(bytes: number): void {
    const details = `grpc: received message larger than max (${bytes} vs. ${this.messageBytesMax})`;
    this.finish({ code: status.RESOURCE_EXHAUSTED, details, metadata: {} });
  }
}

function trailersOf(fields: FinalStatus['metadata']): Metadata {
  const trailers = new Metadata();
  for (const [key, value] of Object.entries(fields)) trailers.set(key, value);
  return trailers;
}
