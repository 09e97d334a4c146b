import { hostNames } from '../host-names';

/** Number of intervals into which the limit is divided. A dial needs fewer turns of the event loop than this. */
const STEPS = 20;

/**
 * Calls `giveUp` when a dial has taken too long. Counts intervals, not elapsed time: timers run before sockets are read, so after a pause of
 * this process a single timer would drop a connection whose answer has arrived. The wait for the first address of `host` does not count.
 * @returns function that cancels the limit
 */
export function limitDial(host: string, limitMs: number, giveUp: () => void): () => void {
  let steps = 0;
  const timer = setInterval(() => {
    if (hostNames.isAwaited(host) || ++steps < STEPS) return;
    clearInterval(timer);
    giveUp();
  }, limitMs / STEPS).unref();
  return () => clearInterval(timer);
}
