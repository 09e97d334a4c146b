import {
  decodeSettings,
  encodeSettings,
  type Limits,
  type QueueKeys,
  RATE_MAX,
  RATE_PERIOD_MS_MAX,
  type Settings,
} from '@synod/queues';
import { orWithin, pause, SynodError } from '@synod/runtime';
import type { CallOptions } from '../api/options';
import type { LimitChanges, QueueChanges } from '../api/queues';
import { checkFields, checkInteger } from '../arguments';
import type { Shared } from './shared';
import { DELAY_MS_MAX } from './start-time';

/** Pause between two questions whether workers still hold offers from before a change, and the default limit of that wait. */
const ASK_AGAIN_US = 50_000;
const ENFORCE_TIMEOUT_US = 30_000_000;

/** Checks the argument of `configure`. Returns a function that applies it. */
export function changeOf(given: QueueChanges): (settings: Settings) => Settings {
  checkFields(given, 'the configuration', ['concurrency', 'rate', 'perKey', 'deadLetterTtlMs', 'signal', 'timeoutMs']);
  const { perKey = {}, deadLetterTtlMs } = given;
  if (perKey !== null) checkFields(perKey, 'perKey', ['concurrency', 'rate']);
  if (deadLetterTtlMs != null) checkInteger(deadLetterTtlMs, 'deadLetterTtlMs', 1, DELAY_MS_MAX);
  const changeTotal = limitChangeOf(given, '');
  const changePerKey = limitChangeOf(perKey ?? { concurrency: null, rate: null }, 'perKey.');
  return (settings) => {
    const ofKeys = changePerKey(settings.perKey ?? {});
    return {
      paused: settings.paused,
      ...changeTotal(settings),
      perKey: (ofKeys.concurrency ?? ofKeys.rate) === undefined ? undefined : ofKeys,
      deadLetterTtlMs: merged(settings.deadLetterTtlMs, deadLetterTtlMs),
    };
  };
}

/** Changes the settings of a queue, and waits until no worker holds an offer that would escape them. */
export async function changeSettings(
  { store, dispatch, calls, ports }: Shared,
  keys: QueueKeys,
  change: (settings: Settings) => Settings,
  limits: () => CallOptions,
): Promise<Settings> {
  const value = await store.transaction(async (tx) => {
    const none = encodeSettings({ paused: false });
    const before = (await tx.get(keys.settings, { lock: true })) ?? none;
    const after = encodeSettings(change(decodeSettings(before)));
    if (after === before) return after;
    if (after === none) tx.delete(keys.settings);
    else tx.put(keys.settings, after);
    return after;
  }, limits());
  try {
    const call = orWithin(calls.begin(limits()), ports.clock, ENFORCE_TIMEOUT_US);
    while (!(await dispatch.count(keys, call)).enforced) await pause(ports, call, ASK_AGAIN_US);
  } catch (cause) {
    throw new SynodError(
      'outcome-unknown',
      'the settings are stored, but may not be in force yet; the call is safe to repeat',
      { cause },
    );
  }
  return decodeSettings(value);
}

function limitChangeOf({ concurrency, rate }: LimitChanges, path: string): (limits: Limits) => Limits {
  if (concurrency != null) checkInteger(concurrency, `${path}concurrency`, 1);
  if (rate != null) {
    checkFields(rate, `${path}rate`, ['max', 'perMs']);
    checkInteger(rate.max, `${path}rate.max`, 1, RATE_MAX);
    checkInteger(rate.perMs, `${path}rate.perMs`, 1, RATE_PERIOD_MS_MAX);
  }
  const copy = rate && { max: rate.max, perMs: rate.perMs };
  return (limits) => ({ concurrency: merged(limits.concurrency, concurrency), rate: merged(limits.rate, copy) });
}

/** Undefined keeps a setting, and null removes it. */
function merged<T>(present: T | undefined, given: T | null | undefined): T | undefined {
  return given === null ? undefined : (given ?? present);
}
