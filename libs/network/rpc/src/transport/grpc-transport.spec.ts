import http2 from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import net from 'node:net';
import { type Codec, type Connection, silentLog, type Transport } from '@synod/runtime';
import { GrpcChannels } from '../channels';
import { GrpcServer } from '../grpc-server';
import { grpcTransport } from './grpc-transport';
import { DEFAULT_RPC_LIMITS, type RpcLimits } from '../limits';
import { GRPC_ENGINES, type GrpcEngine } from '../server/server-engine';
import { describeTransport, Recorder, testProtocol } from '../testing/transport-conformance';

const QUEUE_MESSAGES_MAX = 2_000;

interface Ends {
  readonly dialler: Transport;
  readonly serving: Transport;
  readonly server: GrpcServer;
  readonly faults: unknown[];
  listen(): Promise<string>;
}

async function withEnds(
  limits: Partial<RpcLimits>,
  scenario: (ends: Ends) => Promise<void>,
  engine: GrpcEngine = 'built-in',
): Promise<void> {
  const bounds = { queueMessagesMax: QUEUE_MESSAGES_MAX, ...limits };
  const faults: unknown[] = [];
  const common = { log: silentLog, fault: (error: unknown) => void faults.push(error) };
  const server = new GrpcServer({ ...common, limits: bounds, engine: engine });
  const channels = new GrpcChannels(bounds, undefined, engine);
  try {
    await scenario({
      dialler: grpcTransport({ ...common, channels }),
      serving: grpcTransport({ ...common, channels, server }),
      server,
      faults,
      listen: async () => `127.0.0.1:${(await server.listen('127.0.0.1:0')).port}`,
    });
  } finally {
    channels.close();
    await server.stop({ drainMs: 0 });
  }
}

