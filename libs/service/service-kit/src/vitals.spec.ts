import { ManualTime } from '@synod/metadata/testing';
import { Vitals } from './vitals';

const START_MS = 1_700_000_001_000;
let time: ManualTime;
let vitals: Vitals;

beforeEach(() => {
  time = new ManualTime(START_MS);
  vitals = new Vitals(__dirname, { clock: time, timers: time });
});
afterEach(() => vitals.stop());

describe('the vitals of a node', () => {
  it('count each operation in the period that ends at the next multiple of five seconds', async () => {
    vitals.record('read', 1_000, 7);
    vitals.record('read', 1e12);
    await time.advance(10_000_000);
    const work = [{ kind: 'read', count: 8, latencyBoundsUs: [1_024, 2 ** 27], latencyCounts: [7, 1] }];
    expect((await vitals.report(0)).samples).toMatchObject([
      { timeMs: START_MS + 4_000, work },
      { timeMs: START_MS + 9_000, work: [] },
    ]);
    expect((await vitals.report(START_MS + 4_000)).samples).toHaveLength(1);
  });

  it('keep one hour', async () => {
    await time.advance(4_000_000_000);
    expect((await vitals.report(0)).samples).toHaveLength(720);
  });
});
