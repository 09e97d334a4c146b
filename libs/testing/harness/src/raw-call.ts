import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';

/** gRPC call on plain HTTP/2, for tests that decide when each byte is sent and read. */
export class RawCall {
  readonly stream: ClientHttp2Stream;
  /** Resolves when the server has begun to answer, or the stream has closed. */
  readonly begun: Promise<void>;
  /** Text of the status. */
  message = '';
  receivedBytes = 0;
  private status: number | 'reset' = 'reset';
  private readonly closed: Promise<void>;

  /** @param path `/package.Service/Method` */
  constructor(session: ClientHttp2Session, path: string, headers: OutgoingHttpHeaders = {}) {
    const fixed = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = (this.stream = session.request({ ...fixed, ...headers }));
    const note = ({ 'grpc-status': status, 'grpc-message': message = '' }: IncomingHttpHeaders): void => {
      if (status !== undefined) [this.status, this.message] = [Number(status), decodeURIComponent(String(message))];
    };
    stream
      .on('response', note)
      .on('trailers', note)
      .on('error', () => undefined);
    this.closed = new Promise((resolve) => stream.once('close', resolve).once('end', resolve));
    this.begun = Promise.race([this.closed, new Promise<void>((resolve) => stream.once('response', () => resolve()))]);
  }

  /** Sends a whole message. The stream stays open. */
  send(message: Buffer): this {
    this.announce(message.length).stream.write(message);
    return this;
  }

  /** Sends only the header of a message. */
  announce(bytes: number, form: 'plain' | 'compressed' = 'plain'): this {
    const header = Buffer.of(Number(form === 'compressed'), 0, 0, 0, 0);
    header.writeUInt32BE(bytes, 1);
    this.stream.write(header);
    return this;
  }

  end(): this {
    this.stream.end();
    return this;
  }

  /** Reads the whole answer, and returns the gRPC status. Until this call, flow control holds the answer back. */
  async read(): Promise<number | 'reset'> {
    this.stream.on('data', ({ length }: Buffer) => (this.receivedBytes += length));
    await this.closed;
    return this.status;
  }
}
