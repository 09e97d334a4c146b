import type { ClientDuplexStream, StatusObject } from '@grpc/grpc-js';
import { asBuffer } from '../as-buffer';
import type { CallEvents, OutgoingCall } from '../client/outgoing-call';

/** gRPC call that is backed by a @grpc/grpc-js stream. */
export class GrpcJsOutgoingCall implements OutgoingCall {
  private over = false;

  constructor(
    private readonly stream: ClientDuplexStream<Buffer, Buffer>,
    events: CallEvents,
  ) {
    stream.on('metadata', () => events.answered());
    stream.on('data', (message: Buffer) => {
      if (!this.over) events.message(message);
    });
    stream.on('status', ({ code, details }: StatusObject) => {
      if (this.over) return;
      this.over = true;
      // After a failed connection, grpc-js repeats the old error for a while. So it cannot tell that nothing listens at the address now.
      events.ended({ code, details, refused: false });
    });
  }

  write(message: Uint8Array, left: () => void): void {
    if (!this.over) this.stream.write(asBuffer(message), left);
  }

  close(): void {
    this.stream.end();
  }

  cancel(): void {
    this.over = true;
    this.stream.cancel();
  }
}
