import { serviceDefinition, storageProtocol } from '@synod/messages';
import {
  type Identify,
  RequestStream,
  serveRequests,
  silentLog,
  SynodError,
  systemClock,
  systemRandom,
  systemTimers,
} from '@synod/runtime';
import { grpcTransport } from './grpc-transport';
import { withServer } from '../testing/test-server';

const stranger = (): never => {
  throw new SynodError('unauthenticated', 'no user');
};
const lookup = () => new Promise((resolve) => setTimeout(resolve, 20));

it.each<[string, Identify, string, number]>([
  ['a user', lookup, 'resolved', 1],
  ['a stranger', stranger, 'unauthenticated', 0],
  ['a false token', () => lookup().then(stranger), 'unauthenticated', 0],
  ['a token that cannot be checked', () => new Promise(() => undefined), 'unavailable', 0],
])('a stream decodes only after identification, and gives a definite answer to %s', (_who, identify, kind, batches) =>
  withServer(
    {},
    () => undefined,
    async ({ server, channels, address }) => {
      const transport = grpcTransport({ server, channels, log: silentLog, fault: () => undefined });
      const ports = { transport, clock: systemClock, timers: systemTimers, random: systemRandom };
      const protocol = storageProtocol();
      const decode = jest.fn((bytes: Uint8Array) => protocol.up.decode(bytes));
      serveRequests(
        ports,
        { ...protocol, up: { ...protocol.up, decode } },
        () => Promise.resolve({ kind: 'resolved' } as const),
        { inflightMax: 1, identify },
      );
      const stream = new RequestStream(ports, protocol, address, false);
      const answer = stream.request(
        { kind: 'read', shard: 0, readTs: 1n, keys: [Buffer.alloc(2 ** 22)] },
        { timeoutUs: 30_000_000 },
      );
      expect(await answer.catch((error: unknown) => error)).toMatchObject({ kind });
      expect(decode).toHaveBeenCalledTimes(batches);
      expect(stream.isOpen).toBe(batches > 0);
      stream.close();
    },
  ),
);

it('a large unary request of a stranger is refused before it is decoded', () =>
  withServer(
    {},
    (server) => server.addService('synod.storage.v1.Storage', { Get: () => ({}) }, { identify: stranger }),
    async ({ channels, address }) => {
      const garbage = {
        ...serviceDefinition('synod.storage.v1.Storage').Get,
        requestSerialize: () => Buffer.alloc(5_000, 0xff),
      };
      await expect(channels.callUnary(address, garbage, {}, { deadlineMs: 30_000 })).rejects.toMatchObject({
        kind: 'unauthenticated',
      });
    },
  ));
