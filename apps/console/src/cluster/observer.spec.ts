import type { GrpcChannels } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { Observer } from './observer';

afterEach(() => jest.restoreAllMocks());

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
