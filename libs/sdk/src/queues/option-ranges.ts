import { DAY_MS, DELAY_MS_MAX, TIME_MS_END } from './start-time';

/** Lowest and highest values of the options of messages and workers. The service `Store` checks its fields by them too. */
export const QUEUE_RANGES = {
  attemptsMax: [1, Number.MAX_SAFE_INTEGER],
  backoffMs: [0, DAY_MS],
  delayMs: [0, DELAY_MS_MAX],
  idTtlMs: [1, DELAY_MS_MAX],
  leaseMs: [1_000, DAY_MS],
  resultTtlMs: [1_000, DELAY_MS_MAX],
  runAtMs: [0, TIME_MS_END - 1],
} as const;
