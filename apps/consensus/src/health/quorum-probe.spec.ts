import { ManualTime } from '@synod/metadata/testing';
import { QuorumProbe } from './quorum-probe';

const SECOND_US = 1_000_000;

async function aReadyProbe() {
  const time = new ManualTime();
  const member = { barriers: 0, passes: true, hears: true };
  const evidence = {
    barrier: () => {
      member.barriers++;
      return member.passes ? Promise.resolve() : Promise.reject(new Error('no quorum'));
    },
    hearsQuorum: () => member.hears,
  };
  const probe = new QuorumProbe({ clock: time, timers: time }, evidence, () => undefined, SECOND_US);
  await time.settle();
  expect(probe.ready).toBe(true);
  return { time, member, probe };
}

it('a member that hears a quorum stays ready with one barrier in eight seconds', async () => {
  const { time, member, probe } = await aReadyProbe();
  await time.advance(80 * SECOND_US);
  expect({ ready: probe.ready, barriers: member.barriers }).toEqual({ ready: true, barriers: 11 });
});

it('a member is not ready once its quorum has been silent for four election timeouts', async () => {
  const { time, member, probe } = await aReadyProbe();
  await time.advance(3 * SECOND_US);
  member.passes = member.hears = false;
  await time.advance(3 * SECOND_US);
  expect(probe.ready).toBe(true);
  await time.advance(SECOND_US);
  expect(probe.ready).toBe(false);
});

it('heartbeats do not keep or make a member ready whose barriers fail', async () => {
  const { time, member, probe } = await aReadyProbe();
  member.passes = false;
  await time.advance(12 * SECOND_US);
  expect(probe.ready).toBe(false);
  await time.advance(20 * SECOND_US);
  expect(probe.ready).toBe(false);
  member.passes = true;
  await time.advance(SECOND_US);
  expect(probe.ready).toBe(true);
});
