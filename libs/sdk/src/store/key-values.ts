import { type Expiry, type KeyPrefix, type Mutation } from '@synod/messages';
import type { Mutated, VersionedValue } from '@synod/routing';
import { type Call, conceal } from '@synod/runtime';
import { deleteRange, type StoreClient } from '@synod/store-client';
import type {
  CounterEntry,
  DeleteRangeOptions,
  Entries,
  Entry,
  GetOptions,
  KeyRange,
  KeyValues,
  ListOptions,
  WriteOptions,
} from '../api/key-values';
import type { Bytes, CallOptions } from '../api/options';
import type { KeyWatch, KeyWatchOptions, WatchedKeys } from '../api/watches';
import { checkFields, checkFunction, checkInteger, isOrdinary, wrong } from '../arguments';
import type { Calls } from '../calls';
import { ENTRIES_OPTIONS } from '../signatures/signatures';
import { type EntriesArguments, entriesOf, type RowSource } from './entries';
import { checkLimits, rangeToDelete } from './key-range';
import { asBytes, asJson, asText, expiresAtOf, expiryOf, keyOf, toJson, valueOf, versionedEntryOf } from './values';
import { watchOf } from './watch';

/** Size of the rows that an iteration fetches at a time. A loop that stops early has read at most this much in vain. */
const PAGE_BYTES = 2 << 20;

const MAX_AGE_MS_MAX = 0xffff_ffff;

/** Implements `Synod.kv`. */
export class StoredKeyValues implements KeyValues {
  static {
    conceal(this, 'KeyValues');
  }

  constructor(
    private readonly store: StoreClient,
    private readonly calls: Calls,
    private readonly pageRows: number,
    private readonly prefix: KeyPrefix,
  ) {}

  get(key: Bytes, options?: GetOptions): Promise<string | undefined> {
    return this.read(key, options, asText);
  }

  getBytes(key: Bytes, options?: GetOptions): Promise<Uint8Array | undefined> {
    return this.read(key, options, asBytes);
  }

  getJson<T>(key: Bytes, options?: GetOptions): Promise<T | undefined> {
    return this.read(key, options, asJson<T>);
  }

  async getEntry(given: Bytes, options?: GetOptions): Promise<Entry | undefined> {
    const call = this.calls.begin(options);
    const key = keyOf(this.prefix, given);
    const { value, version, deadline } = await this.fetch(key, options, call);
    return value && versionedEntryOf({ key: this.prefix.remove(key), value, version, deadline });
  }

  async put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<void> {
    await this.mutate(
      { kind: 'put', key: keyOf(this.prefix, key), value: valueOf(value), ...expiryIn(options) },
      options,
    );
  }

  async putJson(key: Bytes, value: unknown, options?: WriteOptions): Promise<void> {
    const json = toJson(value);
    await this.mutate(
      { kind: 'put', key: keyOf(this.prefix, key), value: valueOf(json), ...expiryIn(options) },
      options,
    );
  }

  async delete(key: Bytes, options?: CallOptions): Promise<void> {
    await this.mutate({ kind: 'put', key: keyOf(this.prefix, key), value: undefined }, options);
  }

  async deleteIfExists(key: Bytes, options?: CallOptions): Promise<boolean> {
    return (
      (await this.mutate({ kind: 'delete-if-exists', key: keyOf(this.prefix, key) }, options)).outcome === 'written'
    );
  }

  async deleteRange(given: KeyRange | Bytes, options: DeleteRangeOptions = {}): Promise<number> {
    const nextCall = (): Call => this.calls.begin(options);
    nextCall();
    const range = rangeToDelete(given, options);
    checkLimits(given, options);
    const { onProgress } = options;
    if (onProgress !== undefined) checkFunction(onProgress, 'onProgress');
    this.prefix.checkRange(range, 'the range');
    return deleteRange(this.store, this.prefix.range(range), {
      hidden: this.prefix.hidden,
      limit: this.pageRows,
      nextCall,
      onProgress: (deleted) => onProgress?.({ deleted }),
    });
  }

  async renew(key: Bytes, ttlMs: number | { readonly expiresAt: Date }, options?: CallOptions): Promise<boolean> {
    const mutation = {
      kind: 'renew',
      key: keyOf(this.prefix, key),
      ...renewalOf(ttlMs),
    } as const;
    return (await this.mutate(mutation, options)).outcome === 'written';
  }

  async insert(key: Bytes, value: Bytes, options?: WriteOptions): Promise<boolean> {
    return this.swap(keyOf(this.prefix, key), undefined, valueOf(value), options);
  }

  async compareAndSet(
    key: Bytes,
    expected: Bytes | undefined,
    value: Bytes | undefined,
    options?: WriteOptions,
  ): Promise<boolean> {
    const before = expected === undefined ? undefined : valueOf(expected, 'the expected value');
    return this.swap(keyOf(this.prefix, key), before, value === undefined ? undefined : valueOf(value), options);
  }

