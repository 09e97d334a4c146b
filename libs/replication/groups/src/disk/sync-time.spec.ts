import { SteppedTime } from '@synod/runtime/testing';
import { SyncTime } from './sync-time';

/** Returns the figures at a time, for appends that are given by their start and end. */
async function figuresAt(atUs: number, ...appends: [number, number][]): Promise<Pick<SyncTime, 'us' | 'stalledUs'>> {
  const time = new SteppedTime();
  const syncTime = new SyncTime(time);
  for (const [startUs, endUs] of appends)
    time.after(startUs, () => syncTime.observe(new Promise((resolve) => time.after(endUs - startUs, resolve))));
  for (; time.nowUs < atUs; time.nowUs++) await time.turn();
  return { us: syncTime.us, stalledUs: syncTime.stalledUs };
}

it('the wait for an earlier sync counts for the time of an append, but is no stall', async () => {
  expect(await figuresAt(11, [0, 4], [1, 8], [5, 12])).toEqual({ us: 6, stalledUs: 3 });
});

it('a log stalls if its last append hangs, although that append began during another', async () => {
  expect((await figuresAt(20, [0, 4], [1, Infinity])).stalledUs).toBe(16);
});

it('further appends do not end a stall', async () => {
  expect((await figuresAt(20, [0, 4], [1, Infinity], [10, Infinity])).stalledUs).toBe(16);
});

it('idle time is no stall', async () => {
  expect(await figuresAt(20, [0, 1])).toEqual({ us: 0, stalledUs: 0 });
  expect(await figuresAt(20, [0, 1], [18, 30])).toEqual({ us: 2, stalledUs: 2 });
});
