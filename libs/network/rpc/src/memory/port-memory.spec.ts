import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { eventually, RawCall } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import type { CallContext } from '../server/call-context';
import { GRPC_ENGINES } from '../server/server-engine';
import { withSession } from '../testing/raw-server';
import { gate } from '../testing/test-server';
import type { ByteBudget } from './byte-budget';

const { Range, Put } = serviceDefinition('etcdserverpb.KV');
const { Watch } = serviceDefinition('etcdserverpb.Watch');
/** Two large messages fill a budget. */
const LIMITS = { requestBudgetBytes: 1_000_000, answerBudgetBytes: 1_000_000 };
const value = Buffer.alloc(510_000, 'abc');
const LARGE_PUT = Put.requestSerialize({ value });
const EMPTY = Buffer.alloc(0);

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);
const readAll = (calls: RawCall[]) => Promise.all(calls.map((call) => call.read()));
const reaches = (budget: ByteBudget, bytes: number, waiting = 0) =>
  eventually(
    `about ${bytes} bytes and ${waiting} waiters`,
    () => Math.abs(budget.load.bytes - bytes) <= bytes / 5 && budget.load.waiting === waiting,
  );

describe.each(GRPC_ENGINES)('with the %s engine', (engine) => {
  it('large reads wait while answers are unread, and small ones pass', () =>
    withSession(engine, LIMITS, async (server, session) => {
      server.addService('etcdserverpb.KV', { Range: ({ countOnly }) => (countOnly ? {} : { kvs: [{ value }] }) });
      const range = (request = {}, headers = {}) =>
        new RawCall(session, Range.path, headers).send(Range.requestSerialize(request)).end();
      const calls = times(6, () => range());
      await reaches(server.memory.calls.answers, 1_000_000, 4);
      expect(await range({ countOnly: true }).read()).toBe(status.OK);
      expect(await range({}, { 'grpc-timeout': '3S' }).read()).toBe(status.RESOURCE_EXHAUSTED);
      expect(await readAll(calls)).toEqual(times(6, () => status.OK));
      await reaches(server.memory.calls.answers, 0);
    }));

  it('a page is not built before it has room, nor after its caller has left', () =>
    withSession(engine, LIMITS, async (server, session) => {
      const { opened, open } = gate();
      const ListKeys = jest.fn(() => opened.then(() => ({})));
      server.addService('synod.store.v1.Store', { ListKeys });
      const calls = times(5, () => new RawCall(session, '/synod.store.v1.Store/ListKeys').send(EMPTY).end());
      await reaches(server.memory.calls.answers, 1_500_000, 3);
      expect(ListKeys).toHaveBeenCalledTimes(2);
      calls.pop()?.stream.close(8);
      await reaches(server.memory.calls.answers, 1_500_000, 2);
      open();
      expect(await readAll(calls)).toEqual(times(4, () => status.OK));
      expect(ListKeys).toHaveBeenCalledTimes(4);
    }));

  it.each(['QueryRecords', 'AggregateRecords'])('small calls of %s all run at once', (name) =>
    withSession(engine, LIMITS, async (server, session) => {
      const { opened, open } = gate();
      const handler = jest.fn(() => opened.then(() => ({})));
      server.addService('synod.store.v1.Store', { [name]: handler });
      const calls = times(64, () => new RawCall(session, `/synod.store.v1.Store/${name}`).send(EMPTY).end());
      await eventually('the start of all calls', () => handler.mock.calls.length === 64);
      open();
      expect(await readAll(calls)).toEqual(times(64, () => status.OK));
    }),
  );

  it('without room for what it collects, a read starts again later, and any other call is refused', () =>
    withSession(engine, LIMITS, async (server, session) => {
      const { opened, open } = gate();
      const collect = (_: unknown, { memory }: CallContext) => {
        memory?.reserveNow(value.length);
        return opened.then(() => ({}));
      };
      server.addService('etcdserverpb.KV', { Range: collect, Put: collect });
      const reads = times(3, () => new RawCall(session, Range.path).send(EMPTY).end());
      await reaches(server.memory.calls.answers, 1_000_000, 1);
      expect(await new RawCall(session, Put.path).send(EMPTY).end().read()).toBe(status.RESOURCE_EXHAUSTED);
      open();
      expect(await readAll(reads)).toEqual(times(3, () => status.OK));
      await reaches(server.memory.calls.answers, 0);
    }));

  it('a write whose answer is unread runs once, and is reset instead of refused', () =>
    withSession(engine, LIMITS, async (server, session) => {
      const handler = jest.fn(() => ({ prevKv: { value } }));
      server.addService('etcdserverpb.KV', { Put: handler });
      const calls = times(6, () => new RawCall(session, Put.path).send(EMPTY).end());
      await Promise.all(calls.map(({ begun }) => begun));
      expect(await readAll(calls)).toEqual(['reset', 'reset', ...times(4, () => status.OK)]);
      expect(handler).toHaveBeenCalledTimes(6);
      await reaches(server.memory.calls.answers, 0);
    }));

  it('streams share the budget, and lose no response by waiting', () =>
    withSession(engine, LIMITS, async (server, session) => {
      server.addService('etcdserverpb.Maintenance', {
        async *Snapshot() {
          yield* times(3, () => ({ blob: value }));
        },
      });
      const calls = times(5, () => new RawCall(session, '/etcdserverpb.Maintenance/Snapshot').send(EMPTY).end());
      await eventually('three waiting streams', () => server.memory.calls.answers.load.waiting >= 3);
      expect(server.memory.calls.answers.load.bytes).toBeLessThanOrEqual(1_500_000);
      expect(await readAll(calls)).toEqual(times(5, () => status.OK));
      expect(calls.map(({ receivedBytes }) => Math.floor(receivedBytes / value.length))).toEqual(times(5, () => 3));
      await reaches(server.memory.calls.answers, 0);
    }));

  it('a request is refused by the size that its header announces', () =>
    withSession(engine, LIMITS, async (server, session) => {
      server.addService('etcdserverpb.KV', { Put: () => ({}) });
      const call = new RawCall(session, Put.path).announce(3 << 20);
      expect(await call.read()).toBe(status.RESOURCE_EXHAUSTED);
      expect(call.message).toContain('larger than max');
    }));

  it('unfinished requests count until their calls end', () =>
    withSession(engine, LIMITS, async (server, session) => {
      server.addService('etcdserverpb.KV', { Put: () => ({}) });
      const [finished, cancelled] = times(2, () => new RawCall(session, Put.path).announce(LARGE_PUT.length));
      for (const call of [finished, cancelled]) call?.stream.write(LARGE_PUT.subarray(0, -1));
      await reaches(server.memory.calls.requests, 1_000_000);
      finished?.stream.end(LARGE_PUT.subarray(-1));
      expect(await finished?.read()).toBe(status.OK);
      cancelled?.stream.close(8);
      await reaches(server.memory.calls.requests, 0);
    }));
});

