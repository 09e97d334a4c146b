import type { Cancel, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../maintenance/background-task';

/** Returns the task that checks the node's readiness as soon as it may have changed. */
export function readinessChecks(timers: Timers, check: () => void): BackgroundTask {
  let cancelCheck: Cancel | undefined;
  const leaderChanged = (): void => {
    // One check serves all elections of an event-loop turn, because it reads every shard.
    cancelCheck ??= timers.after(0, () => {
      cancelCheck = undefined;
      check();
    });
  };
  return { start: check, tick: check, leaderChanged, stop: () => cancelCheck?.() };
}
