import type { WorkOptions } from '../api/queues';
import { checkFunction, checkInteger, checkObject } from '../arguments';
import { QUEUE_RANGES } from './option-ranges';

const DEFAULTS = { concurrency: 1, attemptsMax: 5, backoffMs: 1_000, leaseMs: 30_000, timeoutMs: 600_000 };
export const CONCURRENCY_MAX = 10_000;

export type WorkSettings = Readonly<typeof DEFAULTS> & Pick<WorkOptions, 'signal' | 'onError'>;

/** Checks the options of a worker, and adds the defaults. */
export function settingsOf(options: unknown): WorkSettings {
  checkObject(options, 'options');
  const given: WorkOptions = options;
  const integer = (name: keyof typeof DEFAULTS, min: number, max: number): number => {
    const value = given[name] ?? DEFAULTS[name];
    if (value !== max) checkInteger(value, name, min, Math.min(max, Number.MAX_SAFE_INTEGER));
    return value;
  };
  const { signal, onError } = given;
  if (onError !== undefined) checkFunction(onError, 'onError');
  return {
    concurrency: integer('concurrency', 1, CONCURRENCY_MAX),
    attemptsMax: integer('attemptsMax', 1, Infinity),
    backoffMs: integer('backoffMs', ...QUEUE_RANGES.backoffMs),
    leaseMs: integer('leaseMs', ...QUEUE_RANGES.leaseMs),
    timeoutMs: integer('timeoutMs', 1, Infinity),
    signal: signal ?? undefined,
    onError,
  };
}
