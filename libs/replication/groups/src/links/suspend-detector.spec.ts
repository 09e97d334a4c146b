import { SuspendDetector } from './suspend-detector';

describe('SuspendDetector', () => {
  it('a suspension is reported once if the wall clock advanced and the monotonic clock did not', () => {
    const clock = { us: 5_000_000, ms: 1_000_000 };
    const watch = new SuspendDetector({ monotonicUs: () => clock.us, wallMs: () => clock.ms });
    const after = (us: number, ms: number): boolean => {
      clock.us += us;
      clock.ms += ms;
      return watch.hasSuspended();
    };
    expect(after(0, 0)).toBe(false);
    expect(after(3_000_000, 3_000)).toBe(false);
    expect(after(1_000, 101)).toBe(false);
    expect(after(1_000, 102)).toBe(true);
    expect(after(1_000, 1)).toBe(false);
    // The machine was not suspended if the wall clock advanced less than the monotonic clock, for example because the wall clock was set
    // back.
    expect(after(1_000, -3_600_000)).toBe(false);
    expect(after(9_000_000, 0)).toBe(false);
  });
});
