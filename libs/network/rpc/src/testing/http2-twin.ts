import { connect, createServer, type Http2Stream as NodeStream } from 'node:http2';
import { Duplex } from 'node:stream';
import { Http2Connection } from '../http2/connection';
import { Frame, FRAME_HEADER_BYTES, headerBlock, PREFACE } from '../http2/frames';
import type { Http2Stream } from '../http2/stream';
import { frameBytes, type RandomFrame, USUAL_STREAMS } from './random-frames';

/** Result of feeding frames to an HTTP/2 client or server: the messages that it decoded, and whether it rejected anything. */
export interface Understood {
  /** Whether the receiver has ended the connection because of an error. */
  readonly error: boolean;
  /** Whether the receiver rejected the connection or any stream. */
  readonly rejects: boolean;
  /** Requests or responses, by stream id. Excludes streams that were reset. */
  readonly messages: Record<number, Message>;
}

/** HTTP/2 request or response, as decoded by the implementation under test. */
export interface Message {
  /** Header and trailer fields, one per line. */
  headers: string;
  data: string;
  ended: boolean;
}

/** Payload of the final ping frame. The reply to this ping proves that the receiver has read all earlier frames. */
const LAST_PING = Buffer.from('the end.');
const LAST_FRAME: RandomFrame = { type: Frame.ping, flags: 0, stream: 0, payload: LAST_PING };

/** Parses the output of the HTTP/2 implementation under test, and records stream resets and connection errors. */
class Output {
  readonly resets = new Set<number>();
  error = false;
  hasAnswered = false;
  private rest = Buffer.alloc(0);

  add(chunk: Buffer): void {
    let bytes = Buffer.concat([this.rest, chunk]);
    if (bytes.subarray(0, PREFACE.length).equals(PREFACE)) bytes = bytes.subarray(PREFACE.length);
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

function result(messages: Map<number, Message>, { resets, error }: Output): Understood {
  if (error) return { error, rejects: true, messages: {} };
  return {
    error,
    rejects: resets.size > 0,
    messages: Object.fromEntries([...messages].filter(([id]) => !resets.has(id))),
  };
}

function headersText(fields: readonly (readonly [string, string])[]): string {
  return fields.map(([name, value]) => `${name}: ${value}\n`).join('');
}

/** Formats headers from node:http2. The input is a flat list of alternating names and values. */
function rawHeadersText(raw: readonly string[]): string {
  return headersText(raw.flatMap((name, at) => (at % 2 === 0 ? [[name, raw[at + 1] ?? ''] as const] : [])));
}

const OWN_PORTS = { output: () => undefined, peer: { address: 'twin', commonName: undefined, encrypted: false } };
const REQUEST = { ':method': 'POST', ':scheme': 'http', ':authority': 'twin', ':path': '/a.B/C' };

/**
 * Feeds frames to Synod's own HTTP/2 server implementation.
 * @param accepted list that receives every message, also one that the sender resets later
 */
export function ownServer(frames: readonly RandomFrame[], accepted: Message[] = []): Understood {
  const messages = new Map<number, Message>();
  const connection = new Http2Connection({
    ...OWN_PORTS,
    opened: (stream) => void accepted.push(recordOwn(stream, messages)),
  });
  connection.receive(PREFACE);
  return feedOwn(connection, frames, messages);
}

/** Feeds frames to Synod's own HTTP/2 client after opening the standard test streams. Returns the client's interpretation of the frames. */
export function ownClient(frames: readonly RandomFrame[], accepted: Message[] = []): Understood {
  const messages = new Map<number, Message>();
  const connection = new Http2Connection(OWN_PORTS);
  USUAL_STREAMS.forEach(() => accepted.push(recordOwn(connection.open(headerBlock(REQUEST)), messages)));
  return feedOwn(connection, frames, messages);
}

function recordOwn(stream: Http2Stream, messages: Map<number, Message>): Message {
  const message: Message = { headers: headersText(stream.headers.fields), data: '', ended: false };
  messages.set(stream.id, message);
  stream.receive({
    headers: ({ fields }) => (message.headers += headersText(fields)),
    data: (chunk) => (message.data += chunk.toString('latin1')),
    ended: () => (message.ended = true),
  });
  stream.onClosed(() => messages.delete(stream.id));
  return message;
}

function feedOwn(
  connection: Http2Connection,
  frames: readonly RandomFrame[],
  messages: Map<number, Message>,
): Understood {
  connection.receive(Buffer.concat([...frames, LAST_FRAME].map(frameBytes)));
  const output = new Output();
  for (const chunk of connection.takeOutput().chunks) output.add(chunk);
  return result(messages, output);
}

/** Sends frames to a server of node:http2. */
export function nodeServer(frames: readonly RandomFrame[]): Promise<Understood> {
  return feedNode(frames, (wire, messages) => {
    const server = createServer();
    server.on('stream', (stream: NodeStream, _headers: unknown, _flags: unknown, raw: string[]) =>
      recordNode(stream, raw, messages),
    );
    server.on('sessionError', () => undefined);
    server.emit('connection', wire);
    wire.push(PREFACE);
  });
}

/** Creates a node:http2 client, opens the streams in `USUAL_STREAMS`, and feeds the frames to the client. */
export function nodeClient(frames: readonly RandomFrame[]): Promise<Understood> {
  return feedNode(frames, (wire, messages) => {
    const session = connect('http://twin', { createConnection: () => wire, settings: { enablePush: false } });
    session.on('error', () => undefined);
    USUAL_STREAMS.forEach(() => recordNode(session.request(REQUEST), [], messages));
  });
}

function recordNode(stream: NodeStream, first: readonly string[], messages: Map<number, Message>): void {
  const { id = 0 } = stream;
  const message: Message = { headers: rawHeadersText(first), data: '', ended: false };
  messages.set(id, message);
  for (const event of ['response', 'trailers']) {
    stream.on(event, (_headers: unknown, _flags: unknown, raw: string[]) => (message.headers += rawHeadersText(raw)));
  }
  stream.on('data', (chunk: Buffer) => (message.data += chunk.toString('latin1')));
  stream.on('end', () => (message.ended = true));
  stream.on('error', () => undefined);
  stream.on('close', () => messages.delete(id));
}

/**
 * Feeds frames to node:http2 over an in-memory connection.
 * @param attach starts a client or a server on the connection
 */
async function feedNode(
  frames: readonly RandomFrame[],
  attach: (wire: Duplex, messages: Map<number, Message>) => void,
): Promise<Understood> {
  const messages = new Map<number, Message>();
  const output = new Output();
  const wire = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _encoding, done) => {
      output.add(chunk);
      done();
    },
  });
  attach(wire, messages);
  await settle();
  wire.push(Buffer.concat([...frames, LAST_FRAME].map(frameBytes)));
  await settle();
  if (!output.hasAnswered) output.error = true;
  const understood = structuredClone(result(messages, output));
  wire.destroy();
  return understood;
}

/** Waits until node:http2 has written its frames and emitted its events. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 4; turn++) await new Promise(setImmediate);
}
