import type { Clock } from '@synod/runtime';
import { WriteLoad } from './write-load';

it('a move pauses while clients write much, hardly beside a trickle, and not at all on an idle node', () => {
  let nowUs = 0;
  const load = new WriteLoad({ monotonicUs: () => nowUs } as Clock);
  const pauses = [5_000, 10, 0].map((entryCount) => {
    load.applied(entryCount);
    nowUs += 1_000_000;
    return load.pauseUs(1_000);
  });
  expect(pauses).toEqual([8_000, 20, 0]);
});
