import type { Clock, Timers } from '../time/clock';
import type { Random } from '../random/random';

/** Clock and timers of one node, for one contract test. */
export interface TimeBench {
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Function that runs one test with a clock and timers. */
export type RunOnTime = (scenario: (bench: TimeBench) => Promise<void>) => Promise<void>;

/** Defines the contract tests of the `Clock` and `Timers` interfaces. The spec of each implementation calls this function. */
export function describeTime(name: string, run: RunOnTime): void {
  const on = (fact: string, scenario: (bench: TimeBench) => Promise<void>): void => it(fact, () => run(scenario));
  describe(`${name} as a Clock with Timers`, () => {
    on('the clock counts whole microseconds and never goes back', async ({ clock, timers }) => {
      let before = clock.monotonicUs();
      for (let i = 0; i < 50; i += 1) {
        await elapsed(timers, i % 3 === 0 ? 500 : 0);
        const now = clock.monotonicUs();
        expect(Number.isSafeInteger(now)).toBe(true);
        expect(now).toBeGreaterThanOrEqual(before);
        before = now;
      }
      expect(Number.isSafeInteger(clock.wallMs())).toBe(true);
    });

    on('scheduled work runs after the scheduling call and after the promises already settled', async ({ timers }) => {
      for (const delayUs of [0, ...Array.from({ length: 100 }, () => 1)]) {
        const order: string[] = [];
        const ran = new Promise<void>((resolve) => {
          timers.after(delayUs, () => {
            order.push('timer');
            resolve();
          });
        });
        order.push('caller');
        void Promise.resolve().then(() => order.push('promise'));
        await ran;
        expect(order).toEqual(['caller', 'promise', 'timer']);
      }
    });

    on('work with delay 0 runs in the order of the calls', async ({ timers }) => {
      const order: number[] = [];
      for (let i = 0; i < 10; i += 1) timers.after(0, () => order.push(i));
      await elapsed(timers, 0);
      expect(order).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    });

    on('work can schedule more work for the next turn', async ({ timers }) => {
      const order: string[] = [];
      await new Promise<void>((resolve) => {
        timers.after(0, () => {
          timers.after(0, () => {
            order.push('inner');
            resolve();
          });
          order.push('outer');
        });
        timers.after(0, () => order.push('sibling'));
      });
      expect(order).toEqual(['outer', 'sibling', 'inner']);
    });

    on('work never runs before its delay is over by the same clock', async ({ clock, timers }) => {
      await Promise.all(
        [1, 300, 1_000, 1_001, 2_500, 4_999, 20_000].map(async (delayUs) => {
          const startUs = clock.monotonicUs();
          await elapsed(timers, delayUs);
          expect(clock.monotonicUs() - startUs).toBeGreaterThanOrEqual(delayUs);
        }),
      );
    });

    on('the shorter of two very different delays ends first', async ({ timers }) => {
      const order: string[] = [];
      const long = elapsed(timers, 60_000).then(() => order.push('long'));
      await elapsed(timers, 1_000).then(() => order.push('short'));
      await long;
      expect(order).toEqual(['short', 'long']);
    });

    on('cancelled work never runs, and cancelling too late does nothing', async ({ timers }) => {
      const ran: string[] = [];
      const cancels = [timers.after(0, () => ran.push('soon')), timers.after(2_000, () => ran.push('later'))];
      for (const cancel of cancels) cancel();
      const kept = timers.after(0, () => ran.push('kept'));
      await elapsed(timers, 5_000);
      expect(ran).toEqual(['kept']);
      kept();
      for (const cancel of cancels) cancel();
      await elapsed(timers, 0);
      expect(ran).toEqual(['kept']);
    });
  });
}

function elapsed(timers: Timers, delayUs: number): Promise<void> {
  return new Promise((resolve) => {
    timers.after(delayUs, resolve);
  });
}

/**
 * Defines the contract tests of the `Random` interface. The spec of each implementation calls this function.
 * @param make returns a new generator
 */
export function describeRandom(name: string, make: () => Random): void {
  describe(`${name} as a Random`, () => {
    it('below() returns every whole number below the bound and no other', () => {
      const random = make();
      for (const bound of [1, 2, 3, 10]) {
        const drawn = new Set(Array.from({ length: 1_000 }, () => random.below(bound)));
        expect([...drawn].sort((a, b) => a - b)).toEqual(Array.from({ length: bound }, (_, i) => i));
      }
    });

    it('below() accepts a bound of 2^32', () => {
      const random = make();
      const drawn = Array.from({ length: 200 }, () => random.below(2 ** 32));
      expect(drawn.every((n) => Number.isInteger(n) && n >= 0 && n < 2 ** 32)).toBe(true);
      expect(Math.max(...drawn)).toBeGreaterThan(2 ** 31);
    });

    it('bytes() returns the requested length and different bytes each time', () => {
      const random = make();
      expect(random.bytes(0)).toHaveLength(0);
      expect(random.bytes(16)).toHaveLength(16);
      expect(random.bytes(16)).not.toEqual(random.bytes(16));
    });
  });
}