/** Starts a server that accepts connections but never reads from them. Sent data then stays in the queue of the sender. */
async function silentServer(): Promise<{ readonly address: string; close(): void }> {
  const sockets = new Set<net.Socket>();
  const server = net.createServer((socket) => {
    sockets.add(socket.pause().on('error', () => undefined));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    address: `127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    close: () => {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}

for (const engine of GRPC_ENGINES) {
  describeTransport(`grpcTransport on ${engine}`, (scenario) =>
    withEnds(
      {},
      async ({ dialler, serving, listen, faults }) => {
        await scenario({ dialler, server: serving, listen, queueMessagesMax: QUEUE_MESSAGES_MAX });
        expect(faults).toEqual([]);
      },
      engine,
    ),
  );
}

describe('grpcTransport', () => {
  it.each(GRPC_ENGINES)('on %s, a handler hears of a large message before it has all of it', async (engine) => {
    const scenario = async ({ dialler, serving, listen }: Ends) => {
      const there = new Recorder();
      serving.serve(testProtocol(), () => Object.assign(there, { arriving: () => there.log.push('arriving') }));
      dialler.connect(testProtocol(), await listen(), new Recorder()).send('x'.repeat(4_000_000));
      await there.count(1);
      expect([there.log[0], there.log.at(-1)]).toEqual(['arriving', 'message']);
    };
    await withEnds({}, scenario, engine);
  });

  it('a handler keeps hearing of messages that wait for memory, but not of one whose sender has stopped', async () => {
    const scenario = async ({ serving, listen }: Ends) => {
      const counts = new Map<Recorder, number>();
      serving.serve(testProtocol(), () => {
        const there = new Recorder();
        return Object.assign(there, { arriving: () => counts.set(there, (counts.get(there) ?? 0) + 1) });
      });
      const session = http2.connect(`http://${await listen()}`).on('error', () => undefined);
      try {
        // Each call announces a message that fills the budget, and sends nothing more.
        for (let count = 0; count < 3; count++) {
          const headers = {
            ':method': 'POST',
            ':path': testProtocol().name,
            'content-type': 'application/grpc',
            te: 'trailers',
          };
          session
            .request(headers)
            .on('error', () => undefined)
            .write(Buffer.of(0, 0, 0x40, 0, 0));
        }
        while (![...counts.values()].some((count) => count >= 5)) await sleep(20);
        expect([...counts.values()].filter((count) => count >= 4).length).toBeLessThan(3);
      } finally {
        session.destroy();
      }
    };
    await withEnds({ requestBudgetBytes: 1 << 20 }, scenario, 'grpc-js');
  });

  it('a protocol that travels alone shares no TCP connection', async () => {
    await withEnds({}, async ({ dialler, serving, listen }) => {
      const there = new Recorder();
      const sockets = new Set<string | undefined>();
      const shared = ['A', 'B'].map((method) => testProtocol(`/synod.test.v1.Test/${method}`));
      const alone = shared.map((protocol) => ({ ...protocol, name: `${protocol.name}2`, travelsAlone: true as const }));
      for (const protocol of [...shared, ...alone])
        serving.serve(protocol, ({ caller }) => {
          sockets.add(caller?.peer);
          return there;
        });
      const address = await listen();
      for (const protocol of [...shared, ...alone]) dialler.connect(protocol, address, new Recorder()).send('x');
      await there.count(4);
      expect(sockets.size).toBe(3);
    });
  });

  it('splits a batch that is too long, and keeps its order', async () => {
    await withEnds({ batchBytesMax: 1_000 }, async ({ dialler, serving, listen }) => {
      const [there, protocol] = [new Recorder(), testProtocol()];
      serving.serve(protocol, () => there);
      const up = dialler.connect(protocol, await listen(), new Recorder());
      const messages = Array.from({ length: 64 }, (_, i) => `${i}`.padEnd(100));
      for (const message of messages) up.send(message);
      expect(await there.count(64)).toEqual(messages);
      expect(Math.max(...protocol.up.batches)).toBe(64);
      expect(protocol.up.batches.filter((count) => count <= 8).length).toBeGreaterThanOrEqual(8);
    });
  });

  it('splits a burst of small messages, so that the receiver can pause within it', async () => {
    await withEnds({ queueMessagesMax: 4_000 }, async ({ dialler, serving, listen }) => {
      const [there, protocol] = [new Recorder(), testProtocol()];
      serving.serve(protocol, () => there);
      const up = dialler.connect(protocol, await listen(), new Recorder());
      const messages = Array.from({ length: 4_000 }, (_, i) => `${i}`);
      for (const message of messages) up.send(message);
      expect(await there.count(4_000)).toEqual(messages);
      expect(Math.max(...protocol.up.batches)).toBe(500);
    });
  });

  it('breaks off on a message over the bound, and says so', async () => {
    await withEnds({ messageBytesMax: 10_000 }, async ({ dialler, serving, listen }) => {
      const here = new Recorder();
      serving.serve(testProtocol(), () => new Recorder());
      const up = dialler.connect(testProtocol(), await listen(), here);
      up.send('x'.repeat(20_000));
      expect(await here.end()).toBe('a message of 20002 bytes exceeds the bound of 10000');
      expect(up.send('more')).toBe(false);
    });
  });

  it('breaks off on bytes that its codec refuses, at both ends', async () => {
    await withEnds({}, async ({ dialler, serving, listen, faults }) => {
      const [here, there, protocol] = [new Recorder(), new Recorder(), testProtocol()];
      serving.serve(protocol, () => there);
      const up: Codec<unknown> = { encode: () => Buffer.from('{'), decode: () => [] };
      const corrupting = { ...protocol, up };
      dialler.connect(corrupting, await listen(), here).send('anything');
      expect(await there.end()).toMatch(/^a batch of 1 bytes cannot be decoded/);
      expect(await here.end()).toMatch(/^INVALID_ARGUMENT: a batch of 1 bytes cannot be decoded/);
      expect(faults).toEqual([]);
    });
  });

  it('logs only the first of many undecodable streams', async () => {
    await withEnds({}, async ({ dialler, server, listen }) => {
      const [warn, protocol] = [jest.fn(), testProtocol()];
      const options = { log: { ...silentLog, warn }, fault: () => undefined, channels: new GrpcChannels(), server };
      grpcTransport(options).serve(protocol, () => new Recorder());
      const up: Codec<unknown> = { encode: () => Buffer.from('{'), decode: () => [] };
      const address = await listen();
      const ends = Array.from({ length: 30 }, () => new Recorder());
      for (const end of ends) dialler.connect({ ...protocol, up }, address, end).send('anything');
      await Promise.all(ends.map((end) => end.end()));
      expect(warn).toHaveBeenCalledTimes(10);
    });
  });

  it('reports what a handler throws as a fault of the host, not of the network', async () => {
    await withEnds({}, async ({ dialler, serving, listen, faults }) => {
      const there = new Recorder();
      serving.serve(testProtocol(), () => ({
        receive: (message) => {
          there.receive(message);
          throw new Error('a bug');
        },
        closed: (reason) => there.closed(reason),
      }));
      const up = dialler.connect(testProtocol(), await listen(), new Recorder());
      up.send(1);
      up.send(2);
      await there.count(2);
      expect(faults).toEqual([new Error('a bug'), new Error('a bug')]);
    });
  });

  it('counts bytes as well as messages, so that a reader who stalls fills no memory', async () => {
    const silent = await silentServer();
    await withEnds({ queueBytesMax: 1_000_000, dialTimeoutMs: 5_000 }, async ({ dialler }) => {
      const up = dialler.connect(testProtocol(), silent.address, new Recorder());
      let taken = 0;
      while (up.send('x'.repeat(100_000))) {
        taken++;
        await new Promise((resolve) => setImmediate(resolve));
      }
      expect(taken).toBe(10);
      up.close();
    });
    silent.close();
  });

  it('gives up a dial that nobody answers', async () => {
    const silent = await silentServer();
    await withEnds({ dialTimeoutMs: 50 }, async ({ dialler }) => {
      const here = new Recorder();
      dialler.connect(testProtocol(), silent.address, here);
      expect(await here.end()).toBe('no answer within 50 ms');
    });
    silent.close();
  });

  it.each(GRPC_ENGINES)('keeps a dial on %s while its own process stands still', async (engine) => {
    const scenario = async ({ dialler, serving, listen }: Ends) => {
      const [here, protocol] = [new Recorder(), testProtocol()];
      serving.serve(protocol, (down) => ({ receive: (message) => void down.send(message), closed: () => undefined }));
      dialler.connect(protocol, await listen(), here).send('hello');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, DEFAULT_RPC_LIMITS.dialTimeoutMs);
      expect(await here.count(1)).toEqual(['hello']);
    };
    await withEnds({}, scenario, engine);
  });

  it('tells an address where nobody listens from a server that it does not understand, or that hangs up', async () => {
    const talkers: Readonly<Record<string, (socket: net.Socket) => void>> = {
      gibberish: (socket) => socket.end('SSH-2.0-OpenSSH_9.2\r\n'),
      'an older HTTP': (socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'),
      nothing: (socket) => socket.destroy(),
    };
    await withEnds({}, async ({ dialler }) => {
      for (const [name, talk] of Object.entries(talkers)) {
        const server = net.createServer((socket) => talk(socket.resume().on('error', () => undefined)));
        await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
        const address = `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
        const here = new Recorder();
        dialler.connect(testProtocol(), address, here).send('hello');
        expect([name, await here.end(), here.refused]).toEqual([name, expect.stringMatching(/^UNAVAILABLE: ./), false]);
        await new Promise((resolve) => server.close(resolve));
        const nobody = new Recorder();
        dialler.connect(testProtocol(), address, nobody).send('hello');
        expect([await nobody.end(), nobody.refused]).toEqual([expect.stringContaining('ECONNREFUSED'), true]);
      }
    });
  });

  it('tells both ends when the server stops', async () => {
    await withEnds({}, async ({ dialler, serving, server, listen }) => {
      const [here, there] = [new Recorder(), new Recorder()];
      serving.serve(testProtocol(), () => there);
      dialler.connect(testProtocol(), await listen(), here).send('hello');
      await there.count(1);
      const stopped = server.stop({ drainMs: 0 });
      expect(await here.end()).toBe('UNAVAILABLE: the server is stopping; use another one');
      expect(await there.end()).toBe('the server is stopping; use another one');
      await stopped;
    });
  });

  it('dials anew at an address that came back', async () => {
    await withEnds({ reconnectMinMs: 10, reconnectMaxMs: 20 }, async ({ dialler, serving, server, listen }) => {
      const protocol = testProtocol();
      serving.serve(protocol, () => new Recorder());
      const address = await listen();
      const first = new Recorder();
      dialler.connect(protocol, address, first);
      await server.stop({ drainMs: 0 });
      await first.end();
      const again = new GrpcServer({ log: silentLog, fault: () => undefined });
      const there = new Recorder();
      grpcTransport({ log: silentLog, fault: () => undefined, channels: new GrpcChannels(), server: again }).serve(
        protocol,
        () => there,
      );
      await again.listen(address);
      let here: Recorder;
      let connection: Connection<unknown>;
      do {
        here = new Recorder();
        connection = dialler.connect(protocol, address, here);
        connection.send('back');
        await Promise.race([here.end(), there.count(1)]);
      } while (there.received.length === 0);
      expect(there.received).toEqual(['back']);
      connection.close();
      await again.stop({ drainMs: 0 });
    });
  });

  it('will not serve without a server', () => {
    const dialling = grpcTransport({ log: silentLog, fault: () => undefined, channels: new GrpcChannels() });
    expect(() => dialling.serve(testProtocol(), () => new Recorder())).toThrow(/has no server/);
  });
});
