import { ManualTime } from '@synod/metadata/testing';
import { Lessor } from './lessor';
import type { LeaseRemaining } from '../state/requests';
import { StateBench } from '../testing/state-bench';

class Bench extends StateBench {
  readonly time = new ManualTime();
  /** Time during which the simulated process was suspended: the clock advanced, but no timer ran. */
  stalledUs = 0;
  readonly expired: bigint[] = [];
  readonly checkpoints: (readonly LeaseRemaining[])[] = [];
  /** Whether the lessor's proposals succeed. If false, they are dropped. */
  chosen = true;
  readonly lessor = new Lessor(
    { clock: { monotonicUs: () => this.time.monotonicUs() + this.stalledUs, wallMs: () => 0 }, timers: this.time },
    this.machine.keySpace,
    this.store,
    {
      revoke: async (id) => {
        this.expired.push(id);
        if (this.chosen) this.apply({ kind: 'lease-revoke', id });
      },
      checkpoint: async (leases) => {
        this.checkpoints.push(leases);
        if (this.chosen) this.apply({ kind: 'lease-checkpoint', leases });
        return this.chosen;
      },
    },
  );

  override apply(command: Parameters<StateBench['apply']>[0]): ReturnType<StateBench['apply']> {
    const result = super.apply(command);
    this.lessor.applied({ leases: this.leases.splice(0) });
    return result;
  }

  grant(id: bigint, ttlSeconds: bigint): void {
    this.apply({ kind: 'lease-grant', id, ttlSeconds });
  }
}

const SECOND = 1_000_000;

it('the lessor answers nothing about leases, and expires none, while its member does not lead', async () => {
  const bench = new Bench();
  bench.grant(1n, 5n);
  await bench.time.advance(60 * SECOND);
  expect(bench.expired).toEqual([]);
  await expect(bench.lessor.renew(1n)).rejects.toMatchObject({ kind: 'not-leader' });
  expect(() => bench.lessor.remaining(1n)).toThrow(expect.objectContaining({ kind: 'not-leader' }) as Error);
});

it('a new leader gives a lease its full time if the log has no checkpoint of it', async () => {
  const bench = new Bench();
  bench.grant(1n, 5n);
  await bench.time.advance(60 * SECOND);
  bench.lessor.lead();
  await bench.time.advance(4.9 * SECOND);
  expect(bench.expired).toEqual([]);
  await bench.time.advance(SECOND);
  expect(bench.expired).toEqual([1n]);
});

it('a renewal restarts the countdown', async () => {
  const bench = new Bench();
  bench.lessor.lead();
  bench.grant(1n, 5n);
  await bench.time.advance(4 * SECOND);
  expect(await bench.lessor.renew(1n)).toBe(5n);
  await bench.time.advance(4 * SECOND);
  expect(bench.lessor.remaining(1n)).toEqual({ grantedSeconds: 5n, remainingSeconds: 1n });
  await bench.time.advance(2 * SECOND);
  expect([bench.expired, await bench.lessor.renew(1n)]).toEqual([[1n], undefined]);
});

it('a lease whose revocation was proposed cannot be renewed, and a revocation that was not chosen is proposed again', async () => {
  const bench = new Bench();
  bench.lessor.lead();
  bench.grant(1n, 5n);
  bench.chosen = false;
  await bench.time.advance(6 * SECOND);
  expect(bench.expired.length).toBeGreaterThan(0);
  bench.chosen = true;
  await bench.time.advance(SECOND);
  expect(bench.lessor.remaining(1n)).toBeUndefined();
});

// etcd#15247: a leader waited a long time for its disk. When it continued, it expired all leases.
it('time in which the process was suspended does not count, because it could not receive renewals', async () => {
  const bench = new Bench();
  bench.lessor.lead();
  bench.grant(1n, 5n);
  await bench.time.advance(2 * SECOND);
  bench.stalledUs = 60 * SECOND;
  await bench.time.advance(2 * SECOND);
  expect(bench.expired).toEqual([]);
  await bench.time.advance(3 * SECOND);
  expect(bench.expired).toEqual([1n]);
});

it('many expired leases are revoked in small groups', async () => {
  const bench = new Bench();
  bench.lessor.lead();
  for (let id = 1n; id <= 1_200n; id++) bench.grant(id, 2n);
  await bench.time.advance(2 * SECOND);
  expect(bench.expired).toHaveLength(500);
  await bench.time.advance(SECOND);
  expect(bench.expired).toHaveLength(1_200);
});

describe('a checkpoint of the remaining time', () => {
  // etcd#9395: each election gave a lease its full time again. So a lease that nobody renewed might never expire.
  it('lets a new leader continue the countdown, accurate to half of the time', async () => {
    const bench = new Bench();
    bench.lessor.lead();
    bench.grant(1n, 60n);
    await bench.time.advance(31 * SECOND);
    bench.lessor.lead();
    expect(bench.lessor.remaining(1n)).toEqual({ grantedSeconds: 60n, remainingSeconds: 30n });
    await bench.time.advance(16 * SECOND);
    bench.lessor.lead();
    expect(bench.lessor.remaining(1n)).toEqual({ grantedSeconds: 60n, remainingSeconds: 15n });
    await bench.time.advance(16 * SECOND);
    expect(bench.expired).toEqual([1n]);
  });

  it('is rare, and never happens for a lease that is renewed after a third of its time', async () => {
    const bench = new Bench();
    bench.lessor.lead();
    bench.grant(1n, 60n);
    bench.grant(2n, 60n);
    for (let renewal = 0; renewal < 9; renewal++) {
      await bench.time.advance(20 * SECOND);
      expect(await bench.lessor.renew(1n)).toBe(60n);
    }
    expect(bench.checkpoints.flat().filter(({ id }) => id === 1n)).toEqual([]);
    expect(bench.checkpoints.flat().map(({ remainingSeconds }) => remainingSeconds)).toEqual([30n, 15n, 8n, 3n]);
  });

  it('is written for many leases in small groups', async () => {
    const bench = new Bench();
    bench.lessor.lead();
    for (let id = 1n; id <= 2_500n; id++) bench.grant(id, 60n);
    await bench.time.advance(33 * SECOND);
    expect(bench.checkpoints.map((leases) => leases.length)).toEqual([1_000, 1_000, 500]);
  });

  // A new leader continues from the remaining time in the log. If the renewal were not logged, the lease would expire early under a new
  // leader.
  it('is replaced by the full time in the log before a renewal is confirmed', async () => {
    const bench = new Bench();
    bench.lessor.lead();
    bench.grant(1n, 60n);
    await bench.time.advance(40 * SECOND);
    expect(await bench.lessor.renew(1n)).toBe(60n);
    bench.lessor.lead();
    expect(bench.lessor.remaining(1n)).toEqual({ grantedSeconds: 60n, remainingSeconds: 60n });
    await bench.time.advance(40 * SECOND);
    bench.chosen = false;
    await expect(bench.lessor.renew(1n)).rejects.toMatchObject({ kind: 'not-leader' });
    bench.chosen = true;
    bench.lessor.lead();
    expect(bench.lessor.remaining(1n)).toEqual({ grantedSeconds: 60n, remainingSeconds: 30n });
  });
});
