import type { Channels } from '@synod/runtime';
import { PULSE, SilenceDetector } from './silence-detector';
import { ManualTime } from './testing';

/** Member with one observer, whose first health check has been answered. */
async function anObservedMember() {
  const time = new ManualTime();
  const member = { answers: true, checks: 0, silentAtUs: undefined as number | undefined };
  const callUnary = (): Promise<unknown> => {
    member.checks++;
    return member.answers ? Promise.resolve({}) : new Promise(() => undefined);
  };
  const detector = new SilenceDetector({ channels: { callUnary } as unknown as Channels, clock: time, timers: time });
  const observe = () => detector.observe('m', () => (member.silentAtUs ??= time.monotonicUs()));
  const pulse = async (count: number): Promise<void> => {
    for (let sent = 0; sent < count; sent++) {
      await time.advance(sent === 0 ? 100_000 : PULSE.periodUs);
      detector.pulsed('m');
    }
  };
  const stop = observe();
  await time.advance(1_000_000);
  member.checks = 0;
  return { time, member, observe, pulse, stop };
}

it('a member without pulses is checked every second, and no longer once nobody observes it', async () => {
  const { time, member, stop } = await anObservedMember();
  await time.advance(10_000_000);
  stop();
  await time.advance(10_000_000);
  expect(member).toMatchObject({ checks: 10, silentAtUs: undefined });
});

it('pulses replace the checks, and a suspended member is still found within 1.75 s', async () => {
  const { time, member, pulse } = await anObservedMember();
  await pulse(10);
  expect(member.checks).toBe(0);
  member.answers = false;
  const suspendedAtUs = time.monotonicUs();
  await time.advance(5_000_000);
  expect(member.silentAtUs).toBe(suspendedAtUs + 1_750_000);
});

it('pulses do not vouch for a new call, because the member may not hear the client', async () => {
  const { member, observe, pulse } = await anObservedMember();
  await pulse(2);
  member.answers = false;
  observe();
  await pulse(3);
  expect(member.silentAtUs).toBeDefined();
});

it('a short call between two pulses causes no check', async () => {
  const { time, member, observe, pulse } = await anObservedMember();
  const stop = observe();
  await pulse(1);
  stop();
  await time.advance(PULSE.periodUs - 100_000);
  await pulse(3);
  expect(member.checks).toBe(0);
});
