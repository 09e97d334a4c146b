import { etcdPages } from './etcd-pages';

const HEALTHY = { hasLeader: true, alarms: { raised: [] }, readBarrier: () => Promise.resolve() };
const request = {
  method: 'GET',
  path: '/health',
  peer: { address: 'probe', encrypted: false },
  query: new URLSearchParams(),
};

async function statusFor(member: Parameters<typeof etcdPages>[0]): Promise<number | undefined> {
  return (await etcdPages(member)['/health']?.(request))?.status;
}

it('a member is healthy while it has a leader and answers linearizable reads', async () => {
  expect(await statusFor(() => HEALTHY)).toBe(200);
  expect(await statusFor(() => undefined)).toBe(503);
  expect(await statusFor(() => ({ ...HEALTHY, hasLeader: false }))).toBe(503);
  expect(await statusFor(() => ({ ...HEALTHY, readBarrier: () => Promise.reject(new Error('no quorum')) }))).toBe(503);
});

it('a member is unhealthy if a read takes longer than a second', async () => {
  jest.useFakeTimers();
  try {
    const status = statusFor(() => ({ ...HEALTHY, readBarrier: () => new Promise(() => undefined) }));
    await jest.advanceTimersByTimeAsync(1_000);
    expect(await status).toBe(503);
  } finally {
    jest.useRealTimers();
  }
});
