import { checkTtl, type Mutation, Namespace, type Row } from '@synod/messages';
import { limitOf, type Mutated, rangeOf, type RangeOptions } from '@synod/routing';
import type { ScanPage, StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Bytes } from '../api/options';
import { checkInteger } from '../arguments';
import { keyOf, valueOf } from '../store/values';

const NO_PREFIX = Namespace.DEFAULT.keys;

/** @deprecated Use `kv.entries` of `synod`. */
export interface ScanOptions extends RangeOptions {
  readonly readTs?: Timestamp;
}

/** @deprecated Use `kv` of `synod`. */
export class KeyValueClient {
  constructor(private readonly store: StoreClient) {}

  async get(key: Bytes, maxAgeMs = 0): Promise<Buffer | undefined> {
    checkInteger(maxAgeMs, 'maxAgeMs', 0, 0xffff_ffff);
    const { recent, direct } = this.store;
    return (await (maxAgeMs > 0 ? recent.get(keyOf(NO_PREFIX, key), maxAgeMs) : direct.get(keyOf(NO_PREFIX, key))))
      .value;
  }

  async getMany(keys: readonly Bytes[]): Promise<(Buffer | undefined)[]> {
    const wanted = keys.map((key) => keyOf(NO_PREFIX, key));
    const { timestamps, holds, reader } = this.store;
    const readTs = await timestamps.next();
    const found = await holds.during(readTs, () => reader.read(wanted, readTs, { timeoutUs: 10_000_000 }));
    return found.map(({ value }) => value);
  }

  async put(key: Bytes, value: Bytes, ttlMs?: number): Promise<void> {
    await this.mutate({ kind: 'put', key: keyOf(NO_PREFIX, key), value: valueOf(value), ttlMs });
  }

  async delete(key: Bytes): Promise<void> {
    await this.mutate({ kind: 'put', key: keyOf(NO_PREFIX, key), value: undefined });
  }

  async insert(key: Bytes, value: Bytes, ttlMs?: number): Promise<boolean> {
    return this.compareAndSet(key, undefined, valueOf(value), ttlMs);
  }

  async compareAndSet(
    key: Bytes,
    expected: Bytes | undefined,
    value: Bytes | undefined,
    ttlMs?: number,
  ): Promise<boolean> {
    const values = {
      expected: expected === undefined ? undefined : valueOf(expected, 'the expected value'),
      value: value === undefined ? undefined : valueOf(value),
    };
    return (
      (await this.mutate({ kind: 'compare-and-set', key: keyOf(NO_PREFIX, key), ...values, ttlMs })).outcome ===
      'written'
    );
  }

  async increment(key: Bytes, by: number, ttlMs?: number): Promise<number> {
    checkInteger(by, 'the increment', Number.MIN_SAFE_INTEGER);
    return (await this.mutate({ kind: 'increment', key: keyOf(NO_PREFIX, key), by, ttlMs })).number;
  }

  async append(key: Bytes, value: Bytes, ttlMs?: number): Promise<number> {
    return (await this.mutate({ kind: 'append', key: keyOf(NO_PREFIX, key), value: valueOf(value), ttlMs })).number;
  }

  async scan(options: ScanOptions = {}): Promise<ScanPage> {
    return this.store.firstPage(rangeOf(options), { ...options, limit: limitOf(options) });
  }

  async *rows(options: Omit<ScanOptions, 'limit'> & { readonly pageRows?: number } = {}): AsyncGenerator<Row> {
    const limit = limitOf(options.pageRows === undefined ? {} : { limit: options.pageRows });
    for await (const { rows } of this.store.pages(rangeOf(options), { ...options, limit })) yield* rows;
  }

  private mutate(mutation: Mutation): Promise<Mutated> {
    checkTtl(mutation.ttlMs, 'ttlMs');
    return this.store.direct.mutate(mutation);
  }
}
