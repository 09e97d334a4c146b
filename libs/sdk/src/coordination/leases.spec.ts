import { ManualTime } from '@synod/metadata/testing';
import { type ErrorKind, stopwatch, SynodError } from '@synod/runtime';
import { HeldLease, type LeasePorts } from './leases';

const TTL_US = 30_000_000;
const REFUSED = 'the cluster has refused to renew the lease: no';

it.each<[ErrorKind[], string | undefined]>([
  [['permission-denied'], REFUSED],
  [['unauthenticated', 'unauthenticated'], REFUSED],
  [['unauthenticated'], undefined],
  [['unavailable', 'unavailable'], undefined],
])('after renewals that fail as %j, the reason for the end of a lease is %j', async (kinds, reason) => {
  const time = new ManualTime();
  const keepLeaseAlive = jest.fn().mockResolvedValue(30);
  for (const kind of kinds) keepLeaseAlive.mockRejectedValueOnce(new SynodError(kind, 'no'));
  const ports = { clock: time, timers: time, etcd: { keepLeaseAlive }, closed: new AbortController().signal };
  const lease = new HeldLease(ports as unknown as LeasePorts, 1n, TTL_US, stopwatch(time), () => undefined);
  void lease.keepAlive();
  await time.advance(TTL_US / 2);
  expect((lease.signal.reason as Error | undefined)?.message).toBe(reason);
});
