// Parts of a query that the command line, the console and gRPC share. Their conditions are in conditions/condition-json.ts.
import { SynodError } from '@synod/runtime';
import { decodeSort, encodeSort, Ordering, RELEVANCE, type SortField } from './ordering';
import { SORT_FIELDS_MAX } from './plans/query';

export type SortOption = Record<string, 'asc' | 'desc' | { readonly 'synod.order': () => never }>;

/** Part of a sort: a field, or `relevance` with its unchecked weights. */
type SortPart = SortField | { readonly weights: Readonly<Record<string, number>> };

/** Text up to the next comma outside `relevance(…)`. */
const SORT_PART = /(?:^|,)(\s*relevance\([^()]*\)[^,]*|[^,]*)/g;

/** Words that tell a person how to set an option of `find` outside the SDK. */
export interface OptionWords {
  readonly scan: string;
  readonly index: (name: string) => string;
  /** Name of the option of an index, if it differs from the SDK's. */
  readonly ignoreCase?: string;
}

/** Words for the callers of gRPC. */
export const REQUEST_FIELDS: OptionWords = {
  scan: 'set scan',
  index: (name) => `set index to ${name}`,
  ignoreCase: 'ignore_case',
};

/**
 * Converts a text such as `status,createdAt:desc`, `title:ignore-case:nulls-last` or `relevance(title:3,body:1),at:desc` into the option `sort`.
 * @throws {SynodError} `invalid-argument`
 */
export function parseSort(text: string): SortOption {
  const fields = [...text.matchAll(SORT_PART)].map(([, part = '']): SortPart => {
    if (/^\s*relevance\s*\(/i.test(part)) return { weights: parseWeights(part.trim()) };
    const [, name = '', direction, options = ''] =
      /^(.*?)(?::(asc|desc))?((?::ignore-case|:nulls-first|:nulls-last){0,2})$/s.exec(part.trim()) ?? [];
    // No record has a field such as "-at" or "at desc", so another tool's notation would silently sort by the key.
    const isUnclear =
      name === '' ||
      /:(ignore-case|nulls-)/.test(name) ||
      /nulls.*nulls/.test(options) ||
      (direction === undefined && /^[-+{["']|[\s:=]/.test(name));
    if (isUnclear)
      throw invalid(
        `cannot sort by ${JSON.stringify(part)}: write the fields as in status,createdAt:desc,title:asc:ignore-case:nulls-last`,
      );
    const isDescending = direction === 'desc';
    const nullsHigh = options.includes(isDescending ? 'nulls-first' : 'nulls-last');
    return { field: name.trim(), isDescending, ignoreCase: options.includes('ignore-case'), nullsHigh };
  });
  return sortOptionOf(fields);
}

/**
 * Converts a list of fields into the option `sort`.
 * @throws {SynodError} `invalid-argument` if an object cannot hold the fields in this order
 */
export function sortOptionOf(fields: readonly SortPart[]): SortOption {
  if (fields.length > SORT_FIELDS_MAX) throw invalid(`sort has ${fields.length} fields: at most ${SORT_FIELDS_MAX}`);
  const entries = fields.map(sortEntryOf);
  const sort = Object.fromEntries(entries) as SortOption;
  const names = Object.keys(sort);
  if (names.length < fields.length) throw invalid('the sort names a field twice');
  if (names.some((name, at) => name !== entries[at]?.[0]))
    throw invalid('in a sort, fields whose names are integers must come first, the lowest first');
  return sort;
}

function sortEntryOf(part: SortPart): [name: string, order: unknown] {
  if ('weights' in part) return [RELEVANCE, new Ordering('relevance', [part.weights])];
  return [part.field, (decodeSort(encodeSort([part])) as SortOption)[part.field]];
}

/** Reads a text such as `relevance(title:3,body:0.5)`. */
function parseWeights(text: string): Record<string, number> {
  const unclear = (): SynodError =>
    invalid(`cannot sort by ${JSON.stringify(text)}: write relevance(), or relevance(title:3,body:1) with weights`);
  const [, list] = /^relevance\(([^()]*)\)$/.exec(text) ?? [];
  if (list === undefined) throw unclear();
  const entries = (list.trim() === '' ? [] : list.split(',')).map((entry) => {
    const colon = entry.lastIndexOf(':');
    const [field, weight] = [entry.slice(0, colon).trim(), entry.slice(colon + 1).trim()];
    if (colon < 0 || !/^[^{"']/.test(field) || !/^\d+(\.\d+)?$/.test(weight)) throw unclear();
    return [field, Number(weight)] as const;
  });
  const weights = Object.fromEntries(entries);
  if (Object.keys(weights).length < entries.length) throw invalid('relevance names a field twice');
  return weights;
}

/** Replaces the SDK's notation of options in an error, a warning or a plan's advice. */
export function rewordAdvice(text: string, words: OptionWords): string {
  return text
    .replace('pass { scan: true } to find', words.scan)
    .replace(/pass \{ index: '([^']+)' \} to find/, (_, name: string) => words.index(name))
    .replaceAll('], ignoreCase: [', `], ${words.ignoreCase ?? 'ignoreCase'}: [`)
    .replace(/pass \{ lead: '(\w+)' \} to has/, 'add "lead":"$1" to $$has')
    .replaceAll('await ready() for', 'wait for')
    .replace('await ready() first', 'wait until it is ready');
}

/** Waits for the result of a query, and rewords the advice in its error. */
export async function withAdviceIn<T>(words: OptionWords, result: Promise<T>): Promise<T> {
  try {
    return await result;
  } catch (error) {
    if (!(error instanceof SynodError) || error.kind !== 'failed-precondition') throw error;
    throw new SynodError(error.kind, rewordAdvice(error.message, words), error.details);
  }
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
