import { ManualTime } from '@synod/metadata/testing';
import type { JobStore } from '../store/job-store';
import { STEPS_MAX, StoreTurns } from './store-turns';

it('surveys that hang hold up the next job only for a while', async () => {
  const time = new ManualTime();
  const { signal } = new AbortController();
  const split = jest.fn(() => new Promise(() => undefined));
  const turns = new StoreTurns({ clock: time, timers: time, closed: signal, store: { split } as unknown as JobStore });
  for (let job = 0; job <= STEPS_MAX; job++) void (turns.stepsOf('ann', signal).split as () => unknown)();
  await time.advance(1_000_000);
  expect(split).toHaveBeenCalledTimes(STEPS_MAX);
  await time.advance(1_500_000);
  expect(split).toHaveBeenCalledTimes(STEPS_MAX + 1);
});
