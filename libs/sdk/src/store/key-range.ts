import { isUint8Array } from 'node:util/types';
import type { ScanRange } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { coversAllKeys } from '@synod/store-client';
import type { KeyRange } from '../api/key-values';
import type { CallOptions } from '../api/options';
import { bytesOf, checkDefined, checkFields, checkObject, invalid, isOrdinary, wrong } from '../arguments';
import { checkRefused, NOT_FOR_RANGES } from '../signatures/refused-options';

const BOUNDS = ['prefix', 'start', 'end'] as const;
/** Fields of a range. The last two let an application pass one object as both range and options. */
const FIELDS = [...BOUNDS, 'signal', 'timeoutMs'];

export const LIST_OPTIONS = ['limit', 'reverse', 'after', 'keysOnly', 'metadata'];

/**
 * Copies the range of an iteration at the time of the call. Returns a function that gives the range, or throws `invalid-argument`: an
 * iteration reports its errors when it is awaited. A mistake must never widen the range, because the loop may delete what it gets.
 * @param options further fields, if the object holds the options too
 */
export function captureRange(given: unknown, options: readonly string[] = []): () => ScanRange {
  try {
    const range = scanRangeOf(typeof given === 'string' || isUint8Array(given) ? { prefix: given } : given, options);
    return () => range;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

/**
 * Returns the range of a `deleteRange`.
 * @throws {SynodError} `invalid-argument` if the range may be wider than the caller means
 */
export function rangeToDelete(given: unknown, { all = false }: { readonly all?: unknown }): ScanRange {
  if (typeof all !== 'boolean') throw wrong(all, 'all', 'true or false');
  const range = captureRange(given)();
  if (all) return range;
  if (coversAllKeys(range)) throw invalid('the range covers all keys of the store; pass { all: true } to delete them');
  for (const bound of ['start', 'end'] as const) {
    if ((given as KeyRange)[bound]?.length === 0)
      throw invalid(`${bound} is empty; leave it out to delete without that bound`);
  }
  return range;
}

/** Refuses a signal or a time limit that only the range has. A call takes them from its options. */
export function checkLimits(range: unknown, options: CallOptions): void {
  if (!isOrdinary(range)) return;
  for (const name of ['signal', 'timeoutMs'] as const) {
    if (range[name] !== undefined && range[name] !== options[name])
      throw invalid(`the range has ${name}: pass it in the options, the next argument`);
  }
}

function scanRangeOf(given: unknown, options: readonly string[]): ScanRange {
  if (given === undefined) throw wrong(given, 'the range', "a prefix or a range, or '' for all keys");
  checkObject(given, 'the range');
  checkRefused(given, NOT_FOR_RANGES);
  checkFields(given, 'the range', [...FIELDS, ...options]);
  const range = given as KeyRange;
  const bounds: { prefix?: Buffer; start?: Buffer; end?: Buffer } = {};
  checkDefined(range, BOUNDS);
  for (const name of BOUNDS) {
    if (range[name] !== undefined) bounds[name] = bytesOf(range[name], name);
  }
  return rangeOf(bounds);
}
