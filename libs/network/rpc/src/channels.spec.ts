import { serviceDefinition } from '@synod/messages';
import { withServer } from './testing/test-server';

const { Range } = serviceDefinition('etcdserverpb.KV');
const key = Buffer.from('k');
const DEADLINE_MS = 10_000;

describe('GrpcChannels', () => {
  it.each(['unix:/tmp/x', 'localhost', '127.0.0.1:70000', '::1:80', ''])('refuse the address %j', async (address) => {
    await withServer(
      {},
      () => undefined,
      async ({ channels }) => {
        await expect(channels.callUnary(address, Range, {}, { deadlineMs: 1 })).rejects.toMatchObject({
          kind: 'invalid-argument',
          message: `${JSON.stringify(address)} is not an address; write host:port or [ipv6]:port`,
        });
      },
    );
  });

  it('refuse a request that its type cannot hold, before anything is sent', async () => {
    await withServer(
      {},
      (server) => server.addService('etcdserverpb.KV', { Range: () => ({}) }),
      async ({ channels, address, calls }) => {
        const request = { key, limit: { not: 'a number' } } as unknown as Parameters<typeof Range.requestSerialize>[0];
        const broken: typeof Range = {
          ...Range,
          requestSerialize: (given) => {
            if (typeof given.limit === 'object') throw new Error('limit: number expected');
            return Range.requestSerialize(given);
          },
        };
        await expect(channels.callUnary(address, broken, request, { deadlineMs: DEADLINE_MS })).rejects.toMatchObject({
          kind: 'invalid-argument',
          message: 'a request to /etcdserverpb.KV/Range cannot be encoded: limit: number expected',
        });
        expect(calls).toEqual([]);
      },
    );
  });
});
