import { partitionPoint } from './partition-point';

it.each([0, 1, 2, 7, 8, 100])(
  'a search among %i items finds every point, and tests only a few of the items',
  (count) => {
    for (let point = 0; point <= count; point++) {
      const isBefore = jest.fn((index: number) => index < point);
      expect(partitionPoint(count, isBefore)).toBe(point);
      const tested = isBefore.mock.calls.flat();
      expect(tested.filter((index) => index < 0 || index >= count)).toEqual([]);
      expect(tested.length).toBeLessThanOrEqual(Math.ceil(Math.log2(count + 1)));
    }
  },
);
