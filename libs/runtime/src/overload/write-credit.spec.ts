import type { SynodError } from '../errors';
import { silentLog } from '../telemetry/log';
import type { RequestProtocol } from '../requests/request-protocol';
import { serveRequests } from '../requests/request-server';
import { RequestStream } from '../requests/request-stream';
import { systemRandom } from '../random/system-random';
import { SteppedTime } from '../testing/stepped-time';
import type { Connection, ConnectionHandler, Transport } from '../network/transport';
import { Scheduler } from './scheduler';

const LARGE = 128 << 10;
const WRITE_US = 100_000;

/** Returns a node that serves ten large writes a second. A request is the size of its values, and one without values is urgent. */
function slowNode() {
  const time = new SteppedTime();
  const seen = { received: 0 };
  let accept: (connection: Connection<unknown>) => ConnectionHandler<unknown>;
  const endOf = (other: ConnectionHandler<unknown>): Connection<unknown> => ({
    send: (message) => Boolean(time.after(0, () => other.receive(message))),
    close: () => other.closed('closed'),
  });
  const transport = {
    serve: (_: unknown, given: typeof accept) => (accept = given),
    connect: (_: unknown, _address: string, client: ConnectionHandler<unknown>) => endOf(accept(endOf(client))),
  } as unknown as Transport;
  const ports = { ...time.ports, transport, random: systemRandom, log: silentLog };
  const protocol = { name: '/a.B/C', deferrableBytes: (bytes) => bytes } as RequestProtocol<number, { kind: 'done' }>;
  let busyUntilUs = 0;
  const handle = async (bytes: number): Promise<{ kind: 'done' }> => {
    busyUntilUs = Math.max(busyUntilUs, time.nowUs) + (WRITE_US * bytes) / LARGE;
    if (bytes > 0) await new Promise<void>((resolve) => time.after(busyUntilUs - time.nowUs, resolve));
    return { kind: 'done' };
  };
  const demandOf = (bytes: number) => {
    seen.received++;
    return bytes === 0 ? undefined : ({ lane: 'write', bytes } as const);
  };
  const schedule = { scheduler: new Scheduler(ports), clock: time, demandOf };
  serveRequests(ports, protocol, handle, { inflightMax: 4_096, schedule });
  return { time, seen, connect: () => new RequestStream(ports, protocol, 'server:1') };
}

function ask(stream: RequestStream<number, { kind: 'done' }>, bytes: number, signal?: AbortSignal): Promise<string> {
  return stream
    .request(bytes, { timeoutUs: 2e6, signal })
    .catch((error: SynodError) => error)
    .then(({ kind }) => kind);
}

/** Returns a stream that has used up its credit. */
async function withoutCredit() {
  const { time, seen, connect } = slowNode();
  const stream = connect();
  void ask(stream, 64 * LARGE);
  await time.pass(250_000);
  seen.received = 0;
  return { time, seen, stream };
}

// Invariant `values-wait-at-the-sender`.
it('at ten times its capacity, a node receives few more large writes than it serves, and serves them in time', async () => {
  const { time, seen, connect } = slowNode();
  const streams = Array.from({ length: 8 }, connect);
  const flood = async (count: number): Promise<string[]> => {
    const outcomes: string[] = [];
    for (let index = 0; index < count; index++) {
      void ask(streams[index % 8]!, LARGE).then((kind) => outcomes.push(kind));
      await time.pass(WRITE_US / 10);
    }
    return outcomes;
  };
  await flood(500);
  seen.received = 0;
  const outcomes = await flood(1_000);
  await time.pass(2e6);
  expect(seen.received).toBeLessThan(150);
  expect(outcomes.filter((kind) => kind === 'done').length).toBeGreaterThan(90);
  expect(new Set(outcomes)).toEqual(new Set(['done', 'overloaded']));
});

it('an urgent request passes a write that waits for credit', async () => {
  const { time, seen, stream } = await withoutCredit();
  const outcomes = Promise.all([ask(stream, LARGE), ask(stream, 0)]);
  await time.pass(1.5e6);
  expect([await outcomes, seen.received, stream.isOpen]).toEqual([['overloaded', 'done'], 1, true]);
});

it.each(['abort', 'close'])('a write that waits for credit is never sent after its %s', async (end) => {
  const { time, seen, stream } = await withoutCredit();
  const stop = new AbortController();
  const outcome = ask(stream, LARGE, stop.signal);
  if (end === 'abort') stop.abort();
  else stream.close();
  await time.pass(3e6);
  expect([await outcome, seen.received]).toEqual(['unavailable', 0]);
});

it('a batch that waits for credit is not in doubt, and is not sent once its calls have ended', async () => {
  const { time, seen, stream } = await withoutCredit();
  await time.pass(1.2e6);
  const delivery = { inDoubt: true, failure: undefined, isWanted: jest.fn(() => false) };
  const outcome = stream.request(LARGE, { timeoutUs: 30e6, delivery }).catch(({ kind }: SynodError) => kind);
  expect([delivery.inDoubt, delivery.isWanted.mock.calls.length]).toEqual([false, 0]);
  await time.pass(1e6);
  expect([await outcome, seen.received, delivery.isWanted.mock.calls.length]).toEqual(['overloaded', 0, 1]);
});

it('a sender holds nothing back after the overload', async () => {
  const { time, seen, stream } = await withoutCredit();
  await time.pass(9e6);
  for (let count = 0; count < 100; count++) void ask(stream, LARGE);
  await time.pass(20_000);
  expect(seen.received).toBe(100);
});

it('a sender refuses at once while writes of 64 MiB wait for credit', async () => {
  const { stream } = await withoutCredit();
  void ask(stream, 64 << 20);
  expect(await ask(stream, LARGE)).toBe('overloaded');
});
