import {
  ALL_KEYS,
  cursorAfter,
  keyOfCursor,
  type KeyPrefix,
  type ListOrder,
  rangeAfter,
  type Row,
  type ScanRange,
} from '@synod/messages';
import type { RangeOptions } from '@synod/routing';
import type { Entries, Entry, Key, KeyRange, ListOptions } from '../api/key-values';
import type { Bytes } from '../api/options';
import { checkInteger, checkObject, wrong } from '../arguments';
import type { Calls } from '../calls';
import { endable, type Ending, refuseJson } from '../iteration';
import { checkOptions } from '../signatures/guard';
import { NOT_FOR_RANGES } from '../signatures/refused-options';
import type { OptionRules } from '../signatures/signatures';
import { captureRange, checkLimits, LIST_OPTIONS } from './key-range';
import { asBytes, entryOf, expiresAtOf } from './values';

export type EntriesArguments<Options> = readonly [range?: KeyRange | Bytes, options?: Options | undefined];

/** Rows of a range, as the store or a transaction has them. */
export interface RowSource {
  /** Name of the call in messages. */
  readonly name: string;
  readonly rules: OptionRules;
  readonly calls: Calls;
  /** Maximum number of rows to fetch at a time. */
  readonly pageRows: number;
  readonly prefix: KeyPrefix;
  /** Yields the rows of a stored range, with their stored keys. */
  pages(
    range: ScanRange,
    paging: Required<Pick<RangeOptions, 'limit' | 'reverse' | 'keysOnly' | 'hidden'>>,
    ending: Ending,
    options: unknown,
  ): AsyncIterable<{
    readonly rows: readonly Row[];
    readonly more: boolean;
  }>;
  /** Throws if the iteration must not yield another row. */
  check?(options: unknown): void;
}

/** Implements `entries` of the store, of a snapshot and of a transaction. Reports wrong arguments when the iteration is awaited. */
export function entriesOf(source: RowSource, args: EntriesArguments<object>): Entries<Entry> {
  // A missing range selects all keys, but an undefined one is refused.
  const [range, given]: readonly unknown[] = args.length === 0 ? [''] : args;
  const isShared = typeof range === 'object' && !ArrayBuffer.isView(range) && (given ?? range) === range;
  const captured = captureRange(range, isShared ? LIST_OPTIONS : []);
  const options = isShared ? range : given;
  const hasPrefix =
    typeof range === 'string' || ArrayBuffer.isView(range) || (range as KeyRange | undefined)?.prefix !== undefined;
  /** Position behind the last entry; undefined before the first entry, and null at the end of the range. */
  let position: { readonly order: ListOrder; readonly key: Buffer } | undefined | null;

  async function* iterate(ending: Ending): AsyncGenerator<Key, void> {
    const whole = captured();
    source.prefix.checkRange(whole, 'the range');
    const { calls, name, rules } = source;
    const checked = options === undefined ? {} : options;
    checkObject(checked, 'options');
    checkOptions(calls, name, isShared ? withRange(rules) : rules, checked);
    checkLimits(range, checked);
    const { limit, reverse, keysOnly, metadata, after } = listOptionsOf(checked);
    const order = { ...whole, reverse, scope: hasPrefix ? undefined : ALL_KEYS };
    const rest = after === undefined ? order : rangeAfter(order, keyOfCursor(order, after, 'after'), order);
    let left = limit;
    for await (const { rows, more } of source.pages(
      source.prefix.range(rest),
      { limit: Math.min(limit, source.pageRows), reverse, keysOnly, hidden: source.prefix.hidden },
      ending,
      options,
    )) {
      for (const [index, row] of rows.entries()) {
        // A transaction that looks at a version may lose its place in a shared commit, so only `metadata` does.
        const { key: stored, value, deadline } = row;
        const key = source.prefix.remove(stored);
        source.check?.(options);
        position = more || index + 1 < rows.length ? { order, key } : null;
        const entry = keysOnly ? { key: key.toString(), keyBytes: asBytes(key, key) } : entryOf(key, value);
        // The version is an option, because `JSON.stringify` refuses an entry with a bigint.
        yield metadata ? Object.assign(entry, { version: row.version, expiresAt: expiresAtOf(deadline) }) : entry;
        if (--left === 0) return;
      }
    }
    position = null;
  }

  return withCursor(endable(iterate) as AsyncGenerator<Entry>, () => {
    if (position === undefined) return (options as ListOptions | undefined)?.after || undefined;
    return position === null ? undefined : cursorAfter(position.order, position.key);
  });
}

/** Adds the members of `Entries` to an iteration. */
function withCursor<T>(iteration: AsyncGenerator<T>, cursor: () => string | undefined): Entries<T> {
  const toArray = async (): Promise<T[]> => {
    const all: T[] = [];
    for await (const entry of iteration) all.push(entry);
    return all;
  };
  return Object.defineProperties(iteration, {
    cursor: { get: cursor },
    toArray: { value: toArray, writable: true },
    toJSON: { value: refuseJson },
  }) as Entries<T> & AsyncGenerator<T>;
}

/** Returns the rules for an object that is both the range and the options. */
function withRange(rules: OptionRules): OptionRules {
  return { ...rules, names: [...rules.names, 'prefix', 'start', 'end'], refused: NOT_FOR_RANGES };
}

function listOptionsOf(options: Readonly<Record<string, unknown>>) {
  const { limit = Infinity, reverse = false, keysOnly = false, metadata = false, after } = options;
  if (limit !== Infinity) checkInteger(limit, 'limit', 1);
  if (typeof reverse !== 'boolean') throw wrong(reverse, 'reverse', 'true or false');
  if (typeof keysOnly !== 'boolean') throw wrong(keysOnly, 'keysOnly', 'true or false');
  if (typeof metadata !== 'boolean') throw wrong(metadata, 'metadata', 'true or false');
  if (after != null && typeof after !== 'string') throw wrong(after, 'after', 'the cursor of the previous page');
  return { limit: limit as number, reverse, keysOnly, metadata, after: after || undefined };
}
