import { History, HOUR_MS, SLOT_MS } from './history';

const START_MS = 1_700_000_000_000;

/** Returns a test sample. `reads` maps a latency in microseconds to the number of reads with that latency. */
function aSample(timeMs: number, reads: Record<number, number> = {}) {
  const [latencyBoundsUs, latencyCounts] = [Object.keys(reads).map(Number), Object.values(reads)];
  const work = [{ kind: 'read', count: 0, latencyBoundsUs, latencyCounts }];
  return { timeMs: String(timeMs), memoryBytes: '100', loopDelayMs: 3, work };
}

describe('the history', () => {
  it('adds up the nodes, even one with a wrong clock, and takes quantiles over all of them', () => {
    const history = new History();
    history.add('a', [aSample(START_MS + 3, { 1_000: 98 })], 20, START_MS);
    history.add('b', [aSample(START_MS - 60_000, { 50_000: 2 })], 60_020, START_MS);
    const { perSecond, p50Ms, p99Ms } = history.rates(HOUR_MS, START_MS + 3_000).read;
    expect([perSecond.values, p50Ms.values, p99Ms.values]).toEqual([[20], [1], [50]]);
  });

  it('tells a time without work from a time without samples', () => {
    const history = new History();
    history.add('a', [aSample(START_MS, { 1: 5 }), aSample(START_MS + 2 * SLOT_MS)], 0, START_MS);
    const nowMs = START_MS + 3 * SLOT_MS;
    expect(history.rates(HOUR_MS, nowMs).read.perSecond.values).toEqual([1, null, 0]);
    expect(history.ofNode('a', HOUR_MS, nowMs).loopDelayMs.values).toEqual([3, null, 3]);
  });

  it('keeps one hour, and returns it in at most 180 points', () => {
    const history = new History();
    const endMs = START_MS + 3 * HOUR_MS;
    for (let nowMs = START_MS; nowMs <= endMs; nowMs += SLOT_MS) history.add('a', [aSample(nowMs, { 1: 5 })], 0, nowMs);
    expect(history.size).toBe(721);
    expect(history.rates(HOUR_MS, endMs).read.perSecond).toMatchObject({ stepMs: 20_000, values: Array(180).fill(1) });
  });
});
