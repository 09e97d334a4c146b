import { SynodError } from '@synod/runtime';
import type { CallOptions } from '@synod/sdk';
import type { CoordinationClient } from './workload';

/** Upper bounds of a caller's patience. They end calls in the queue, in flight, and between the tries of an outage. */
const PATIENCE_US = [1_000, 10_000, 100_000, 1_000_000];

/**
 * Runs a call. One call in four gets a short time limit, or a signal that aborts soon. The reason of the signal claims that nothing was
 * written, so the history shows whether the client passes it on only when that is true.
 */
export async function impatiently<T>(
  { random, timers }: CoordinationClient,
  call: (options: CallOptions) => Promise<T>,
): Promise<T> {
  const chance = random.below(8);
  if (chance > 1) return call({});
  const patienceUs = random.below(PATIENCE_US[random.below(PATIENCE_US.length)] ?? 1);
  if (chance === 0) return call({ timeoutMs: patienceUs / 1_000 });
  const caller = new AbortController();
  const abort = (): void => caller.abort(new SynodError('unavailable', 'the caller has given up'));
  const answer = call({ signal: caller.signal });
  // The shortest waits stand for an abort in the turn of the call.
  if (patienceUs < 300) abort();
  return answer.finally(timers.after(patienceUs, abort));
}
