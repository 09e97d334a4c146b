import { BatchSpacing, pipelineDepth, RoundTrip } from './round-trip';

it('the estimate ignores handshakes and queues, and follows a longer route within a minute', () => {
  const roundTrip = new RoundTrip();
  let nowUs = 0;
  const after = (...samples: number[]) => {
    for (const us of samples) roundTrip.record((nowUs += 1_000_000), nowUs + us);
    return roundTrip.us;
  };
  expect(after(90_000)).toBe(0);
  expect(after(5_000, 300, 8_000)).toBe(300);
  expect(after(...Array<number>(40).fill(35_000))).toBe(300);
  expect(after(...Array<number>(20).fill(35_000))).toBe(35_000);
});

it('an overload of ten minutes does not look like a longer route', () => {
  const roundTrip = new RoundTrip();
  roundTrip.record(0, 300);
  for (let second = 1; second <= 600; second++)
    roundTrip.record(second * 1e6, second * 1e6 + 20_000 * (1 + (second % 9)));
  expect(roundTrip.us).toBe(300);
});

it('batches overlap only beyond the distance of zones in one region', () => {
  expect([0, 2_000, 6_000, 35_000, 300_000].map(pipelineDepth)).toEqual([1, 1, 4, 23, 32]);
});

it.each([
  ['near its receiver, a batch waits for the previous one', 200, 1_000, 50_000],
  ['far from it, batches are spread over the time of one', 30_000, 100_000, 5_000],
  ['a slow receiver gets fewer batches', 30_000, 400_000, 20_000],
])('%s', (_, roundTripUs, batchUs, waitUs) => {
  const spacing = new BatchSpacing({ monotonicUs: () => batchUs }, () => roundTripUs, 50_000);
  spacing.ended(0);
  spacing.started();
  expect(spacing.waitUs).toBe(waitUs);
});
