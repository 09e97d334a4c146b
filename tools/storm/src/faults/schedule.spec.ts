import { drawSchedule, LANES } from './schedule';

const ROUND_MS = 90_000;

describe('a schedule of faults', () => {
  it('depends on the seed and the round, and on nothing else', () => {
    expect(drawSchedule(7, 1, ROUND_MS)).toEqual(drawSchedule(7, 1, ROUND_MS));
    expect(drawSchedule(7, 2, ROUND_MS)).not.toEqual(drawSchedule(7, 1, ROUND_MS));
    expect(drawSchedule(8, 1, ROUND_MS)).not.toEqual(drawSchedule(7, 1, ROUND_MS));
  });

  it('fits into its round, and has every kind of fault', () => {
    for (let round = 1; round <= 20; round++) {
      const lanes = drawSchedule(7, round, ROUND_MS);
      for (const lane of lanes) {
        expect(lane.reduce((sum, { calmMs, lastsMs }) => sum + calmMs + lastsMs, 0)).toBeLessThanOrEqual(ROUND_MS);
      }
      expect(new Set(lanes.flat().map(({ fault }) => fault.kind))).toEqual(new Set(LANES.flat()));
    }
  });
});
