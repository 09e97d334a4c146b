import { setImmediate as settled } from 'node:timers/promises';
import { DEFAULT_SETTINGS, nodeCodec, nodeKey, settingsCodec, settingsKey } from '@synod/metadata';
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

it('the view names a full namespace, also while no node answers, until the visitor loses the right', async () => {
  const now = jest.spyOn(Date, 'now').mockReturnValue(1e12);
  const node = { service: 'storage-shard', nodeId: 's1', incarnation: 'a', address: 's1:1' } as const;
  const etcd = Object.assign(new MemoryCoordination(), { read: () => Promise.resolve({ members: [] }) });
  etcd.put(nodeKey(node.service, node.nodeId), nodeCodec.encode(node));
  etcd.put(settingsKey(), settingsCodec.encode({ ...DEFAULT_SETTINGS, hasQuotas: true }));
  const quotas = [99, 100].map((usedBytes) => ({ namespace: `n${usedBytes}`, limitBytes: 100, usedBytes }));
  const getQuotas = jest.fn().mockResolvedValue({ quotas });
  const callUnary = async (_: string, { path }: { path: string }): Promise<unknown> =>
    path.endsWith('/GetQuotas') ? getQuotas() : Promise.reject(new SynodError('unavailable', 'no'));
  const observer = new Observer({ endpoints: [] }, { callUnary } as unknown as GrpcChannels, undefined, () => []);
  jest.spyOn(observer.connection, 'client').mockResolvedValue({ etcd } as never);
  const fullLater = async (): Promise<string[]> => {
    now.mockReturnValue(Date.now() + 2_000);
    await observer.look();
    await settled();
    return (await observer.look()).fullNamespaces;
  };
  expect(await fullLater()).toEqual(['n100']);
  getQuotas.mockRejectedValue(new SynodError('unavailable', 'no'));
  expect(await fullLater()).toEqual(['n100']);
  getQuotas.mockRejectedValue(new SynodError('permission-denied', 'no'));
  expect([await fullLater(), await fullLater()]).toEqual([[], []]);
  expect(getQuotas).toHaveBeenCalledTimes(3);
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

it('a node that refuses requests is overloaded only while the members have a majority', async () => {
  const silent = new Set<string>();
  const callUnary = async (address: string, { path }: { path: string }): Promise<unknown> => {
    if (silent.has(address)) throw new SynodError('unavailable', 'no');
    return path.endsWith('/Check') ? { status: 'SERVING' } : { samples: [], leadership: null, overloaded: true };
  };
  const observer = new Observer({ endpoints: [] }, { callUnary } as unknown as GrpcChannels, undefined, () => [
    { service: 'consensus', nodeId: 'c1', address: 'c1:1' },
    { service: 'storage-shard', nodeId: 's1', address: 's1:1' },
  ]);
  jest.spyOn(observer.connection, 'client').mockRejectedValue(new SynodError('unavailable', 'no layout'));
  expect(await observer.look()).toMatchObject({ lacksMajority: false, nodes: [{}, { vitals: { overloaded: true } }] });
  silent.add('c1:1');
  expect(await observer.look()).toMatchObject({ lacksMajority: true, nodes: [{}, { vitals: { overloaded: false } }] });
});
