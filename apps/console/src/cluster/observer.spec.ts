import { nodeCodec, nodeKey } from '@synod/metadata';
import { MemoryCoordination } from '@synod/metadata/testing';
import type { GrpcChannels } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { Observer } from './observer';

afterEach(() => jest.restoreAllMocks());

it('the view names a broken link once, and no longer when the layout cannot be read', async () => {
  const service = 'storage-shard';
  const etcd = Object.assign(new MemoryCoordination(), { read: () => Promise.resolve({ members: [] }) });
  for (const [nodeId, other] of Object.entries({ s1: 's2', s2: 's1', s3: 'gone' })) {
    const unreachable = [{ service, nodeId: other, via: 'c1' }] as const;
    etcd.put(
      nodeKey(service, nodeId),
      nodeCodec.encode({ service, nodeId, incarnation: 'a', address: `${nodeId}:1`, unreachable }),
    );
  }
  const callUnary = (): Promise<never> => Promise.reject(new SynodError('unavailable', 'no'));
  const observer = new Observer({ endpoints: [] }, { callUnary } as unknown as GrpcChannels, undefined, () => []);
  const client = jest.spyOn(observer.connection, 'client').mockResolvedValue({ etcd } as never);
  expect((await observer.look()).brokenLinks).toEqual([{ links: [{ nodes: ['s1', 's2'], via: ['c1'] }] }]);

  client.mockRejectedValue(new SynodError('unavailable', 'no majority'));
  expect((await observer.look()).brokenLinks).toEqual([]);
});

it('a former operator loses the measurements, even if the page asks for nothing else', async () => {
  const now = jest.spyOn(Date, 'now').mockReturnValue(1e12);
  const vitals = jest.fn().mockResolvedValue({ samples: [], events: [], nowMs: '0', startedMs: '0', leadership: null });
  const callUnary = async (_: string, { path }: { path: string }): Promise<unknown> =>
    path.endsWith('/Check') ? { status: 'SERVING' } : vitals();
  const observer = new Observer({ endpoints: [] }, { callUnary } as unknown as GrpcChannels, undefined, () => [
    { service: 'consensus', nodeId: 'c1', address: 'c1:1' },
  ]);
  jest.spyOn(observer.connection, 'client').mockRejectedValue(new SynodError('unavailable', 'no layout'));
  await observer.measurements();
  expect(observer.isOperator).toBe(true);

  vitals.mockRejectedValue(new SynodError('permission-denied', 'no operator'));
  now.mockReturnValue(1e12 + 2_001);
  await expect(observer.measurements()).rejects.toMatchObject({ kind: 'permission-denied' });
});
