import {
  Metadata,
  type sendUnaryData,
  type ServerDuplexStream,
  type ServerReadableStream,
  type ServerUnaryCall,
  type ServerWritableStream,
  status,
} from '@grpc/grpc-js';
import { peerAddress } from '../address';
import { asBuffer } from '../as-buffer';
import type { FinalStatus, IncomingCall, MessageSink } from '../server/incoming-call';
import { type CertifiedIdentity, identityIn } from '../tls/certified-identity';

type Duplex = ServerDuplexStream<Buffer, Buffer>;

/** Call of grpc-js, of any of the four kinds of method. */
export type GrpcJsCall =
  | ServerUnaryCall<Buffer, Buffer>
  | ServerReadableStream<Buffer, Buffer>
  | ServerWritableStream<Buffer, Buffer>
  | Duplex;

/** Incoming gRPC call, implemented with @grpc/grpc-js. */
export class GrpcJsIncomingCall implements IncomingCall {
  private finished = false;
  private closed = false;
  private identity: CertifiedIdentity | undefined;
  private sink: MessageSink | undefined;
  /** Same object as `call`. A handler reads it only if the method has a stream of requests, and writes it only for a stream of responses. */
  private readonly stream: Duplex;

  constructor(
    private readonly call: GrpcJsCall,
    /** Callback that ends a call with a single response. */
    private readonly callback: sendUnaryData<Buffer> | undefined,
    private readonly messageBytesMax: number,
    /** The call's `Intake`. */
    private readonly intake: { onArriving: (() => void) | undefined; delivered(): void; reset(): void },
    readonly deadlineAtMs: number,
  ) {
    this.stream = call as Duplex;
    // grpc-js emits `cancelled` at the end of every call, also after a success.
    this.stream.once('cancelled', () => (this.closed = true));
  }

  get cancelled(): boolean {
    return this.closed && !this.finished;
  }

  get peer(): string {
    return peerOf(this.call);
  }

  get certified(): CertifiedIdentity {
    return (this.identity ??= identityIn(this.call.getAuthContext().sslPeerCertificate));
  }

  metadata(key: string): string | undefined {
    return this.call.metadata.get(key)[0]?.toString();
  }

  onClosed(listener: () => void): void {
    if (this.closed) listener();
    else this.stream.once('cancelled', listener);
  }

  receive(sink: MessageSink): void {
    this.sink = sink;
    this.intake.onArriving = () => this.sink?.arriving?.();
    this.stream.on('data', (message: Buffer) => {
      this.intake.delivered();
      if (message.length > this.messageBytesMax) this.refuse(message.length);
      else this.sink?.message(message);
    });
    this.stream.on('end', () => this.sink?.ended());
  }

  receiveOne(run: (request: Buffer) => void): void {
    const { request } = this.call as ServerUnaryCall<Buffer, Buffer>;
    if (request.length > this.messageBytesMax) this.refuse(request.length);
    else run(request);
    // Only now, so that no waiting message takes the room in between.
    this.intake.delivered();
  }

  async *messages(): AsyncGenerator<Buffer, void, undefined> {
    try {
      for await (const message of this.stream.iterator({ destroyOnReturn: false })) {
        this.intake.delivered();
        if ((message as Buffer).length > this.messageBytesMax) return this.refuse((message as Buffer).length);
        yield message as Buffer;
      }
    } catch (error) {
      // The client is gone.
      if (!this.closed) throw error;
    }
  }

  respond(): void {
    if (!this.isOver) this.call.sendMetadata(new Metadata());
  }

  write(message: Uint8Array, left: () => void): void {
    if (!this.isOver) this.stream.write(asBuffer(message), left);
  }

  answer(message: Uint8Array, metadata: FinalStatus['metadata']): void {
    if (this.isOver) return;
    this.finished = true;
    this.callback?.(null, asBuffer(message), trailersOf(metadata));
  }

  finish({ code, details, metadata }: FinalStatus): void {
    if (this.isOver) return;
    this.finished = true;
    this.sink = undefined;
    const trailers = trailersOf(metadata);
    if (code === status.OK) {
      this.stream.end(trailers);
      return;
    }
    // grpc-js throws an error for text that is not valid Unicode.
    const error = { code, details: Buffer.from(details).toString(), metadata: trailers };
    if (this.callback === undefined) this.stream.emit('error', error);
    else this.callback(error);
  }

  reset(): void {
    this.intake.reset();
  }

  private get isOver(): boolean {
    return this.finished || this.closed;
  }

  /**
   * Fails the call with `RESOURCE_EXHAUSTED`, because a decompressed message exceeds this method's size limit. grpc-js itself enforces
   * only the server-wide limit.
   */
  private refuse(bytes: number): void {
    const details = `grpc: received message larger than max (${bytes} vs. ${this.messageBytesMax})`;
    this.finish({ code: status.RESOURCE_EXHAUSTED, details, metadata: {} });
  }
}

/** Returns the address of a call's client. */
export function peerOf(call: { getPeer(): string }): string {
  // grpc-js writes an IPv6 address without brackets.
  const peer = call.getPeer();
  const colon = peer.lastIndexOf(':');
  return colon === peer.indexOf(':') ? peer : peerAddress(peer.slice(0, colon), Number(peer.slice(colon + 1)));
}

export function trailersOf(fields: FinalStatus['metadata']): Metadata {
  const trailers = new Metadata();
  for (const [key, value] of Object.entries(fields))
    trailers.set(key, key.endsWith('-bin') ? Buffer.from(value, 'base64') : value);
  return trailers;
}
