import type { SynodError } from '../errors';
import { silentLog } from '../telemetry/log';
import { Scheduler } from '../overload/scheduler';
import type { Demand } from '../overload/task';
import type { RequestProtocol } from './request-protocol';
import { serveRequests } from './request-server';
import { RequestStream } from './request-stream';
import { systemRandom } from '../random/system-random';
import { SteppedTime } from '../testing/stepped-time';
import type { Connection, ConnectionHandler, Transport } from '../network/transport';

/** Connects a client to a server whose requests take a number of slices, one in each turn. */
function connected() {
  const time = new SteppedTime();
  const seen = {
    slices: 0,
    unsentBytes: 0,
    dropsAnswers: false,
    delayUs: 0,
    isStuck: false,
    server: undefined as ConnectionHandler<unknown> | undefined,
    uploadUs: 0,
    demand: { lane: 'long', bytes: 0 } as Demand,
    sliceUs: 0,
  };
  let accept: (connection: Connection<unknown>) => ConnectionHandler<unknown>;
  const endOf = (other: () => ConnectionHandler<unknown>, isLossy = () => false): Connection<unknown> => ({
    get unsentBytes() {
      return seen.unsentBytes;
    },
    send: (message) => isLossy() || Boolean(time.after(seen.delayUs, () => other().receive(message))),
    close: () => other().closed('closed'),
  });
  const transport = {
    serve: (_: unknown, given: typeof accept) => (accept = given),
    connect: (_: unknown, _address: string, client: ConnectionHandler<unknown>) => {
      let isClosed = false;
      const server = accept(
        endOf(
          () => (isClosed ? { ...client, receive: () => undefined } : client),
          () => seen.dropsAnswers,
        ),
      );
      const close = () => {
        isClosed = true;
        server.closed('closed');
      };
      seen.server = server;
      const send = (message: unknown) => Boolean(time.after(seen.uploadUs, () => server.receive(message)));
      return { ...endOf(() => server), ...(seen.uploadUs > 0 && { send }), close };
    },
  } as unknown as Transport;
  const ports = { ...time.ports, transport, random: systemRandom, log: silentLog };
  const protocol = { name: '/a.B/C', cancellation: 0 } as RequestProtocol<number, { kind: 'done' }>;
  const schedule = {
    scheduler: new Scheduler(ports),
    clock: time,
    demandOf: () => seen.demand,
  };
  const serverTimers = { set: 0, fired: 0 };
  const timers = {
    after: (delayUs: number, run: () => void) => {
      serverTimers.set++;
      return time.after(delayUs, () => {
        serverTimers.fired++;
        run();
      });
    },
  };
  serveRequests<number, { kind: 'done' }>(
    { ...ports, timers },
    protocol,
    async (slices, _, work) => {
      for (let count = 0; count < slices; count++) {
        await work.slice();
        seen.slices++;
        time.nowUs += seen.sliceUs;
      }
      return { kind: 'done' };
    },
    { inflightMax: 10, schedule, isStuck: () => seen.isStuck },
  );
  const stream = new RequestStream(ports, protocol, 'server:1');
  const another = () => new RequestStream(ports, protocol, 'server:1');
  const ask = (...args: Parameters<typeof stream.request>) =>
    stream
      .request(...args)
      .catch((error: SynodError) => error)
      .then(({ kind }) => ({ kind, atUs: time.nowUs }));
  return { time, seen, stream, ask, serverTimers, scheduler: schedule.scheduler, another };
}

it.each(['deadline', 'abort', 'disconnection'])('a server stops the work of a request after its %s', async (end) => {
  const { time, seen, stream, ask } = connected();
  const stop = new AbortController();
  void ask(1_000, { timeoutUs: end === 'deadline' ? 100_000 : 60e6, signal: stop.signal });
  await time.pass(100_000);
  if (end === 'abort') stop.abort();
  if (end === 'disconnection') stream.close();
  await time.pass(1_000_000);
  expect(seen.slices).toBeGreaterThan(5);
  expect(seen.slices).toBeLessThan(12);
});

it('a patient client awaits a request that is in progress, but not one whose answer is lost', async () => {
  const { time, seen, ask } = connected();
  const limits = { timeoutUs: 500_000, patientUntilUs: 10e6 };
  seen.dropsAnswers = true;
  const [lost, slow] = [ask(0, limits), ask(300, limits)];
  await time.pass(50_000);
  seen.dropsAnswers = false;
  await time.pass(4e6);
  expect(await lost).toEqual({ kind: 'outcome-unknown', atUs: 500_000 });
  expect(await slow).toMatchObject({ kind: 'done' });
});

it.each([
  ['awaits a request that takes 4 s to arrive', 40, 'done'],
  ['leaves a server at which its request has stopped arriving', 10, 'outcome-unknown'],
])('a patient client %s', async (_, partCount, kind) => {
  const { time, seen, ask } = connected();
  seen.uploadUs = 4e6;
  const answer = ask(0, { timeoutUs: 500_000, patientUntilUs: 10e6 });
  for (let count = 0; count < partCount; count++) {
    seen.server?.arriving?.();
    await time.pass(100_000);
  }
  await time.pass(4e6);
  expect(await answer).toMatchObject({ kind });
});

it.each([
  [10e6, 'done'],
  [3e6, 'outcome-unknown'],
])("a client's own stall does not use up a try of a call that ends at %i µs", async (patientUntilUs, kind) => {
  const { time, seen, ask } = connected();
  seen.delayUs = 50_000;
  const answer = ask(0, { timeoutUs: 2e6, patientUntilUs });
  time.nowUs += 3e6;
  await time.pass(1e6);
  expect(await answer).toMatchObject({ kind });
});

