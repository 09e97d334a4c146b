import { PAGE_RECORDS, type PageRequest } from '@synod/records';
import { type Call, UNLIMITED } from '@synod/runtime';
import { checkFields, checkFunction, checkInteger, checkText, invalid, wrong } from '../arguments';
import type { ClientParts } from './context';

export type Options = Readonly<Record<string, unknown>>;

export const PAGE_OPTIONS = ['limit', 'skip', 'reverse', 'after', 'before'];
export const PAGE_BYTES_MAX = 16 << 20;

/**
 * Starts a call of a collection. Refuses every option that the call does not have, because an ignored `where` or `upsert` would do harm.
 * @param names options of the call, besides `signal` and `timeoutMs`
 */
export function begin({ calls }: ClientParts, options: unknown, names: readonly string[] = []): Call {
  calls.checkOpen();
  if (options === undefined) return UNLIMITED;
  checkFields(options, 'options', [...names, 'signal', 'timeoutMs']);
  const { signal, timeoutMs, onProgress } = options as Options;
  if (onProgress !== undefined) checkFunction(onProgress, 'onProgress');
  return calls.begin({ signal, timeoutMs });
}

/** Starts a call whose time limit applies to each step. Returns a function that starts the next step. */
export function beginSteps(parts: ClientParts, options: unknown, names?: readonly string[]): () => Call {
  begin(parts, options, names);
  return () => begin(parts, options, names);
}

export function flagOf(options: object | undefined, name: string): boolean {
  const value = (options as Options | undefined)?.[name] ?? false;
  if (typeof value !== 'boolean') throw wrong(value, name, 'true or false');
  return value;
}

export function pageRequestOf(options: object = {}): PageRequest {
  const { limit = PAGE_RECORDS.default, skip = 0 } = options as Options;
  checkInteger(limit, 'limit', 1, PAGE_RECORDS.max);
  checkInteger(skip, 'skip', 0, PAGE_RECORDS.skipMax);
  const [after, before] = [cursorIn(options, 'after'), cursorIn(options, 'before')];
  if (after !== undefined && before !== undefined) throw invalid('a page takes after or before, not both');
  return {
    limit: limit as number,
    skip: skip as number,
    reverse: flagOf(options, 'reverse'),
    after,
    before,
    bytesMax: PAGE_BYTES_MAX,
  };
}

function cursorIn(options: object, name: string): string | undefined {
  const cursor = (options as Options)[name] ?? '';
  checkText(cursor, name);
  return cursor === '' ? undefined : cursor;
}
