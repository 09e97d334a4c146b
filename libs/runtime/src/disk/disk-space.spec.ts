import { spaceOf } from './disk-space';

const COUNTS = { blocks: 1_000, bavail: 10, bsize: 1_048_576 };

it('space is counted in fragments', () => {
  expect(spaceOf({ ...COUNTS, frsize: 4_096 })).toEqual({ totalBytes: 4_096_000, freeBytes: 40_960 });
});

it.each([{}, { frsize: 0 }])('the block size stands in for a missing fragment size: %j', (fragment) => {
  expect(spaceOf({ ...COUNTS, ...fragment })).toEqual({ totalBytes: 1_048_576_000, freeBytes: 10_485_760 });
});
