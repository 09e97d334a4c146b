import { getEventListeners, once } from 'node:events';
import { connect, type Settings } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { networkInterfaces } from 'node:os';
import { Client, credentials, Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { serviceDefinition } from '@synod/messages';
import { invariant } from '@synod/invariant';
import { type ErrorKind, SynodError } from '@synod/runtime';
import { formatAddress, parseAddress } from '../address';
import { StatusError, statusOf } from '../error-table';
import type { ServiceHandlers } from '../server/handlers';
import type { GrpcServer } from '../grpc-server';
import type { Undecodable } from '../server/served-method';
import type { GrpcEngine } from '../server/server-engine';
import { gate, type TestServer, withServer as withTestServer } from './test-server';
import { currentTraceId } from '../trace';

const { Range, Put } = serviceDefinition('etcdserverpb.KV');
const { Watch } = serviceDefinition('etcdserverpb.Watch');
const { Snapshot } = serviceDefinition('etcdserverpb.Maintenance');
const key = Buffer.from('k');
const DEADLINE_MS = 10_000;

function kv(handlers: ServiceHandlers<'etcdserverpb.KV'>, options = {}): (server: GrpcServer) => void {
  return (server) => server.addService('etcdserverpb.KV', handlers, options);
}

function hasIpv6(): boolean {
  return Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === '::1'));
}

function range({ channels, address }: TestServer, options = {}) {
  return channels.callUnary(address, Range, { key }, { deadlineMs: DEADLINE_MS, ...options });
}

