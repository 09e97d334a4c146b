import { connect, constants, type ClientHttp2Session } from 'node:http2';
import { closedLoop, type Sample } from '../measure';
import type { PreparedCall } from './calls';

/** Number of concurrent HTTP/2 streams per connection. */
const STREAMS_PER_CONNECTION = 64;

/** Load generator that sends pre-encoded gRPC calls over raw HTTP/2, so that client overhead does not distort the measurement of the server. */
export class Http2Load {
  private readonly sessions: ClientHttp2Session[];
  private next = 0;

  constructor(address: string, inflight: number) {
    const connections = Math.ceil(inflight / STREAMS_PER_CONNECTION);
    this.sessions = Array.from({ length: connections }, () => connect(`http://${address}`));
    // Ignore connection errors here, because each call reports them.
    for (const session of this.sessions) session.on('error', () => undefined);
  }

  /** Sends a gRPC call. Resolves when the server responds with status OK. */
  call({ path, body }: PreparedCall): Promise<void> {
    const session = this.sessions[this.next++ % this.sessions.length];
    if (session === undefined) return Promise.reject(new Error('closed'));
    return new Promise((resolve, reject) => {
      const stream = session.request({
        [constants.HTTP2_HEADER_METHOD]: 'POST',
        [constants.HTTP2_HEADER_PATH]: path,
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      let status: string | undefined;
      const take = (headers: Record<string, unknown>): void => {
        status ??= headers['grpc-status'] as string | undefined;
      };
      stream.on('response', take);
      stream.on('trailers', take);
      stream.on('error', reject);
      stream.on('close', () => {
        if (status === '0') resolve();
        else reject(new Error(`${path} was answered with gRPC status ${status ?? 'none'}`));
      });
      stream.resume();
      stream.end(body);
    });
  }

  close(): void {
    for (const session of this.sessions) session.destroy();
    this.sessions.length = 0;
  }
}

/**
 * Generates closed-loop load for the given duration.
 * @param draw picks the next call
 * @param inflight number of concurrent calls
 */
export async function http2Load(
  address: string,
  draw: () => PreparedCall,
  inflight: number,
  seconds: number,
): Promise<Sample> {
  const load = new Http2Load(address, inflight);
  try {
    return await closedLoop(inflight, seconds, () => load.call(draw()));
  } finally {
    load.close();
  }
}
