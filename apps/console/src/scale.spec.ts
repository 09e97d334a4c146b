import * as fc from 'fast-check';
import { bytesScale, linearScale, logarithmicScale } from './scale';

it.each([linearScale, bytesScale, logarithmicScale])(
  '%p holds all values, and has its ticks at equal distances',
  async (scaleOf) => {
    await fc.assert(
      fc.property(fc.array(fc.double({ min: 0, max: 1e10, noNaN: true })), (values) => {
        const { ticks, share } = scaleOf(values);
        for (const value of values) expect(Math.abs(share(value) - 0.5)).toBeLessThan(0.500001);
        ticks.forEach((tick, index) => expect(share(tick)).toBeCloseTo(index / (ticks.length - 1)));
      }),
    );
  },
);

it('ticks are round numbers', () => {
  expect(linearScale([588]).ticks).toEqual([0, 300, 600]);
  expect(logarithmicScale([3.4, 524]).ticks).toEqual([1, 10, 100, 1_000]);
});
