import { checkTtl, type Mutation } from '@synod/messages';
import type { Mutated, StoreClient } from '@synod/routing';
import type { Entries, GetOptions, KeyRange, KeyValue, KeyValues, ListOptions, WriteOptions } from '../api/key-values';
import type { Bytes, CallOptions } from '../api/options';
import { checkInteger } from '../arguments';
import type { Calls } from '../calls';
import { entriesOf, type RowSource } from './entries';
import { asBytes, asJson, asText, keyOf, toJson, valueOf } from './values';

/** Options of other calls that these calls would ignore with harm. */
const NOT_FOR_GETS = ['at'];
const NOT_FOR_WRITES = ['lease', 'ifRevision'];
const MAX_AGE_MS_MAX = 0xffff_ffff;

/** Implements `Synod.kv`. */
export class StoredKeyValues implements KeyValues {
  constructor(
    private readonly store: StoreClient,
    private readonly calls: Calls,
    private readonly pageRows: number,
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

  async put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<void> {
    await this.mutate({ kind: 'put', key: keyOf(key), value: valueOf(value), ttlMs: options?.ttlMs }, options);
  }

  async putJson(key: Bytes, value: unknown, options?: WriteOptions): Promise<void> {
    await this.put(key, toJson(value), options);
  }

  async delete(key: Bytes, options?: CallOptions): Promise<void> {
    await this.mutate({ kind: 'put', key: keyOf(key), value: undefined }, options);
  }

  async insert(key: Bytes, value: Bytes, options?: WriteOptions): Promise<boolean> {
    return this.swap(keyOf(key), undefined, valueOf(value), options);
  }

  async compareAndSet(
    key: Bytes,
    expected: Bytes | undefined,
    value: Bytes | undefined,
    options?: WriteOptions,
  ): Promise<boolean> {
    const before = expected === undefined ? undefined : valueOf(expected, 'the expected value');
    return this.swap(keyOf(key), before, value === undefined ? undefined : valueOf(value), options);
  }

  async increment(key: Bytes, by = 1, options?: WriteOptions): Promise<number> {
    checkInteger(by, 'the increment', Number.MIN_SAFE_INTEGER);
    return (await this.mutate({ kind: 'increment', key: keyOf(key), by, ttlMs: options?.ttlMs }, options)).number;
  }

  async append(key: Bytes, value: Bytes, options?: WriteOptions): Promise<number> {
    const mutation = { kind: 'append', key: keyOf(key), value: valueOf(value), ttlMs: options?.ttlMs } as const;
    return (await this.mutate(mutation, options)).number;
  }

  entries(range?: KeyRange | Bytes, options?: ListOptions & CallOptions): Entries<KeyValue> {
    const { store, calls, pageRows } = this;
    const source: RowSource = {
      pageRows,
      // The time limit applies to each page, because the time between pages is the caller's.
      pages: (rest, paging, given) => store.pages(rest, { ...paging, nextCall: () => calls.begin(given) }),
      check: (given) => {
        calls.checkOpen();
        (given as CallOptions | undefined)?.signal?.throwIfAborted();
      },
    };
    return entriesOf(source, range, options);
  }

  private async read<T>(
    given: Bytes,
    options: GetOptions | undefined,
    convert: (key: Buffer, value: Buffer) => T,
  ): Promise<T | undefined> {
    const call = this.calls.begin(options, NOT_FOR_GETS);
    const key = keyOf(given);
    const maxAgeMs = options?.maxAgeMs ?? 0;
    checkInteger(maxAgeMs, 'maxAgeMs', 0, MAX_AGE_MS_MAX);
    const { value } = await (maxAgeMs > 0
      ? this.store.recent.get(key, maxAgeMs, call)
      : this.store.direct.get(key, call));
    return value && convert(key, value);
  }

  private async swap(
    key: Buffer,
    expected: Buffer | undefined,
    value: Buffer | undefined,
    options: WriteOptions | undefined,
  ): Promise<boolean> {
    const mutation = { kind: 'compare-and-set', key, expected, value, ttlMs: options?.ttlMs } as const;
    return (await this.mutate(mutation, options)).outcome === 'written';
  }

  private mutate(mutation: Mutation, options: CallOptions | undefined): Promise<Mutated> {
    const call = this.calls.begin(options, NOT_FOR_WRITES);
    checkTtl(mutation.ttlMs, 'ttlMs');
    return this.store.direct.mutate(mutation, call);
  }
}
