import dns, { type LookupAddress } from 'node:dns';
import http2 from 'node:http2';
import { serviceDefinition } from '@synod/messages';
import { silentLog } from '@synod/runtime';
import { parseAddress } from '../address';
import type { RpcLimits } from '../limits';
import type { GrpcServer } from '../grpc-server';
import { GRPC_ENGINES, type GrpcEngine } from '../server/server-engine';
import { gate, withServer } from '../testing/test-server';
import { Recorder, testProtocol } from '../testing/transport-conformance';
import { grpcTransport } from '../transport/grpc-transport';
import { GrpcChannels } from '../channels';
import { hostNames } from '../host-names';
import { listening } from './listening';

const { Range } = serviceDefinition('etcdserverpb.KV');
const protocol = testProtocol();
const LOOPBACK = [{ address: '127.0.0.1', family: 4 }];
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const fault = (error: unknown): never => {
  throw error;
};

let channels: GrpcChannels;
afterEach(() => {
  channels.close();
  jest.restoreAllMocks();
});

/** Serves calls and streams that answer with the address of the client's connection. A call with a key waits for `held`. */
function answerWithPeer(server: GrpcServer, held?: Promise<void>): void {
  server.addService('etcdserverpb.KV', {
    Range: async ({ key }, { peer }) => {
      if (key.length > 0) await held;
      return { kvs: [{ value: Buffer.from(peer) }] };
    },
  });
  grpcTransport({ channels, server, log: silentLog, fault }).serve(protocol, (connection) => ({
    receive: () => void connection.send(connection.caller?.peer),
    closed: () => undefined,
  }));
}

async function call(address: string, key = ''): Promise<string> {
  const { kvs } = await channels.callUnary(address, Range, { key: Buffer.from(key) }, { deadlineMs: 20_000 });
  return String(kvs[0]?.value);
}

function openStream(address: string) {
  const recorder = new Recorder();
  const connection = grpcTransport({ channels, log: silentLog, fault }).connect(protocol, address, recorder);
  const ask = async (): Promise<unknown> => {
    const count = recorder.received.length;
    connection.send('who');
    await recorder.until(() => recorder.received.length > count || recorder.closedBecause !== undefined);
    return recorder.closedBecause ?? recorder.received[count];
  };
  return { ask, close: () => connection.close() };
}

function withChannels(limits: Partial<RpcLimits>, engine: GrpcEngine, scenario: (address: string) => Promise<void>) {
  channels = new GrpcChannels(limits, undefined, engine);
  return withServer({}, answerWithPeer, ({ address }) => scenario(address), engine);
}

describe.each(GRPC_ENGINES)('stream ids with the engine %s', (engine) => {
  /** Leaves each new connection of grpc-js the stream ids for ten calls. */
  function beginNearTheEnd(): http2.ClientHttp2Session[] {
    const { connect } = http2;
    const sessions: http2.ClientHttp2Session[] = [];
    jest.spyOn(http2, 'connect').mockImplementation((authority, options) => {
      const session = connect(authority, options) as http2.ClientHttp2Session & { setNextStreamID(id: number): void };
      sessions.push(session.once('connect', () => session.setNextStreamID(2 ** 31 - 19)));
      return session;
    });
    return sessions;
  }

  it('calls go on beyond the last id, a call in flight is answered, and spent connections close', async () => {
    const sessions = beginNearTheEnd();
    const held = gate();
    channels = new GrpcChannels({ connectionCallsMax: 10, keepaliveTimeMs: 10 });
    const scenario = async ({ address }: { address: string }): Promise<void> => {
      const inFlight = call(address, 'held');
      const peers = await Promise.all(Array.from({ length: 24 }, () => call(address)));
      for (let count = 0; count < 10; count++) peers.push(await call(address));
      await sleep(50); // Keepalive pings must not end the spent connection.
      held.open();
      expect(await inFlight).toBe(peers[0]);
      expect(new Set(peers).size).toBe(4);
      expect(sessions.map(({ closed }) => closed)).toEqual([true, true, true, false]);
    };
    await withServer({}, (server) => answerWithPeer(server, held.opened), scenario, engine);
  });

  it('an open stream stays on its connection while later streams get new ones', async () => {
    beginNearTheEnd();
    await withChannels({ connectionCallsMax: 10 }, engine, async (address) => {
      const lasting = openStream(address);
      const first = await lasting.ask();
      const peers = [];
      for (let count = 0; count < 10; count++) {
        const brief = openStream(address);
        peers.push(await brief.ask());
        brief.close();
      }
      expect(peers.slice(0, 9)).toEqual(Array(9).fill(first));
      expect(peers[9]).toMatch(/^127\.0\.0\.1:\d+$/);
      expect(peers[9]).not.toBe(first);
      expect(await lasting.ask()).toBe(first);
    });
  });
});

describe.each(GRPC_ENGINES)('host names with the engine %s', (engine) => {
  const lookUpWith = (lookUp: () => Promise<LookupAddress[]>) =>
    jest.spyOn(dns.promises, 'lookup').mockImplementation(lookUp as never);
  const named = (host: string, address: string): string => `${host}.${engine}.test:${parseAddress(address).port}`;

  it('a lookup may take longer than the limit of a dial, and all dials share it', async () => {
    await withChannels({ dialTimeoutMs: 1_000 }, engine, async (address) => {
      const lookup = lookUpWith(() => sleep(1_500).then(() => LOOPBACK));
      const slow = named('slow', address);
      const peer = expect.stringMatching(/^127\.0\.0\.1:\d+$/) as unknown;
      expect(await Promise.all([openStream(slow).ask(), call(slow), listening([slow])])).toEqual([peer, peer, [slow]]);
      expect(lookup).toHaveBeenCalledTimes(1);
    });
  });

  it('a name that does not resolve is the cause of the error, until it resolves', async () => {
    await withChannels({}, engine, async (address) => {
      const lookup = lookUpWith(() => Promise.reject(new Error('getaddrinfo ENOTFOUND late')));
      const late = named('late', address);
      expect(await openStream(late).ask()).toContain('ENOTFOUND late');
      await expect(call(late)).rejects.toThrow('ENOTFOUND late');
      lookup.mockResolvedValue(LOOPBACK as never);
      while ((await call(late).catch(() => undefined)) === undefined) await sleep(20);
      expect(await openStream(late).ask()).toMatch(/^127\.0\.0\.1:\d+$/);
    });
  });

  it('dials use the last good address while the name servers are silent', async () => {
    await withChannels({}, engine, async (address) => {
      const lookup = lookUpWith(() => Promise.resolve(LOOPBACK));
      const known = named('known', address);
      await hostNames.ready(known);
      lookup.mockImplementation(() => new Promise<never>(() => undefined));
      while (lookup.mock.calls.length === 1) await hostNames.ready(known).then(() => sleep(20));
      expect([await openStream(known).ask(), await call(known)].join()).toMatch(/^127\.0\.0\.1:\d+,127\.0\.0\.1:\d+$/);
    });
  });
});

it('a host may have the name of a scheme of gRPC', async () => {
  await withChannels({}, 'built-in', async (address) => {
    jest.spyOn(dns.promises, 'lookup').mockResolvedValue(LOOPBACK as never);
    expect(await call(`ipv6:${parseAddress(address).port}`)).toMatch(/^127\.0\.0\.1:/);
  });
});