it('a patient client leaves a server that is stuck', async () => {
  const { time, seen, ask } = connected();
  seen.isStuck = true;
  const slow = ask(300, { timeoutUs: 500_000, patientUntilUs: 10e6 });
  await time.pass(4e6);
  expect(await slow).toEqual({ kind: 'outcome-unknown', atUs: 500_000 });
});

it('a client waits longer for a server that it has wrongly taken for dead, but only for a while', async () => {
  const { time, seen, ask } = connected();
  const afterSilence = async () => {
    seen.dropsAnswers = true;
    const answer = ask(220, { timeoutUs: 2e6, patientUntilUs: time.nowUs + 10e6 });
    await time.pass(2_100_000);
    seen.dropsAnswers = false;
    void ask(0, { timeoutUs: 1e6 });
    await time.pass(500_000);
    return (await answer).kind;
  };
  expect([await afterSilence(), await afterSilence()]).toEqual(['outcome-unknown', 'done']);
  time.nowUs += 30e6;
  expect(await afterSilence()).toBe('outcome-unknown');
});

it('a client reaches a server whose first answer on each connection takes 2 s', async () => {
  const { time, seen, ask } = connected();
  const answers = [];
  seen.delayUs = 1e6;
  for (let count = 0; count < 4; count++) {
    const answer = ask(0, { timeoutUs: 5e6 });
    await time.pass(2_300_000);
    answers.push((await answer).kind);
  }
  expect(answers).toEqual(['outcome-unknown', 'outcome-unknown', 'outcome-unknown', 'done']);
});

it('a server builds no answers for a client that does not read them', async () => {
  const { time, seen, ask } = connected();
  seen.unsentBytes = 16 << 20;
  const answer = ask(1, { timeoutUs: 1e6 });
  await time.pass(100_000);
  expect([(await answer).kind, seen.slices]).toEqual(['overloaded', 0]);
});

it.each([
  [900_000, 300_000],
  [30_000_000, 1_000_000],
])('a request with a time limit of %i µs may wait in a queue for %i µs', async (timeoutUs, patienceUs) => {
  const { time, ask, scheduler } = connected();
  const admit = jest.spyOn(scheduler, 'admit');
  void ask(0, { timeoutUs });
  await time.pass(100_000);
  expect(admit.mock.calls[0]?.[0].patienceUs).toBe(patienceUs);
});

// Invariant `idle-node-rests`.
it('no timer wakes a server after it has answered a lone request, and a later long request gets heartbeats', async () => {
  const { time, ask, serverTimers } = connected();
  for (let count = 0; count < 3; count++) await Promise.all([ask(0, { timeoutUs: 1e6 }), time.pass(1e6)]);
  expect(serverTimers.fired).toBe(0);
  const [long] = await Promise.all([ask(200, { timeoutUs: 5e6 }), ask(0, { timeoutUs: 1e6 }), time.pass(5e6)]);
  expect(long.kind).toBe('done');
  expect(serverTimers.fired).toBeGreaterThan(5);
});

it('the requests of a busy connection share their heartbeat timers', async () => {
  const { time, ask, serverTimers } = connected();
  for (let count = 0; count < 20; count++) await Promise.all([ask(0, { timeoutUs: 1e6 }), time.pass(50_000)]);
  expect(serverTimers.set).toBeLessThanOrEqual(6);
});

describe('the answer to a bulk write', () => {
  const GET: Demand = { lane: 'read', bytes: 0 };
  const BULK: Demand = { lane: 'write', bytes: 1 << 20, isBulk: true };

  function aNode() {
    const { time, seen, stream, another, scheduler } = connected();
    /** Returns the time, in whole milliseconds, for which the answer to a request waits after its work. */
    const restMs = async (demand: Demand, { from = stream, workUs = 2_000, timeoutUs = 10e6 } = {}) => {
      Object.assign(seen, { demand, sliceUs: workUs });
      const endUs = time.nowUs + workUs;
      let answeredUs: number | undefined;
      void from.request(1, { timeoutUs }).then(() => (answeredUs = time.nowUs));
      for (let count = 0; count < 4; count++) await time.turn();
      expect(scheduler.windowIfFull('write')).toBeUndefined();
      for (; answeredUs === undefined; time.nowUs += 250) await time.turn();
      return Math.floor((answeredUs - endUs) / 1_000);
    };
    return { time, restMs, other: { from: another() } };
  }

  it('waits three times as long as its work, for a second after a get of another connection', async () => {
    const { time, restMs, other } = aNode();
    await restMs(GET, other);
    await restMs(GET);
    expect(await restMs(BULK)).toBe(6);
    expect(await restMs({ ...BULK, isBulk: false })).toBe(0);
    await time.pass(1e6);
    expect(await restMs(BULK)).toBe(0);
  });

  it('does not wait for its own connection, or for the long work of others', async () => {
    const { restMs, other } = aNode();
    await restMs(GET);
    await restMs(BULK, other);
    await restMs({ lane: 'long', bytes: 0 }, other);
    expect(await restMs(BULK)).toBe(0);
  });

  it("waits within limits of its size and of its caller's time, and leaves its lane free", async () => {
    const { restMs, other } = aNode();
    await restMs(GET, other);
    expect(await restMs(BULK, { workUs: 50_000 })).toBe(26);
    expect(await restMs({ ...BULK, bytes: 8 << 20 }, { workUs: 50_000 })).toBe(100);
    expect(await restMs(BULK, { workUs: 20_000, timeoutUs: 100_000 })).toBe(10);
  });
});
