import { SteppedTime } from '../testing/stepped-time';
import { LaneWindow } from './lane-window';
import type { Task } from './task';

const MIB = 1 << 20;

/** Runs 1 MiB of requests at a time, for each given rate in MiB a second. Returns the window after each, in MiB. */
function windowsAfter(rates: readonly number[], kind: Pick<Task, 'lane' | 'timeoutUs'>): number[] {
  const time = new SteppedTime();
  const window = new LaneWindow(4 * MIB, time);
  const running: Task[] = [];
  return rates.map((rate) => {
    for (let count = 0; count < 64; count++) {
      const task = { ...kind, bytes: MIB / 8, flow: 0, patienceUs: 1e6, isAbandoned: () => false };
      window.start(task);
      time.nowUs += 1e6 / 8 / rate;
      if (running.push(task) === 8) window.finish(running.shift()!, 0);
    }
    return Math.round(window.bytes / MIB);
  });
}

it('the window for writes follows the rate of a node before any request waits or is late', () => {
  expect(windowsAfter([2, 100, 4], { lane: 'write', timeoutUs: 2e6 })).toEqual([1, 4, 2]);
});

it.each([{ lane: 'write', timeoutUs: 30e6 }, { lane: 'write' }, { lane: 'long', timeoutUs: 2e6 }] as const)(
  'a slow node keeps its whole window for %j',
  (kind) => expect(windowsAfter([2], kind)).toEqual([4]),
);
