import { FORMATS } from '@synod/runtime';
import { parseRecord } from './layout';

export const RATE_MAX = 100_000;
export const RATE_PERIOD_MS_MAX = 86_400_000;

export interface Limits {
  readonly concurrency?: number | undefined;
  readonly rate?: { readonly max: number; readonly perMs: number } | undefined;
}

/** Settings of a queue as their row has them. */
export interface Settings extends Limits {
  readonly paused: boolean;
  readonly perKey?: Limits | undefined;
  readonly deadLetterTtlMs?: number | undefined;
}

export function encodeSettings({ paused, concurrency, rate, perKey, deadLetterTtlMs }: Settings): string {
  return JSON.stringify({ format: FORMATS.queueRows, paused, concurrency, rate, perKey, deadLetterTtlMs });
}

/** A row that this release cannot read may hold limits, so it pauses the queue. */
export function decodeSettings(value: string | undefined): Settings {
  if (value === undefined) return { paused: false };
  const { format, ...settings } = (parseRecord(value) ?? {}) as Settings & { readonly format?: number };
  const { paused, perKey = {}, deadLetterTtlMs = 1 } = settings;
  const isSound =
    format === FORMATS.queueRows &&
    typeof paused === 'boolean' &&
    areSound(settings) &&
    areSound(perKey) &&
    isCount(deadLetterTtlMs);
  return isSound ? settings : { paused: true };
}

/** Reports whether the settings may keep a due message from starting. */
export function restricts({ paused, concurrency, rate, perKey }: Settings): boolean {
  return paused || (concurrency ?? rate ?? perKey) !== undefined;
}

function areSound(limits: Limits | null): boolean {
  if (limits === null) return false;
  const { concurrency = 1, rate = { max: 1, perMs: 1 } } = limits;
  return isCount(concurrency) && isCount(rate?.max) && isCount(rate.perMs) && rate.perMs <= RATE_PERIOD_MS_MAX;
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value > 0;
}
