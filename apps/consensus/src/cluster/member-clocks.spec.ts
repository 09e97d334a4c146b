import { ManualTime } from '@synod/metadata/testing';
import { MemberClocks } from './member-clocks';

const HOUR_MS = 3_600_000;

/** Member `a`, whose own clock is right until a test steps it. */
function aMember(voters = ['a', 'b', 'c']) {
  const time = new ManualTime();
  const epochMs = time.wallMs();
  const rightMs = (): number => epochMs + time.monotonicUs() / 1_000;
  let errorsMs: Record<string, number | 'untold'> = {};
  const clocks = new MemberClocks({
    clock: time,
    nodeId: 'a',
    voters: () => voters,
    wallMsOf: (member) => {
      const errorMs = errorsMs[member];
      return typeof errorMs === 'number' ? rightMs() + errorMs : errorMs;
    },
  });
  /** Names the members whose heartbeats arrive, with the errors of their clocks. */
  const hears = (given: typeof errorsMs): void => {
    errorsMs = given;
    clocks.update();
  };
  return { time, clocks, hears, rightMs, errorMs: () => clocks.nowMs() - rightMs() };
}

it('a single member follows its clock in both directions, without any heartbeat', () => {
  const { time, clocks, errorMs } = aMember(['a']);
  expect(clocks.settle(0)).toBe(true);
  time.stepWall(HOUR_MS);
  expect(errorMs()).toBe(HOUR_MS);
  time.stepWall(-HOUR_MS);
  expect(errorMs()).toBe(0);
});

it.each([HOUR_MS, -HOUR_MS])(
  'a jump of the own clock by %i ms has no effect, even before the next heartbeat',
  (byMs) => {
    const { time, hears, errorMs } = aMember();
    hears({ b: 0, c: 0 });
    time.stepWall(byMs);
    expect(errorMs()).toBe(0);
  },
);

it('the time follows when a majority steps ahead', () => {
  const { time, hears, errorMs } = aMember();
  hears({ b: 0, c: 0 });
  time.stepWall(HOUR_MS);
  hears({ b: HOUR_MS, c: 0 });
  expect(errorMs()).toBe(HOUR_MS);
});

it('a member keeps the agreed time when one goes down and the other two differ', async () => {
  const { time, clocks, hears, errorMs } = aMember();
  time.stepWall(-HOUR_MS);
  hears({ b: 0, c: 0 });
  hears({ c: 0 });
  await time.advance(60_000_000);
  expect([clocks.settle(0), errorMs()]).toEqual([true, 0]);
});

it('a member does not know the time before it has heard a majority', () => {
  const { time, clocks, hears, errorMs } = aMember();
  time.stepWall(HOUR_MS);
  expect(clocks.settle(0)).toBe(false);
  hears({ b: 0, c: 0 });
  expect([clocks.settle(0), errorMs()]).toEqual([true, 0]);
});

it.each([HOUR_MS, -HOUR_MS])(
  'after a restart of two that differ by %i ms, the time waits for the third, and then goes on where it was',
  async (byMs) => {
    const { time, clocks, hears, rightMs, errorMs } = aMember();
    time.stepWall(byMs);
    hears({ b: 0 });
    expect(clocks.settle(rightMs())).toBe(false);
    await time.advance(2_000_000);
    expect([clocks.settle(rightMs()), errorMs()]).toEqual([true, 0]);
  },
);

it('among members of 0.5.0, the time starts at the own clock, and ignores its jumps', () => {
  const { time, clocks, hears, errorMs } = aMember();
  hears({ b: 'untold' });
  expect(clocks.settle(0)).toBe(true);
  time.stepWall(HOUR_MS);
  expect(errorMs()).toBe(0);
});