  async increment(key: Bytes, by = 1, options?: WriteOptions): Promise<number> {
    checkInteger(by, 'the increment', Number.MIN_SAFE_INTEGER);
    return (await this.mutate({ kind: 'increment', key: keyOf(this.prefix, key), by, ...expiryIn(options) }, options))
      .number;
  }

  async incrementEntry(key: Bytes, by = 1, options?: WriteOptions): Promise<CounterEntry> {
    checkInteger(by, 'the increment', Number.MIN_SAFE_INTEGER);
    const mutation = {
      kind: 'increment',
      key: keyOf(this.prefix, key),
      by,
      reportDeadline: true,
      ...expiryIn(options),
    } as const;
    const { number, ts, deadline } = await this.mutate(mutation, options);
    return { value: number, version: ts, expiresAt: expiresAtOf(deadline) };
  }

  async append(key: Bytes, value: Bytes, options?: WriteOptions): Promise<number> {
    const mutation = {
      kind: 'append',
      key: keyOf(this.prefix, key),
      value: valueOf(value),
      ...expiryIn(options),
    } as const;
    return (await this.mutate(mutation, options)).number;
  }

  entries(...args: EntriesArguments<ListOptions & CallOptions>): Entries<Entry> {
    const { store, calls, pageRows, prefix } = this;
    const source: RowSource = {
      name: 'kv.entries',
      rules: ENTRIES_OPTIONS,
      calls,
      pageRows,
      prefix,
      // The time limit applies to each page, because the time between pages is the caller's.
      pages: (rest, paging, ending, given) =>
        store.pages(rest, {
          ...paging,
          pageBytes: PAGE_BYTES,
          hidesOverdue: true,
          nextCall: () => ending.join(calls.begin(given)),
        }),
      check: (given) => {
        calls.checkOpen();
        (given as CallOptions | undefined)?.signal?.throwIfAborted();
      },
    };
    return entriesOf(source, args);
  }

  watch(keys: WatchedKeys, options?: KeyWatchOptions): KeyWatch {
    return watchOf(this.store.watches, this.calls, this.pageRows, this.prefix, keys, options);
  }

  private async read<T>(
    given: Bytes,
    options: GetOptions | undefined,
    convert: (key: Buffer, value: Buffer) => T,
  ): Promise<T | undefined> {
    const call = this.calls.begin(options);
    const key = keyOf(this.prefix, given);
    const { value } = await this.fetch(key, options, call);
    return value && convert(this.prefix.remove(key), value);
  }

  private fetch(key: Buffer, options: GetOptions | undefined, call: Call): Promise<VersionedValue> {
    const maxAgeMs = options?.maxAgeMs ?? 0;
    checkInteger(maxAgeMs, 'maxAgeMs', 0, MAX_AGE_MS_MAX);
    return maxAgeMs > 0 ? this.store.recent.get(key, maxAgeMs, call) : this.store.direct.get(key, call);
  }

  private async swap(
    key: Buffer,
    expected: Buffer | undefined,
    value: Buffer | undefined,
    options: WriteOptions | undefined,
  ): Promise<boolean> {
    const mutation = { kind: 'compare-and-set', key, expected, value, ...expiryIn(options) } as const;
    return (await this.mutate(mutation, options)).outcome === 'written';
  }

  private mutate(mutation: Mutation, options: CallOptions | undefined): Promise<Mutated> {
    const call = this.calls.begin(options);
    const { direct, futureTimes } = this.store;
    const deadline = 'deadline' in mutation ? mutation.deadline : undefined;
    if (deadline === undefined && !futureTimes.isAwaited) return direct.mutate(mutation, call);
    return this.mutateChecked(mutation, deadline, call);
  }

  private async mutateChecked(mutation: Mutation, deadline: bigint | undefined, call: Call): Promise<Mutated> {
    const { direct, futureTimes } = this.store;
    if (futureTimes.isAwaited || !futureTimes.isRecent) await futureTimes.refresh(call);
    futureTimes.checkDeadline(deadline);
    return direct.mutate(mutation, call);
  }
}

function expiryIn(options: WriteOptions | undefined): Expiry {
  return expiryOf({ ttlMs: options?.ttlMs, expiresAt: options?.expiresAt });
}

function renewalOf(given: unknown): Expiry {
  if (typeof given === 'number') return given === Infinity ? {} : expiryOf({ ttlMs: given });
  // A missing `expiresAt` must not make the key permanent.
  if (!isOrdinary(given) || given['expiresAt'] === undefined)
    throw wrong(given, 'ttlMs', 'a number of milliseconds, Infinity, or { expiresAt: date }');
  checkFields(given, 'the second argument of renew', ['expiresAt']);
  return expiryOf(given);
}
