import * as fc from 'fast-check';
import { Http2Connection } from './connection';
import { ACK, ErrorCode, Flag, Frame, headerBlock, PREFACE, Setting } from './frames';
import type { Http2Stream } from './stream';
import { frameBytes } from '../testing/random-frames';
import { retainedBytes } from '../testing/retained-bytes';

const REQUEST = headerBlock({
  ':method': 'POST',
  ':path': '/a.B/C',
  ':scheme': 'http',
  'content-type': 'application/grpc',
});
const EVERYTHING = Flag.endHeaders | Flag.endStream;

interface Sent {
  readonly type: Frame;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

function frame(type: Frame, flags: number, stream: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  return frameBytes({ type, flags, stream, payload: Buffer.from(payload) });
}

function number(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function setting(id: Setting, value: number): Buffer {
  return frame(Frame.settings, 0, 0, Buffer.concat([Buffer.from([0, id]), number(value)]));
}

/** Server-side HTTP/2 connection for tests. It has no socket, and has already received the client preface. */
class Session {
  readonly streams: Http2Stream[] = [];
  readonly connection = new Http2Connection({
    opened: (stream) => {
      this.streams.push(stream);
      this.serve(stream);
    },
    output: () => undefined,
    peer: { address: 'client', commonName: undefined, encrypted: false },
  });

  constructor(private readonly serve: (stream: Http2Stream) => void = () => undefined) {
    this.connection.receive(Buffer.concat([PREFACE, frame(Frame.settings, 0, 0)]));
    this.frames();
  }

  send(...frames: readonly Buffer[]): void {
    this.connection.receive(Buffer.concat(frames));
  }

  /** Opens `count` streams by sending one HEADERS frame for each. */
  open(count: number, flags: number = EVERYTHING): void {
    const first = 2 * this.opened + 1;
    this.opened += count;
    for (let each = 0; each < count; each++) this.send(frame(Frame.headers, flags, first + 2 * each, REQUEST));
  }
  private opened = 0;

  /** Error code that the server sent on closing the connection; undefined while the connection is open. */
  private code: ErrorCode | undefined;

  /** Returns everything that the server has sent since the last call. */
  frames(): Sent[] {
    const bytes = Buffer.concat(this.connection.takeOutput().chunks);
    const frames: Sent[] = [];
    for (let at = 0; at < bytes.length;) {
      const end = at + 9 + bytes.readUIntBE(at, 3);
      const [type, flags] = [bytes[at + 3] as Frame, bytes[at + 4] ?? 0];
      frames.push({ type, flags, stream: bytes.readUInt32BE(at + 5), payload: bytes.subarray(at + 9, end) });
      if (type === Frame.goAway) this.code = bytes.readUInt32BE(at + 13);
      at = end;
    }
    return frames;
  }

  /** Returns the error with which the server has ended the connection; undefined if it is open. */
  error(): ErrorCode | undefined {
    this.frames();
    return this.code;
  }
}

describe('an HTTP/2 connection', () => {
  it('takes bytes in pieces of any size', () => {
    const whole = Buffer.concat([
      frame(Frame.headers, Flag.endHeaders, 1, REQUEST),
      frame(Frame.data, 0, 1, Buffer.from('hello ')),
      frame(Frame.data, Flag.endStream | Flag.padded, 1, Buffer.from('\x02world--')),
    ]);
    for (const size of [1, 2, 7, 9, 100]) {
      let text = '';
      const ended = jest.fn();
      const session = new Session((stream) => stream.receive({ data: (chunk) => (text += chunk.toString()), ended }));
      for (let at = 0; at < whole.length; at += size) session.send(whole.subarray(at, at + size));
      expect([text, ended.mock.calls.length]).toEqual(['hello world', 1]);
    }
  });

  it('sends as much as the windows allow, and the trailers at the end', () => {
    const session = new Session();
    session.send(setting(Setting.initialWindowSize, 10));
    session.open(1);
    const left = jest.fn();
    const [stream] = session.streams;
    stream?.sendHeaders(headerBlock({ ':status': 200 }));
    stream?.write(Buffer.alloc(25), left);
    stream?.end(headerBlock({ 'grpc-status': 0 }));
    const sizes = (): number[] =>
      session.frames().flatMap(({ type, payload }) => (type === Frame.data ? [payload.length] : []));
    expect(sizes()).toEqual([10]);
    session.send(frame(Frame.windowUpdate, 0, 1, number(5)));
    expect(sizes()).toEqual([5]);
    expect(left).not.toHaveBeenCalled();
    session.send(setting(Setting.initialWindowSize, 20));
    expect(session.frames().map(({ type, flags }) => [type, flags])).toEqual([
      [Frame.settings, ACK],
      [Frame.data, 0],
      [Frame.headers, EVERYTHING],
    ]);
    expect(session.connection.streams.size).toBe(0);
  });

  it('gives a slow reader no more than its window', () => {
    const session = new Session();
    session.open(1, Flag.endHeaders);
    const piece = frame(Frame.data, 0, 1, Buffer.alloc(16_384));
    for (let sent = 0; sent < 64; sent++) session.send(piece);
    expect(session.frames()).toEqual([]);
    session.streams[0]?.receive({ data: () => undefined, ended: () => undefined });
    expect(session.frames().some(({ type, stream }) => type === Frame.windowUpdate && stream === 1)).toBe(true);
  });

  it('gives a client no credit for the connection while too much waits for slow readers', () => {
    const session = new Session();
    session.open(100, Flag.endHeaders);
    const piece = Buffer.alloc(16_384);
    let sent = 0;
    for (; session.error() === undefined && sent < 6_000; sent++)
      session.send(frame(Frame.data, 0, 1 + 2 * (sent >> 6), piece));
    expect(session.error()).toBe(ErrorCode.flowControl);
    // 64 MiB may wait, and the window of 16 MiB was open by then.
    expect(sent).toBeLessThanOrEqual((80 * 1024 * 1024) / piece.length + 1);
  });

  it('writes no more than the socket can take soon', () => {
    const session = new Session((stream) => stream.write(Buffer.alloc(1024 * 1024)));
    session.send(setting(Setting.initialWindowSize, 2 ** 30), frame(Frame.windowUpdate, 0, 0, number(2 ** 30)));
    session.open(1);
    expect(session.connection.writer.pendingBytes).toBeLessThan(150_000);
  });

  it('resets a stream whose window overflows', () => {
    const session = new Session();
    session.open(1, Flag.endHeaders);
    session.send(frame(Frame.windowUpdate, 0, 1, number(2 ** 31 - 1)));
    expect(session.frames()).toMatchObject([{ type: Frame.resetStream, payload: number(ErrorCode.flowControl) }]);
  });

  it('resets a stream whose client ignores the window', () => {
    const session = new Session();
    session.open(1, Flag.endHeaders);
    for (let sent = 0; sent < 65; sent++) session.send(frame(Frame.data, 0, 1, Buffer.alloc(16_384)));
    expect(session.frames()).toMatchObject([{ type: Frame.resetStream, payload: number(ErrorCode.flowControl) }]);
  });

  it('holds answers back while the socket is full, also those without a message', () => {
    const session = new Session();
    session.open(1);
    session.connection.sent(true);
    session.streams[0]?.end(headerBlock({ ':status': 200 }));
    expect(session.frames()).toEqual([]);
    session.connection.sent(false);
    expect(session.frames()).toHaveLength(1);
  });

  it('sends nothing after the end of a stream, even if its client has not finished', () => {
    const session = new Session();
    session.open(1, Flag.endHeaders);
    const [stream] = session.streams;
    stream?.end(headerBlock({ ':status': 200 }));
    expect(session.frames()).toHaveLength(1);
    const left = jest.fn();
    stream?.sendHeaders(headerBlock({ ':status': 200 }));
    stream?.write(Buffer.alloc(1), left);
    stream?.end(Buffer.alloc(0));
    expect([session.frames(), left.mock.calls.length]).toEqual([[], 1]);
  });

  it('does not take a client that is gone for one that has sent everything', () => {
    const [ended, closed] = [jest.fn(), jest.fn()];
    const session = new Session((stream) => {
      stream.receive({ data: () => undefined, ended });
      stream.onClosed(closed);
    });
    session.open(1, Flag.endHeaders);
    session.connection.remoteEnded();
    expect([ended.mock.calls.length, closed.mock.calls.length]).toEqual([0, 1]);
  });

  it('answers the requests of a client that has announced the end of its connection', () => {
    const session = new Session();
    session.open(1);
    session.send(frame(Frame.goAway, 0, 0, Buffer.alloc(8)));
    session.open(1);
    for (const stream of session.streams) stream.end(headerBlock({ ':status': '200' }));
    expect(session.frames()).toMatchObject([1, 3].map((stream) => ({ type: Frame.headers, stream })));
  });

  it('refuses new streams while it closes, and ends after the open ones', () => {
    const session = new Session();
    session.open(1);
    session.connection.close();
    session.open(1);
    expect(session.frames()).toMatchObject([
      { type: Frame.goAway, payload: Buffer.concat([number(1), number(ErrorCode.none)]) },
      { type: Frame.resetStream, stream: 3, payload: number(ErrorCode.refusedStream) },
    ]);
    expect(session.connection.isOver).toBe(false);
    session.streams[0]?.end(headerBlock({ ':status': 200 }));
    expect(session.connection.isOver).toBe(true);
  });

  it.each<[string, ErrorCode, readonly Buffer[]]>([
    ['data on a stream that is not open', ErrorCode.protocol, [frame(Frame.data, 0, 1)]],
    ['a stream with an even number', ErrorCode.protocol, [frame(Frame.headers, EVERYTHING, 2, REQUEST)]],
    ['a frame that is too long', ErrorCode.frameSize, [frame(Frame.data, 0, 1, Buffer.alloc(16_385))]],
    ['a push', ErrorCode.protocol, [frame(Frame.pushPromise, 0, 1, number(2))]],
    ['a continuation of nothing', ErrorCode.protocol, [frame(Frame.continuation, 0, 1)]],
    [
      'a header block that is interrupted',
      ErrorCode.protocol,
      [frame(Frame.headers, 0, 1), frame(Frame.ping, 0, 0, Buffer.alloc(8))],
    ],
    ['a ping of the wrong size', ErrorCode.frameSize, [frame(Frame.ping, 0, 0, Buffer.alloc(7))]],
    [
      'an index that is not in the table',
      ErrorCode.compression,
      [frame(Frame.headers, EVERYTHING, 1, Buffer.from([0xff, 0x80, 1]))],
    ],
    [
      'a header that ends too early',
      ErrorCode.compression,
      [frame(Frame.headers, EVERYTHING, 1, Buffer.from([0, 5, 65]))],
    ],
    [
      'more padding than data',
      ErrorCode.protocol,
      [frame(Frame.headers, EVERYTHING | Flag.padded, 1, Buffer.from([9, 0]))],
    ],
    ['a window that grows by 0', ErrorCode.protocol, [frame(Frame.windowUpdate, 0, 0, number(0))]],
    ['a window that overflows', ErrorCode.flowControl, [frame(Frame.windowUpdate, 0, 0, number(2 ** 31 - 1))]],
    ['an initial window that is too large', ErrorCode.flowControl, [setting(Setting.initialWindowSize, 2 ** 31)]],
  ])('ends after %s', (_, code, frames) => {
    const session = new Session();
    session.send(...frames);
    expect(session.error()).toBe(code);
    expect(session.connection.isOver).toBe(true);
  });
});

describe('the connection of a client', () => {
  /** Opens streams 1 and 3 on a new client connection, then feeds it server frames. Returns the resulting connection and stream states. */
  function clientAfter(...frames: readonly Buffer[]) {
    const peer = { address: 'server', commonName: undefined, encrypted: false };
    const connection = new Http2Connection({ output: () => undefined, peer });
    const streams = [connection.open(REQUEST), connection.open(REQUEST)];
    connection.receive(Buffer.concat([frame(Frame.settings, 0, 0), ...frames]));
    return { isOpen: connection.isOpen, errors: streams.map(({ errorCode }) => errorCode) };
  }

  it('keeps only the streams that a closing server has accepted', () => {
    const goAway = frame(Frame.goAway, 0, 0, Buffer.concat([number(1), number(ErrorCode.none)]));
    expect(clientAfter(goAway)).toEqual({ isOpen: false, errors: [undefined, ErrorCode.refusedStream] });
  });

  it('ends if the server enables push', () => {
    expect([0, 1].map((value) => clientAfter(setting(Setting.enablePush, value)).isOpen)).toEqual([true, false]);
  });

  it('resets a stream whose response headers are small only on the wire', () => {
    // Each byte 0x90 stands for the field "accept-encoding: gzip, deflate".
    const block = Buffer.concat([headerBlock({ ':status': '200' }), Buffer.alloc(2_000, 0x90)]);
    const after = clientAfter(frame(Frame.headers, Flag.endHeaders, 1, block));
    expect(after).toEqual({ isOpen: true, errors: [ErrorCode.protocol, undefined] });
  });
});

it('survives any bytes: it goes on, or ends with an error', async () => {
  const payload = fc.oneof(
    fc.uint8Array({ maxLength: 40 }),
    fc.constant(REQUEST),
    fc.integer({ min: 0, max: 2 ** 32 - 1 }).map(number),
  );
  const type = fc.integer({ min: 0, max: 11 });
  const stream = fc.constantFrom(0, 1, 1, 3, 3, 5, 2);
  const sent = fc.tuple(type, fc.nat(255), stream, payload).map((parts) => frame(...parts));
  const chunks = fc.array(fc.oneof({ arbitrary: sent, weight: 20 }, { arbitrary: fc.uint8Array(), weight: 1 }), {
    maxLength: 60,
  });
  await fc.assert(
    fc.property(chunks, (bytes) => {
      const session = new Session((opened) => {
        opened.receive({ data: () => undefined, ended: () => opened.end(headerBlock({ ':status': 200 })) });
      });
      for (const chunk of bytes) session.send(Buffer.from(chunk));
      const ended = session.connection.isOver;
      expect(session.error() !== undefined).toBe(ended);
      session.connection.lost();
      expect(session.connection).toMatchObject({ heldBytes: 0, unsentBytes: 0 });
      expect(session.connection.streams.size).toBe(0);
    }),
    { numRuns: 2_000 },
  );
});

describe('a client that causes useless work', () => {
  const ping = frame(Frame.ping, 0, 0, Buffer.alloc(8));

  it.each<[string, (session: Session) => void]>([
    ['pings and reads no answer', (session) => session.send(ping)],
    ['changes settings and reads no answer', (session) => session.send(frame(Frame.settings, 0, 0))],
    [
      'changes settings and reads the answers',
      (session) => {
        session.send(setting(Setting.initialWindowSize, 1));
        session.frames();
        session.connection.sent(false);
      },
    ],
    ['widens a window again and again', (session) => session.send(frame(Frame.windowUpdate, 0, 1, number(1)))],
    ['changes priorities', (session) => session.send(frame(Frame.priority, 0, 1, Buffer.alloc(5)))],
    ['sends frames of unknown types', (session) => session.send(frame(99 as Frame, 0, 0))],
    ['sends empty frames', (session) => session.send(frame(Frame.data, 0, 1), ping)],
    [
      'continues a header block for ever',
      (session) =>
        session.send(
          frame(Frame.headers, 0, 3),
          ...Array.from({ length: 5 }, () => frame(Frame.continuation, 0, 3, Buffer.alloc(16_384))),
        ),
    ],
    [
      'opens streams and cancels them',
      (session) => {
        session.open(1);
        session.send(frame(Frame.resetStream, 0, 2 * session.streams.length - 1, number(ErrorCode.cancel)));
      },
    ],
    [
      // "MadeYouReset", CVE-2025-8671.
      'opens streams and provokes their end',
      (session) => {
        session.open(1);
        session.send(frame(Frame.windowUpdate, 0, 2 * session.streams.length - 1, number(0)));
        session.connection.sent(false);
      },
    ],
  ])('is told to calm down if it %s', (_, annoy) => {
    const session = new Session();
    session.open(1, Flag.endHeaders);
    let steps = 0;
    while (!session.connection.isOver && steps < 11_000) {
      annoy(session);
      steps++;
    }
    expect(session.error()).toBe(ErrorCode.enhanceYourCalm);
  });

  it('may widen the windows as often as it likes while it is sent data', () => {
    const session = new Session((stream) => stream.sendHeaders(headerBlock({ ':status': 200 })));
    session.send(setting(Setting.initialWindowSize, 0));
    session.open(1);
    session.streams[0]?.write(Buffer.alloc(20_000));
    session.frames();
    let received = 0;
    for (let sent = 0; sent < 20_000; sent++) {
      session.send(frame(Frame.windowUpdate, 0, 1, number(1)));
      received += session.frames().length;
    }
    expect(received).toBe(20_000);
  });

  it('cannot fill the memory with tiny pieces of data', () => {
    const session = new Session();
    session.open(1, Flag.endHeaders);
    const piece = frame(Frame.data, 0, 1, Buffer.alloc(1));
    const bytes = retainedBytes(() => {
      for (let sent = 0; sent < 200_000; sent++) session.send(piece);
    });
    expect(session.connection.heldBytes).toBe(200_000);
    expect(bytes).toBeLessThan(2_000_000);
  });

  it('may ping as often as it likes if it reads the answers', () => {
    const session = new Session();
    for (let sent = 0; sent < 20_000; sent++) {
      session.send(ping);
      session.frames();
      session.connection.sent(false);
    }
    expect(session.connection.isOver).toBe(false);
  });

  it('may end thousands of streams at once, and cancel many in the course of time', () => {
    const session = new Session();
    session.open(2_000, Flag.endHeaders);
    for (const { id } of session.streams) session.send(frame(Frame.data, Flag.endStream, id));
    for (let round = 0; round < 3; round++) {
      session.open(2_000);
      for (const { id } of session.streams.slice(-2_000)) session.send(frame(Frame.resetStream, 0, id, number(8)));
      session.connection.listen(() => undefined);
    }
    expect(session.connection.isOver).toBe(false);
  });

  it('has only a bounded number of open streams', () => {
    const session = new Session();
    session.open(4_097);
    expect(session.streams).toHaveLength(4_096);
    expect(session.frames()).toMatchObject([{ type: Frame.resetStream, payload: number(ErrorCode.refusedStream) }]);
  });

  it('cannot fill the memory with answers that it does not read', () => {
    const session = new Session((stream) => stream.write(Buffer.alloc(1024 * 1024)));
    session.open(200);
    expect(session.streams.length).toBeLessThan(70);
    for (const stream of session.streams) stream.closed();
    expect(session.connection.unsentBytes).toBe(0);
  });

  it('cannot send headers that are small only on the wire', () => {
    const session = new Session();
    const large = headerBlock({ a: 'x'.repeat(3_000) });
    large[0] = 0x40; // Add the field to the table, and refer to it many times.
    const bomb = Buffer.concat([REQUEST, large, Buffer.alloc(10_000, 0x80 | 62)]);
    session.send(frame(Frame.headers, EVERYTHING, 1, bomb));
    expect(session.frames()).toMatchObject([{ type: Frame.resetStream, stream: 1 }]);
    expect(session.streams).toEqual([]);
  });
});
