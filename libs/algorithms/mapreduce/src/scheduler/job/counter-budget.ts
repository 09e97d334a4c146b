import type { Payloads } from '../model';
import type { Job } from './job';

/**
 * Maximum total size of the counters of all running jobs in the journal, in bytes. Counters can grow large, because each finished task
 * stores its own copy of the names and values.
 */
const COUNTER_BYTES_MAX = 128 * 2 ** 20;

/** Enforces `COUNTER_BYTES_MAX` for all running jobs together. If the total is too high, the job whose counters use the most bytes fails. */
export function limitCounterBytes<P extends Payloads>(jobs: Iterable<Job<P>>): void {
  const running = [...jobs].filter((job) => job.running);
  if (running.reduce((sum, { state }) => sum + state.counterBytes, 0) <= COUNTER_BYTES_MAX) return;
  const largest = running.reduce((a, b) => (b.state.counterBytes > a.state.counterBytes ? b : a));
  const reason = `counters fill ${COUNTER_BYTES_MAX / 2 ** 20} MiB of the journal; use fewer counters, shorter names or a larger split size`;
  largest.decide({ kind: 'failed', cause: 'user', reason });
}
