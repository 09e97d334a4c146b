import { reporter } from './range-progress';

it('an estimate that is too high is renewed from the last key on', async () => {
  const lastKey = Buffer.from('k');
  const estimate = jest.fn((start?: Buffer) => Promise.resolve(start === undefined ? 18_000 : 6_000));
  const shares: number[] = [];
  const report = await reporter(estimate, (share) => shares.push(share));
  for (const count of [4_500, 6_000, 9_000]) await report(count, lastKey);
  expect(shares).toEqual([0.25, 0.5, 0.75]);
  expect(estimate.mock.calls).toEqual([[], [lastKey]]);
});