/** Declares the contract tests that every gRPC engine must pass. */
export function describeEngine(engine: GrpcEngine): void {
  const withServer = (...[limits, prepare, scenario]: Parameters<typeof withTestServer>): Promise<void> =>
    withTestServer(limits, prepare, scenario, engine);

  describe('GrpcServer: unary calls', () => {
    it('decodes, calls the handler, encodes, and counts the call', async () => {
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = { Range: ({ key }) => ({ kvs: [{ key }], count: '1' }) };
      await withServer({}, kv(handlers), async (bench) => {
        expect((await range(bench)).kvs[0]?.key).toEqual(key);
        expect(bench.calls).toEqual(['/etcdserverpb.KV/Range OK']);
      });
    });

    it('answers UNIMPLEMENTED for a method without a handler', async () => {
      await withServer({}, kv({}), async (bench) => {
        await expect(range(bench)).rejects.toMatchObject({ kind: 'unimplemented' });
      });
    });

    it('gives each call a trace id: the client its own back, and others a fresh one', async () => {
      const seen: (string | undefined)[] = [];
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: async (_, context) => {
          await Promise.resolve();
          seen.push(currentTraceId());
          expect(context.traceId).toBe(currentTraceId());
          return {};
        },
      };
      await withServer({}, kv(handlers), async ({ address }) => {
        const asked = async (traceId: string): Promise<unknown> => {
          const client = new Client(address, credentials.createInsecure());
          const metadata = new Metadata();
          metadata.set('x-trace-id', traceId);
          const trailers = await new Promise<Metadata>((resolve) => {
            client
              .makeUnaryRequest(
                '/etcdserverpb.KV/Range',
                () => Buffer.alloc(0),
                () => undefined,
                {},
                metadata,
                () => undefined,
              )
              .on('status', ({ metadata }) => resolve(metadata));
          });
          client.close();
          return trailers.get('x-trace-id')[0];
        };
        expect(await asked('checkout-17')).toBe('checkout-17');
        expect(await asked('unfit: {"level":"error"}')).toMatch(/^unfit____level___error__-[0-9a-f]{8}$/);
        expect(await asked('x'.repeat(5_000))).toMatch(/^x{55}-[0-9a-f]{8}$/);
        expect(await asked('first, second')).toBe('first');
        expect(await asked('')).toMatch(/^[0-9a-f]{16}$/);
        expect(seen[0]).toBe('checkout-17');
      });
    });

    it('takes the trace id of the call being served along to the next service', async () => {
      const seen: string[] = [];
      const inner: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: (_, { traceId }) => {
          seen.push(traceId);
          return {};
        },
      };
      await withServer({}, kv(inner), async (back) => {
        const outer: ServiceHandlers<'etcdserverpb.KV'> = {
          Range: async (_, { traceId }) => {
            seen.push(traceId);
            return range(back);
          },
        };
        await withServer({}, kv(outer), async (front) => {
          await range(front);
          expect(seen[1]).toBe(seen[0]);
        });
      });
    });

    it('passes metadata to the handler, and the address of the client', async () => {
      const seen: unknown[] = [];
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: (_, context) => {
          seen.push(context.metadata('token'), context.metadata('absent'), context.peer, context.commonName);
          return {};
        },
      };
      await withServer({}, kv(handlers), async (bench) => {
        await range(bench, { metadata: { token: 'secret, 100 %' } });
        const address = expect.stringMatching(/^127\.0\.0\.1:\d+$/) as string;
        expect(seen).toEqual(['secret, 100 %', undefined, address, undefined]);
      });
    });

    it('carries messages of many megabytes in both directions', async () => {
      const value = Buffer.alloc(12 * 1024 * 1024, 'x');
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = { Put: ({ value }) => ({ prevKv: { value } }) };
      await withServer({}, kv(handlers, { messageBytesMax: 16 << 20 }), async ({ channels, address }) => {
        const { prevKv } = await channels.callUnary(address, Put, { key, value }, { deadlineMs: DEADLINE_MS });
        expect(prevKv?.value.equals(value)).toBe(true);
      });
    });

    it('fails a call whose answer exceeds 16 MiB, and serves the next one', async () => {
      const value = Buffer.alloc(16 << 20, 'x');
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = { Put: () => ({ prevKv: { value } }), Range: () => ({}) };
      await withServer({}, kv(handlers), async (bench) => {
        const call = bench.channels.callUnary(bench.address, Put, { key }, { deadlineMs: DEADLINE_MS });
        await expect(call).rejects.toThrow(/16777216/);
        await expect(range(bench)).resolves.toMatchObject({ kvs: [] });
      });
    });

    it('answers bytes that are no request with INVALID_ARGUMENT, naming the method', async () => {
      await withServer({}, kv({ Range: () => ({}) }), async ({ channels, address }) => {
        const broken: typeof Range = { ...Range, requestSerialize: () => Buffer.from([0x0a, 0x7f]) };
        const call = channels.callUnary(address, broken, {}, { deadlineMs: DEADLINE_MS });
        await expect(call).rejects.toMatchObject({
          kind: 'invalid-argument',
          message: expect.stringMatching(/a request to \/etcdserverpb.KV\/Range cannot be decoded/) as string,
        });
      });
    });

    it('answers them as the contract of a service prescribes, for calls and for streams', async () => {
      const undecodable: Undecodable = (cause, { stream }) =>
        new StatusError(status.INTERNAL, `${cause.name}, ${stream ? 'stream' : 'call'}`);
      const prepare = (server: GrpcServer): void => {
        kv({ Range: () => ({}) }, { undecodable })(server);
        const Watch = async (requests: AsyncIterable<unknown>): Promise<void> =>
          void (await requests[Symbol.asyncIterator]().next());
        server.addService('etcdserverpb.Watch', { Watch }, { undecodable });
      };
      await withServer({}, prepare, async ({ channels, address, logged }) => {
        const endOf = (path: string): Promise<unknown> =>
          new Promise((resolve) => {
            const call = channels.openBytes(address, path);
            call.on('error', ({ code, details }: ServiceError) => resolve([code, details]));
            call.resume();
            call.end(Buffer.from([0x0a, 0x7f]));
          });
        expect(await endOf(Range.path)).toEqual([status.INTERNAL, 'RangeError, call']);
        expect(await endOf(Watch.path)).toEqual([status.INTERNAL, 'RangeError, stream']);
        // The client caused this error, so the server must not log an error.
        expect(logged.filter(({ level }) => level === 'error')).toEqual([]);
      });
    });

    it('refuses a message over the limit of the server or of a service with RESOURCE_EXHAUSTED, and goes on', async () => {
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = { Put: () => ({}) };
      const put = ({ channels, address }: TestServer, bytes: number) =>
        channels.callUnary(address, Put, { key, value: Buffer.alloc(bytes) }, { deadlineMs: DEADLINE_MS });
      const scenario = async (bench: TestServer): Promise<void> => {
        await expect(put(bench, 2_000)).rejects.toMatchObject({
          kind: 'invalid-argument',
          message: expect.stringMatching(/received message larger than max \(20\d\d vs\.? 1000\)$/i) as string,
        });
        await put(bench, 10);
      };
      await withServer({ messageBytesMax: 1_000 }, kv(handlers), scenario);
      await withServer({}, kv(handlers, { messageBytesMax: 1_000 }), scenario);
    });

    it('bounds the calls being served', async () => {
      const { opened, open } = gate();
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = { Range: () => opened.then(() => ({})) };
      await withServer({ inflightMax: 2 }, kv(handlers), async (bench) => {
        const [first, second] = [range(bench), range(bench)];
        await expect(range(bench)).rejects.toMatchObject({
          kind: 'overloaded',
          message: expect.stringMatching(/2 calls are being served/) as string,
        });
        open();
        await Promise.all([first, second]);
        await range(bench);
      });
    });

    it('a method that is counted apart neither displaces other calls nor is displaced', async () => {
      const { opened, open } = gate();
      const { Lock } = serviceDefinition('v3lockpb.Lock');
      const wait = () => opened.then(() => ({}));
      const prepare: ReturnType<typeof kv> = (server) => {
        kv({ Range: wait })(server);
        server.addService('v3lockpb.Lock', { Lock: wait });
      };
      await withServer({ inflightMax: 1, apartMax: 2 }, prepare, async (bench) => {
        const lock = () => bench.channels.callUnary(bench.address, Lock, {}, { deadlineMs: DEADLINE_MS });
        const admitted = [lock(), range(bench), lock()];
        await expect(lock()).rejects.toThrow('2 calls of /v3lockpb.Lock/Lock are open');
        open();
        await Promise.all(admitted);
        await lock();
      });
    });

    it('answers health while it is at its bound', async () => {
      const { opened, open } = gate();
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = { Range: () => opened.then(() => ({})) };
      await withServer({ inflightMax: 1 }, kv(handlers), async (bench) => {
        const busy = range(bench);
        const { Check } = serviceDefinition('grpc.health.v1.Health');
        const health = await bench.channels.callUnary(bench.address, Check, {}, { deadlineMs: DEADLINE_MS });
        expect(health.status).toBe('SERVING');
        open();
        await busy;
      });
    });

    it('tells the handler when its client is gone', async () => {
      const [started, gone] = [gate(), gate()];
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: async (_, { signal }) => {
          started.open();
          await new Promise((resolve) => signal.addEventListener('abort', resolve));
          gone.open();
          return {};
        },
      };
      await withServer({}, kv(handlers), async (bench) => {
        const cancel = new AbortController();
        const call = expect(range(bench, { signal: cancel.signal })).rejects.toMatchObject({ kind: 'outcome-unknown' });
        await started.opened;
        cancel.abort();
        await Promise.all([call, gone.opened]);
      });
    });

    it("a call that has ended leaves no listener on its client's signal", async () => {
      await withServer({}, kv({ Range: async () => ({}) }), async (bench) => {
        const { signal } = new AbortController();
        await range(bench, { signal });
        await expect(
          bench.channels.callUnary(bench.address, Put, { key }, { deadlineMs: DEADLINE_MS, signal }),
        ).rejects.toThrow();
        expect(getEventListeners(signal, 'abort')).toEqual([]);
      });
    });

    it("ends a call at its deadline, the client's or its own, as outcome-unknown", async () => {
      const { opened, open } = gate();
      const remaining: number[] = [];
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: (_, { remainingMs }) => {
          remaining.push(remainingMs);
          return opened.then(() => ({}));
        },
      };
      await withServer({}, kv(handlers, { deadlineMsMax: 50 }), async (bench) => {
        await expect(range(bench)).rejects.toMatchObject({
          kind: 'outcome-unknown',
          message: expect.stringMatching(/not done within (50|4\d) ms/) as string,
        });
        await expect(range(bench, { deadlineMs: 20 })).rejects.toMatchObject({ kind: 'outcome-unknown' });
        expect(remaining[0]).toBeGreaterThan(0);
        expect(remaining[0]).toBeLessThanOrEqual(50);
        open();
      });
    });

    // In 32 bits, the milliseconds of 720 hours are negative, and those of 4,294,968 seconds are 704.
    it.each([
      ['720H', 720 * 3_600_000],
      ['4294968S', 4_294_968_000],
      ['99999999H', 99_999_999 * 3_600_000],
    ])('keeps a deadline of %s, which no timer of Node can hold', async (timeout, ms) => {
      let remainingMs = 0;
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: async (_, context) => {
          await new Promise((resolve) => setTimeout(resolve, 5));
          remainingMs = context.remainingMs;
          return {};
        },
      };
      await withServer({}, kv(handlers, { deadlineMsMax: Infinity }), async ({ address, calls }) => {
        const session = connect(`http://${address}`);
        const headers = { ':method': 'POST', ':path': Range.path, 'content-type': 'application/grpc', te: 'trailers' };
        const stream = session.request({ ...headers, 'grpc-timeout': timeout });
        await once(stream.resume().end(Buffer.alloc(5)), 'close');
        session.destroy();
        expect(calls).toEqual([`${Range.path} OK`]);
        expect(remainingMs / ms).toBeCloseTo(1);
      });
    });
  });

  describe('GrpcServer: errors', () => {
    const STATUS_OF_KIND: Record<ErrorKind, status> = {
      'invalid-argument': status.INVALID_ARGUMENT,
      'not-found': status.NOT_FOUND,
      'already-exists': status.ALREADY_EXISTS,
      'failed-precondition': status.FAILED_PRECONDITION,
      unauthenticated: status.UNAUTHENTICATED,
      'permission-denied': status.PERMISSION_DENIED,
      conflict: status.ABORTED,
      busy: status.ABORTED,
      'not-leader': status.FAILED_PRECONDITION,
      expired: status.OUT_OF_RANGE,
      'wrong-shard': status.FAILED_PRECONDITION,
      unavailable: status.UNAVAILABLE,
      overloaded: status.RESOURCE_EXHAUSTED,
      'no-space': status.RESOURCE_EXHAUSTED,
      disputed: status.FAILED_PRECONDITION,
      'outcome-unknown': status.UNKNOWN,
      corrupt: status.DATA_LOSS,
      unimplemented: status.UNIMPLEMENTED,
    };

    it.each(Object.entries(STATUS_OF_KIND))(
      'says %s as its status, and the client has the kind and hint again',
      async (kind, code) => {
        const error = new SynodError(kind as ErrorKind, 'what went wrong', { hint: '127.0.0.1:1' });
        const handlers: ServiceHandlers<'etcdserverpb.KV'> = { Range: () => Promise.reject(error) };
        await withServer({}, kv(handlers), async (bench) => {
          const seen = await range(bench).catch((thrown: unknown) => thrown as SynodError);
          expect(seen).toMatchObject({
            kind,
            message: `${bench.address}: what went wrong`,
            details: { hint: '127.0.0.1:1' },
          });
          expect(statusOf(seen)).toMatchObject({ code, details: 'what went wrong' });
        });
      },
    );

    it.each([
      ['nicht da: 100 % ä\n☃', 'nicht da: 100 % ä\n☃'],
      ['half a character: \ud83d', 'half a character: \ufffd'],
    ])('carries any text of an error: %j', async (text, received) => {
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: () => Promise.reject(new StatusError(status.NOT_FOUND, text)),
      };
      await withServer({}, kv(handlers), async (bench) => {
        const seen: unknown = await range(bench).catch((error: unknown) => error);
        expect(statusOf(seen)).toMatchObject({ code: status.NOT_FOUND, details: received });
      });
    });

    it('keeps code and text of a StatusError to the letter', async () => {
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: () =>
          Promise.reject(
            new StatusError(status.OUT_OF_RANGE, 'etcdserver: mvcc: required revision has been compacted'),
          ),
      };
      await withServer({}, kv(handlers), async (bench) => {
        const seen: unknown = await range(bench).catch((error: unknown) => error);
        expect(statusOf(seen)).toMatchObject({
          code: status.OUT_OF_RANGE,
          details: 'etcdserver: mvcc: required revision has been compacted',
        });
      });
    });

    it('hides what a bug says from clients, and logs it under the trace id that they get', async () => {
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: () => Promise.reject(new Error('secret path /etc/x')),
      };
      await withServer({}, kv(handlers), async (bench) => {
        const seen = (await range(bench).catch((error: unknown) => error)) as SynodError;
        expect(seen.kind).toBe('outcome-unknown');
        expect(seen.message).toMatch(/an internal error; the server's log has it under trace id [0-9a-f]{16}$/);
        expect(statusOf(seen)?.code).toBe(status.INTERNAL);
        const line = bench.logged.find(({ level }) => level === 'error');
        expect(line?.fields['stack']).toMatch(/secret path.*\n.*at /);
        expect(line?.fields['method']).toBe('/etcdserverpb.KV/Range');
        expect(bench.faults).toEqual([]);
      });
    });

    it('reports a broken invariant to whoever runs the process', async () => {
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: () => {
          invariant(false, 'one-command-per-instance');
          return {};
        },
      };
      await withServer({}, kv(handlers), async (bench) => {
        await expect(range(bench)).rejects.toThrow(/a broken invariant/);
        expect(bench.faults.map(({ invariant }) => invariant)).toEqual(['one-command-per-instance']);
      });
    });
  });

  describe('GrpcChannels', () => {
    it('tell a call that was certainly not sent from one whose fate is unknown', async () => {
      await withServer({}, kv({ Range: () => ({}) }), async ({ channels }) => {
        const nobody = channels.callUnary('127.0.0.1:1', Range, { key }, { deadlineMs: DEADLINE_MS });
        await expect(nobody).rejects.toMatchObject({ kind: 'unavailable' });
      });
    });

    it.each([
      [false, 'outcome-unknown'],
      [true, 'unavailable'],
    ])('call a broken connection by what it means to an idempotent=%s call', async (idempotent, kind) => {
      const started = gate();
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: (_, { signal }) => {
          started.open();
          // End the handler when the signal aborts. Otherwise, the deadline would end the call during the tests of another file.
          return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));
        },
      };
      await withServer({}, kv(handlers), async (bench) => {
        const call = range(bench, { idempotent }).catch((error: unknown) => error);
        await started.opened;
        await bench.server.stop({ drainMs: 0 });
        expect(await call).toMatchObject({ kind });
      });
    });
  });

  describe('GrpcServer: streams', () => {
    it('closes the connection of a client that has hung up, without waiting for a ping', async () => {
      await withServer({ keepaliveTimeMs: 3_600_000 }, kv({}), async ({ address }) => {
        const socket = connectTcp(parseAddress(address));
        const emptySettings = '\0\0\0\x04\0\0\0\0\0';
        socket.write(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${emptySettings}`);
        socket.once('data', () => socket.end());
        const hadError = await new Promise((resolve) => socket.on('close', resolve));
        expect(hadError).toBe(false);
      });
    });

    it('serves a stream of responses at the pace of its reader', async () => {
      let made = 0;
      const prepare = (server: GrpcServer): void =>
        server.addService('etcdserverpb.Maintenance', {
          Snapshot: async function* () {
            for (; made < 200; made++) yield { blob: Buffer.alloc(100_000) };
          },
        });
      await withServer({ queueBytesMax: 500_000 }, prepare, async ({ channels, address }) => {
        let [read, aheadMax] = [0, 0];
        for await (const { blob } of channels.callServerStream(address, Snapshot, {}, {})) {
          read++;
          expect(blob).toHaveLength(100_000);
          // Give the server time to produce more messages than the reader has read. The queue and the buffers of the connection limit their
          // number.
          await new Promise((resolve) => setImmediate(resolve));
          aheadMax = Math.max(aheadMax, made - read);
        }
        expect([read, made]).toEqual([200, 200]);
        expect(aheadMax).toBeLessThan(100);
      });
    });

    it('lets a client wait whose requests arrive faster than the handler takes them', async () => {
      const [release, ended] = [gate(), gate()];
      let taken = 0;
      const handlers: ServiceHandlers<'etcdserverpb.Watch'> = {
        Watch: async (requests) => {
          await release.opened;
          for await (const { createRequest } of requests) taken += createRequest?.key.length ?? 0;
        },
      };
      const prepare = (server: GrpcServer): void => server.addService('etcdserverpb.Watch', handlers);
      await withServer({}, prepare, async ({ channels, address }) => {
        const call = channels.openBytes(address, Watch.path);
        call.on('status', ended.open).resume();
        const message = Watch.requestSerialize({ createRequest: { key: Buffer.alloc(20_000) } });
        let sent = 0;
        let left = 0;
        for (; sent < 1_000; sent++) call.write(message, () => left++);
        // Wait until nothing more leaves the client.
        for (let before = -1; before !== left || left === 0;) {
          before = left;
          await new Promise((resolve) => setTimeout(resolve, 200));
        }
        expect(left).toBeLessThan(500);
        release.open();
        call.end();
        await ended.opened;
        expect(taken).toBe(sent * 20_000);
      });
    });

    it('stops a stream of responses when its reader leaves', async () => {
      const ended = gate();
      const prepare = (server: GrpcServer): void =>
        server.addService('etcdserverpb.Maintenance', {
          Snapshot: async function* () {
            try {
              for (;;) yield { blob: Buffer.alloc(10_000) };
            } finally {
              ended.open();
            }
          },
        });
      await withServer({}, prepare, async ({ channels, address }) => {
        for await (const { blob } of channels.callServerStream(address, Snapshot, {}, {})) {
          expect(blob).toHaveLength(10_000);
          break;
        }
        await ended.opened;
      });
    });

    it('ends a stream of responses with the error that its handler throws', async () => {
      const prepare = (server: GrpcServer): void =>
        server.addService('etcdserverpb.Maintenance', {
          Snapshot: async function* () {
            yield { blob: Buffer.from('first') };
            throw new SynodError('corrupt', 'segment 3 is damaged');
          },
        });
      await withServer({}, prepare, async ({ channels, address }) => {
        const read: string[] = [];
        const reading = (async () => {
          for await (const { blob } of channels.callServerStream(address, Snapshot, {}, {})) read.push(blob.toString());
        })();
        await expect(reading).rejects.toMatchObject({ kind: 'corrupt' });
        expect(read).toEqual(['first']);
      });
    });

    it('serves both ways at once, and lets either end finish', async () => {
      const handlers: ServiceHandlers<'etcdserverpb.Watch'> = {
        Watch: async (requests, responses) => {
          for await (const { requestUnion, createRequest } of requests) {
            if (requestUnion === 'createRequest')
              responses.send({ watchId: createRequest?.watchId ?? '0', created: true });
            if (requestUnion === 'cancelRequest') return;
          }
        },
      };
      await withServer(
        {},
        (server) => server.addService('etcdserverpb.Watch', handlers),
        async ({ channels, address, calls }) => {
          const seen: string[] = [];
          const [answered, ended] = [gate(), gate()];
          const stream = channels.openStream(address, Watch, {
            receive: ({ watchId }) => {
              seen.push(watchId);
              if (seen.length === 2) answered.open();
            },
            closed: (error) => {
              seen.push(`closed ${error?.message ?? 'well'}`);
              ended.open();
            },
          });
          stream.send({ createRequest: { key, watchId: 1 } });
          stream.send({ createRequest: { key, watchId: 2 } });
          await answered.opened;
          stream.send({ cancelRequest: { watchId: 1 } });
          await ended.opened;
          expect(seen).toEqual(['1', '2', 'closed well']);
          expect(stream.send({})).toBe(false);
          expect(calls).toEqual(['/etcdserverpb.Watch/Watch OK']);
        },
      );
    });

    it('gives a frequent stream its metadata, its answers and the kind of its error', async () => {
      const handlers: ServiceHandlers<'etcdserverpb.Watch'> = {
        Watch: async (requests, responses, { token }) => {
          for await (const request of requests) {
            responses.send({ created: request.createRequest !== undefined });
            throw new SynodError('no-space', `full for ${token}`);
          }
        },
      };
      await withServer(
        {},
        (server) => server.addService('etcdserverpb.Watch', handlers),
        async ({ channels, address }) => {
          const seen: boolean[] = [];
          const error = await new Promise<SynodError | undefined>((closed) => {
            const handler = { receive: ({ created }: { created: boolean }) => void seen.push(created), closed };
            const options = { frequent: true, metadata: { token: 'abc' } };
            channels.openStream(address, Watch, handler, options).send({ createRequest: { key } });
          });
          expect(seen).toEqual([true]);
          expect(error).toMatchObject({ kind: 'no-space', message: `${address}: full for abc` });
        },
      );
    });

    it('ends the requests of a stream whose client is gone', async () => {
      const ended = gate();
      const started = gate();
      const handlers: ServiceHandlers<'etcdserverpb.Watch'> = {
        Watch: async (requests, _, context) => {
          for await (const request of requests) {
            expect(request).toBeDefined();
            started.open();
          }
          if (!context.aborted) await new Promise((resolve) => context.signal.addEventListener('abort', resolve));
          ended.open();
        },
      };
      await withServer(
        {},
        (server) => server.addService('etcdserverpb.Watch', handlers),
        async ({ channels, address }) => {
          const cancel = new AbortController();
          const closed = gate();
          const handler = { receive: () => undefined, closed: () => closed.open() };
          channels.openStream(address, Watch, handler, { signal: cancel.signal }).send({});
          await started.opened;
          cancel.abort();
          await Promise.all([ended.opened, closed.opened]);
        },
      );
    });

    it('lets streams be open for as long as their clients want them', async () => {
      const remaining: number[] = [];
      const watch: ServiceHandlers<'etcdserverpb.Watch'> = {
        Watch: async (_, __, { remainingMs }) => void remaining.push(remainingMs),
      };
      const snapshot: ServiceHandlers<'etcdserverpb.Maintenance'> = {
        Snapshot: async function* (_, { remainingMs }) {
          remaining.push(remainingMs);
          yield await Promise.resolve({});
        },
      };
      const prepare = (server: GrpcServer): void => {
        server.addService('etcdserverpb.Watch', watch);
        server.addService('etcdserverpb.Maintenance', snapshot);
      };
      await withServer({}, prepare, async ({ channels, address }) => {
        await new Promise<void>((resolve) => {
          channels.openStream(address, Watch, { receive: () => undefined, closed: () => resolve() });
        });
        const blobs = channels.callServerStream(address, Snapshot, {}, {});
        while ((await blobs.next()).done !== true) continue;
        expect(remaining).toEqual([Infinity, Infinity]);
      });
    });

    it('tells clients how many streams they may open on a connection', async () => {
      await withServer({ connectionStreamsMax: 7 }, kv({}), async ({ address }) => {
        const session = connect(`http://${address}`);
        const settings = await new Promise<Settings>((resolve) => session.once('remoteSettings', resolve));
        expect(settings.maxConcurrentStreams).toBe(7);
        session.close();
      });
    });

    it('bounds the streams that are open', async () => {
      const { Snapshot } = serviceDefinition('etcdserverpb.Maintenance');
      const handlers: ServiceHandlers<'etcdserverpb.Maintenance'> = {
        async *Snapshot() {
          yield {};
          await gate().opened;
        },
      };
      await withServer(
        { streamsMax: 1 },
        (server) => server.addService('etcdserverpb.Maintenance', handlers),
        async ({ channels, address }) => {
          const open = () => channels.callServerStream(address, Snapshot, {}, {})[Symbol.asyncIterator]().next();
          await open();
          await expect(open()).rejects.toMatchObject({ kind: 'overloaded' });
        },
      );
    });
  });

  describe('GrpcServer: streams of health', () => {
    const Health = serviceDefinition('grpc.health.v1.Health');
    const limits = { streamsMax: 1, probeStreamsMax: 1 };
    const serveWatch = (server: GrpcServer): void =>
      server.addService('etcdserverpb.Watch', {
        Watch: async (requests, responses) => {
          for await (const request of requests) responses.send({ created: request !== undefined });
        },
      });

    it('have a bound of their own, use up no other, and end when the server stops', async () => {
      await withServer(limits, serveWatch, async ({ server, channels, address }) => {
        const watch = () => channels.callServerStream(address, Health.Watch, {}, {})[Symbol.asyncIterator]();
        const first = watch();
        expect((await first.next()).value).toEqual({ status: 'SERVING' });
        await expect(watch().next()).rejects.toMatchObject({
          kind: 'overloaded',
          message: expect.stringMatching(/1 streams of its kind are open/) as string,
        });
        const open = gate();
        channels.openStream(address, Watch, { receive: () => open.open(), closed: () => undefined }).send({});
        await open.opened;
        const stopped = server.stop({ drainMs: 0 });
        expect((await first.next()).value).toEqual({ status: 'NOT_SERVING' });
        await expect(first.next()).rejects.toMatchObject({ message: expect.stringMatching(/stopping/) as string });
        await stopped;
      });
    });
  });

  describe('GrpcServer: start and stop', () => {
    it.each(['127.0.0.1:0', 'localhost:0', '[::1]:0'])('listens on %s and is called there', async (wanted) => {
      if (wanted.startsWith('[') && !hasIpv6()) return;
      await withServer({}, kv({ Range: () => ({ count: '7' }) }), async ({ server, channels }) => {
        const address = formatAddress(await server.listen(wanted));
        expect(address).toMatch(/:[1-9]\d*$/);
        expect((await channels.callUnary(address, Range, { key }, { deadlineMs: DEADLINE_MS })).count).toBe('7');
      });
    });

    it('names the port that is in use', async () => {
      await withServer(
        {},
        () => undefined,
        async ({ address }) => {
          await withServer(
            {},
            () => undefined,
            async ({ server }) => {
              const port = address.split(':')[1] ?? '';
              await expect(server.listen(address)).rejects.toMatchObject({
                kind: 'unavailable',
                message: `cannot listen on ${address}: port ${port} is in use; stop what uses it or listen on another`,
              });
            },
          );
        },
      );
    });

    it('names an address that this machine does not have', async () => {
      await withServer(
        {},
        () => undefined,
        async ({ server }) => {
          await expect(server.listen('203.0.113.7:0')).rejects.toThrow(/203.0.113.7 is not an address of this machine/);
        },
      );
    });

    it('lets calls being served finish, and refuses new ones', async () => {
      const [started, release] = [gate(), gate()];
      const handlers: ServiceHandlers<'etcdserverpb.KV'> = {
        Range: async () => {
          started.open();
          await release.opened;
          return { count: '7' };
        },
      };
      await withServer({}, kv(handlers), async (bench) => {
        const call = range(bench);
        await started.opened;
        const stopped = bench.server.stop({ drainMs: 10_000 });
        expect(bench.server.health.isServing()).toBe(false);
        await expect(range(bench)).rejects.toMatchObject({ kind: 'unavailable' });
        release.open();
        expect((await call).count).toBe('7');
        await stopped;
      });
    });

    it('does not serve a method twice', () => {
      return withServer({}, kv({ Range: () => ({}) }), async ({ server }) => {
        expect(() => server.addService('etcdserverpb.KV', { Range: () => ({}) })).toThrow(/KV\/Range is served twice/);
      });
    });
  });
}
