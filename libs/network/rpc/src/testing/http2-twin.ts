import { createServer, type ServerHttp2Stream } from 'node:http2';
import { Duplex } from 'node:stream';
import { Http2Connection } from '../http2/connection';
import { Frame, FRAME_HEADER_BYTES, PREFACE } from '../http2/frames';

/** Result of sending raw bytes to an HTTP/2 server: the requests that it parsed, and whether it rejected anything. */
export interface Understood {
  /** Whether the server has ended the connection because of an error. */
  readonly error: boolean;
  /** Whether the server has rejected anything: the connection or a stream. */
  readonly rejects: boolean;
  /** Requests by stream id, excluding streams that the server has reset. */
  readonly requests: Record<number, Request>;
}

interface Request {
  /** Header fields, one for each line. */
  readonly headers: string;
  data: string;
  ended: boolean;
}

/** Payload of the final PING sent to both servers under comparison. Its acknowledgement shows that a server has read all earlier frames. */
const LAST_PING = Buffer.from('the end.');

export function pingFrame(payload: Buffer): Buffer {
  return Buffer.concat([Buffer.from([0, 0, 8, Frame.ping, 0, 0, 0, 0, 0]), payload]);
}

/** Strips a trailing incomplete frame. Otherwise the server would read the test's final PING as part of that frame. */
function complete(bytes: Buffer): Buffer {
  let at = 0;
  while (at + FRAME_HEADER_BYTES <= bytes.length) {
    const end = at + FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3);
    if (end > bytes.length) break;
    at = end;
  }
  return bytes.subarray(0, at);
}

/** Parses the frames from an HTTP/2 server, and records stream resets and connection errors. */
class Output {
  readonly resets = new Set<number>();
  error = false;
  hasAnswered = false;
  private rest = Buffer.alloc(0);

  add(chunk: Buffer): void {
    let bytes = Buffer.concat([this.rest, chunk]);
    for (;;) {
      const size = bytes.length < FRAME_HEADER_BYTES ? Infinity : FRAME_HEADER_BYTES + bytes.readUIntBE(0, 3);
      if (bytes.length < size) break;
      const payload = bytes.subarray(FRAME_HEADER_BYTES, size);
      const type: Frame = bytes[3] as number;
      if (type === Frame.resetStream) this.resets.add(bytes.readUInt32BE(5));
      if (type === Frame.goAway && payload.readUInt32BE(4) !== 0) this.error = true;
      if (type === Frame.ping && payload.equals(LAST_PING)) this.hasAnswered = true;
      bytes = bytes.subarray(size);
    }
    this.rest = bytes;
  }
}

function result(requests: Map<number, Request>, { resets, error }: Output): Understood {
  if (error) return { error, rejects: true, requests: {} };
  return {
    error,
    rejects: resets.size > 0,
    requests: Object.fromEntries([...requests].filter(([id]) => !resets.has(id))),
  };
}

function headersText(fields: readonly (readonly [string, string])[]): string {
  return fields.map(([name, value]) => `${name}: ${value}`).join('\n');
}

/** Feeds frames to Synod's HTTP/2 implementation, and returns how it interpreted them. */
export function understoodByOwn(frames: Buffer): Understood {
  const requests = new Map<number, Request>();
  const connection = new Http2Connection({
    opened: (stream) => {
      const request: Request = { headers: headersText(stream.headers.fields), data: '', ended: false };
      requests.set(stream.id, request);
      stream.receive({
        data: (chunk) => (request.data += chunk.toString('latin1')),
        ended: () => (request.ended = true),
      });
      stream.onClosed(() => requests.delete(stream.id));
    },
    output: () => undefined,
    peer: { address: 'client', commonName: undefined, encrypted: false },
  });
  connection.receive(Buffer.concat([PREFACE, complete(frames), pingFrame(LAST_PING)]));
  const output = new Output();
  for (const chunk of connection.takeOutput().chunks) output.add(chunk);
  return result(requests, output);
}

/** Sends frames to a server of node:http2. */
export async function understoodByNode(frames: Buffer): Promise<Understood> {
  const requests = new Map<number, Request>();
  const output = new Output();
  const server = createServer();
  server.on('stream', (stream: ServerHttp2Stream, _headers: unknown, _flags: unknown, raw: string[]) => {
    const fields = raw.flatMap((name, at) => (at % 2 === 0 ? [[name, raw[at + 1] ?? ''] as const] : []));
    const request: Request = { headers: headersText(fields), data: '', ended: false };
    if (stream.id !== undefined) requests.set(stream.id, request);
    stream.on('data', (chunk: Buffer) => (request.data += chunk.toString('latin1')));
    stream.on('end', () => (request.ended = true));
    stream.on('error', () => undefined);
    stream.on('close', () => requests.delete(stream.id ?? 0));
  });
  await new Promise<void>((resolve) => {
    const wire = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        output.add(chunk);
        if (output.hasAnswered || output.error) resolve();
        done();
      },
      destroy: (_error, done) => {
        resolve();
        done(null);
      },
    });
    server.on('sessionError', () => undefined);
    server.emit('connection', wire);
    wire.push(Buffer.concat([PREFACE, complete(frames), pingFrame(LAST_PING)]));
  });
  // Let the events of the last data arrive.
  for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate);
  if (!output.hasAnswered) output.error = true;
  const understood = result(new Map(requests), output);
  return understood;
}