it('the built-in engine refuses a request without room, and resets a stream, whose earlier requests may have run', () =>
  withSession('built-in', LIMITS, async (server, session) => {
    const { opened, open } = gate();
    server.addService('etcdserverpb.KV', { Put: () => opened.then(() => ({})) });
    server.addService('etcdserverpb.Watch', {
      Watch: async (requests) => void (await requests[Symbol.asyncIterator]().next()),
    });
    const put = () => new RawCall(session, Put.path).send(LARGE_PUT).end();
    const running = times(2, put);
    await reaches(server.memory.calls.requests, 1_000_000);
    expect(await put().read()).toBe(status.RESOURCE_EXHAUSTED);
    expect(await new RawCall(session, Watch.path).send(value).read()).toBe('reset');
    open();
    expect(await readAll(running)).toEqual([status.OK, status.OK]);
    expect(await put().read()).toBe(status.OK);
  }));

it.each(['plain', 'compressed'] as const)('grpc-js receives a %s request only once it has room', (form) =>
  withSession('grpc-js', LIMITS, async (server, session) => {
    const { opened, open } = gate();
    const intact: boolean[] = [];
    server.addService('etcdserverpb.KV', {
      Put: (request) => {
        intact.push(request.value.equals(value));
        return opened.then(() => ({}));
      },
    });
    const bytes = form === 'plain' ? LARGE_PUT : gzipSync(LARGE_PUT);
    const calls = times(6, () =>
      new RawCall(session, Put.path, { 'grpc-encoding': 'gzip' }).announce(bytes.length, form),
    );
    for (const { stream } of calls) stream.end(bytes);
    await eventually('two requests', () => intact.length === 2);
    await reaches(server.memory.calls.requests, 1_000_000, 4);
    open();
    expect(await readAll(calls)).toEqual(times(6, () => status.OK));
    expect(intact).toEqual(times(6, () => true));
    await reaches(server.memory.calls.requests, 0);
  }),
);
