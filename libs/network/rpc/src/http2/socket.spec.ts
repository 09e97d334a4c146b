import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { systemClock } from '@synod/runtime';
import { DEFAULT_RPC_LIMITS } from '../limits';
import { Flag, Frame, FrameWriter, headerBlock } from './frames';
import { Http2Socket } from './socket';

const { keepaliveTimeMs, keepaliveTimeoutMs } = DEFAULT_RPC_LIMITS;

/** Returns a fake client connection. The connection ignores pings, and delays each write by `delayMs()`. */
function slowConnection(delayMs: () => number): Socket {
  const duplex = new Duplex({
    read: () => undefined,
    write: (_chunk, _encoding, done) => void setTimeout(done, delayMs()),
    writev: (_chunks, done) => void setTimeout(done, delayMs()),
  });
  return Object.assign(duplex, { setNoDelay: () => undefined }) as unknown as Socket;
}

function request(): Buffer {
  const writer = new FrameWriter(() => undefined);
  writer.preface();
  writer.frame(Frame.settings, Flag.none, 0, Buffer.from([0, 4, 0x7f, 0xff, 0xff, 0xff]));
  writer.frame32(Frame.windowUpdate, 0, 2 ** 30);
  writer.frame(
    Frame.headers,
    Flag.endHeaders | Flag.endStream,
    1,
    headerBlock({ ':method': 'GET', ':scheme': 'http', ':path': '/' }),
  );
  return Buffer.concat(writer.take().chunks);
}

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'], now: 0 });
  jest.spyOn(systemClock, 'monotonicUs').mockImplementation(() => Date.now() * 1_000);
});
afterEach(() => jest.useRealTimers().restoreAllMocks());

async function pass(ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 500) {
    await jest.advanceTimersByTimeAsync(500);
    await new Promise(setImmediate);
  }
}

it('writes all frames of one turn to the socket at once', async () => {
  const written = jest.fn(() => 0);
  const { connection } = new Http2Socket(
    slowConnection(written),
    (stream) => {
      stream.sendHeaders(headerBlock({ ':status': 200 }));
      stream.write(Buffer.from('answer'));
      stream.end(headerBlock({ 'grpc-status': 0 }));
    },
    DEFAULT_RPC_LIMITS,
  );
  connection.receive(request());
  await pass(500);
  expect(written).toHaveBeenCalledTimes(1);
});

it('keeps a slow connection while its data leave, and closes it when they no longer do', async () => {
  let delayMs = keepaliveTimeMs;
  const socket = slowConnection(() => delayMs);
  new Http2Socket(
    socket,
    (stream) => {
      stream.sendHeaders(headerBlock({ ':status': 200 }));
      stream.write(Buffer.alloc(10 * 1024 * 1024));
    },
    DEFAULT_RPC_LIMITS,
  );
  socket.push(request());
  await pass(60_000);
  expect(socket.destroyed).toBe(false);
  delayMs = 2 ** 30;
  await pass(2 * keepaliveTimeoutMs + 3 * keepaliveTimeMs);
  expect(socket.destroyed).toBe(true);
});

it('pings a silent connection, and not one on which data arrive', async () => {
  const socket = slowConnection(() => 0);
  const { connection } = new Http2Socket(socket, () => undefined, DEFAULT_RPC_LIMITS);
  const ping = jest.spyOn(connection, 'ping');
  for (let second = 0; second < 20; second++) {
    connection.heard();
    await pass(1_000);
  }
  expect(ping).not.toHaveBeenCalled();
  await pass(2 * keepaliveTimeMs);
  expect(ping).toHaveBeenCalledTimes(1);
  expect(socket.destroyed).toBe(false);
  await pass(keepaliveTimeoutMs);
  expect(socket.destroyed).toBe(true);
});

it('keeps to a timeout that is shorter than the interval between pings', async () => {
  const socket = slowConnection(() => 0);
  const limits = { ...DEFAULT_RPC_LIMITS, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 2_000 };
  const ping = jest.spyOn(new Http2Socket(socket, () => undefined, limits).connection, 'ping');
  await pass(60_000);
  expect(ping).not.toHaveBeenCalled();
  await pass(2_000);
  expect([ping.mock.calls.length, socket.destroyed]).toEqual([1, false]);
  await pass(2_000);
  expect(socket.destroyed).toBe(true);
});

it('closes a connection whose client reads nothing while ever more headers wait for it', async () => {
  const socket = slowConnection(() => 2 ** 30);
  const headers = headerBlock({ ':status': 200, long: 'x'.repeat(60_000) });
  const { connection } = new Http2Socket(
    socket,
    (stream) => {
      for (let sent = 0; sent < 2_500; sent++) stream.sendHeaders(headers);
    },
    DEFAULT_RPC_LIMITS,
  );
  connection.receive(request());
  await pass(500);
  expect(socket.destroyed).toBe(true);
});
