import http2 from 'node:http2';
import https from 'node:https';
import { text } from 'node:stream/consumers';

/** Credentials that a caller sends to a server. The certificate and the key are in PEM format. */
export interface Credentials {
  readonly cert?: string;
  readonly key?: string;
  readonly metadata?: Readonly<Record<string, string>>;
}

/** Server's first response to a call: a message, a status or a disconnect. */
export type Reaction =
  | { readonly kind: 'message'; readonly bytes: Buffer }
  | { readonly kind: 'status'; readonly code: number; readonly details: string }
  | { readonly kind: 'disconnected' };

/** Size of the prefix of a gRPC message: a compression flag and a 32-bit length. */
const PREFIX_BYTES = 5;

/**
 * Minimal gRPC and HTTPS client for security tests. It shares no code with Synod's clients, so any rejection comes from the server and not
 * from a client-side check.
 */
export class RawCaller {
  private readonly sessions = new Map<number, http2.ClientHttp2Session>();

  constructor(
    private readonly ca: string,
    private readonly credentials: Credentials,
  ) {}

  /**
   * Sends one message, and waits for the server's first response or error. For a streaming method, the request stream stays open during the
   * wait.
   */
  call(
    port: number,
    method: { readonly path: string; readonly requestStream: boolean },
    message: Buffer,
  ): Promise<Reaction> {
    const headers = { ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = this.session(port).request({ ...headers, ...this.credentials.metadata });
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(message.length, 1);
    stream.write(Buffer.concat([prefix, message]));
    if (!method.requestStream) stream.end();
    return firstReaction(stream).finally(() => stream.close(http2.constants.NGHTTP2_CANCEL));
  }

  /** Sends a GET request, or a POST request if there is a body. */
  http(port: number, path: string, body?: unknown): Promise<{ status: number | undefined; text: string }> {
    const { cert, key, metadata: headers } = this.credentials;
    const method = body === undefined ? 'GET' : 'POST';
    return new Promise((resolve, reject) => {
      https
        .request({ host: '127.0.0.1', port, path, method, headers, ca: this.ca, cert, key, agent: false })
        .on('response', (response) =>
          resolve(text(response).then((all) => ({ status: response.statusCode, text: all }))),
        )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }

  close(): void {
    for (const session of this.sessions.values()) session.destroy();
  }

  private session(port: number): http2.ClientHttp2Session {
    const known = this.sessions.get(port);
    if (known !== undefined && !known.closed && !known.destroyed) return known;
    const { cert, key } = this.credentials;
    const session = http2.connect(`https://127.0.0.1:${port}`, { ca: this.ca, cert, key });
    session.on('error', () => undefined); // The streams of the session report the failure.
    this.sessions.set(port, session);
    return session;
  }
}

function firstReaction(stream: http2.ClientHttp2Stream): Promise<Reaction> {
  return new Promise((resolve) => {
    let received = Buffer.alloc(0);
    const readStatus = ({ 'grpc-status': code, 'grpc-message': details = '' }: http2.IncomingHttpHeaders): void => {
      if (code === undefined) return;
      // Node may report the trailers before the last data.
      setImmediate(resolve, { kind: 'status', code: Number(code), details: decodeURIComponent(String(details)) });
    };
    const disconnected = (): void => void setImmediate(resolve, { kind: 'disconnected' });
    stream.on('response', readStatus).on('trailers', readStatus).on('error', disconnected).on('close', disconnected);
    stream.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      const end = received.length < PREFIX_BYTES ? Infinity : PREFIX_BYTES + received.readUInt32BE(1);
      if (received.length >= end) resolve({ kind: 'message', bytes: received.subarray(PREFIX_BYTES, end) });
    });
  });
}
