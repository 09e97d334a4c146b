import { Scheduler, silentLog, systemClock, systemTimers } from '@synod/runtime';
import type { CallContext } from './call-context';
import { CallTask } from './call-task';

it('a call with little time left is not refused as overloaded after a short wait', async () => {
  let nowUs = 0;
  const clock = { ...systemClock, monotonicUs: () => nowUs };
  const context = { peer: 'client', aborted: false, remainingMs: 2_000 };
  const task = new CallTask(new Scheduler({ clock, timers: systemTimers, log: silentLog }), context as CallContext);
  context.remainingMs = 30;
  const slice = task.slice('long');
  nowUs += 20_000;
  await expect(slice).resolves.toBeUndefined();
});
