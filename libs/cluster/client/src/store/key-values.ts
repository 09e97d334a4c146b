import type { StoreClient } from '@synod/routing';
import type { GetOptions, KeyRange, KeyValue, KeyValues, WriteOptions } from '../api/key-values';
import type { Bytes, CallOptions } from '../api/options';
import { bounded } from '../bounded';
import { entryOf, jsonOf, textOf, toJson } from './values';

/** Implements `Synod.kv`. */
export class StoredKeyValues implements KeyValues {
  constructor(private readonly client: StoreClient) {}

  async get(key: Bytes, options?: GetOptions): Promise<string | undefined> {
    return textOf(key, await this.getBytes(key, options));
  }

  getBytes(key: Bytes, options: GetOptions = {}): Promise<Uint8Array | undefined> {
    return bounded(options, 'unavailable', () => this.client.kv.get(key, options.maxAgeMs));
  }

  async getJson<T>(key: Bytes, options?: GetOptions): Promise<T | undefined> {
    return jsonOf<T>(key, await this.getBytes(key, options));
  }

  put(key: Bytes, value: Bytes, options: WriteOptions = {}): Promise<void> {
    return bounded(options, 'outcome-unknown', () => this.client.kv.put(key, value, options.ttlMs));
  }

  async putJson(key: Bytes, value: unknown, options?: WriteOptions): Promise<void> {
    await this.put(key, toJson(key, value), options);
  }

  delete(key: Bytes, options: CallOptions = {}): Promise<void> {
    return bounded(options, 'outcome-unknown', () => this.client.kv.delete(key));
  }

  insert(key: Bytes, value: Bytes, options: WriteOptions = {}): Promise<boolean> {
    return bounded(options, 'outcome-unknown', () => this.client.kv.insert(key, value, options.ttlMs));
  }

  compareAndSet(
    key: Bytes,
    expected: Bytes | undefined,
    value: Bytes | undefined,
    options: WriteOptions = {},
  ): Promise<boolean> {
    return bounded(options, 'outcome-unknown', () => this.client.kv.compareAndSet(key, expected, value, options.ttlMs));
  }

  increment(key: Bytes, by = 1, options: WriteOptions = {}): Promise<number> {
    return bounded(options, 'outcome-unknown', () => this.client.kv.increment(key, by, options.ttlMs));
  }

  append(key: Bytes, value: Bytes, options: WriteOptions = {}): Promise<number> {
    return bounded(options, 'outcome-unknown', () => this.client.kv.append(key, value, options.ttlMs));
  }

  async *entries(range: KeyRange = {}, options: CallOptions = {}): AsyncGenerator<KeyValue> {
    const rows = this.client.kv.rows(range);
    try {
      for (;;) {
        const next = await bounded(options, 'unavailable', () => rows.next());
        if (next.done === true) return;
        const { key, value } = next.value;
        yield entryOf(key, value);
      }
    } finally {
      // Release the snapshot. After a timeout, a page may still be in flight, so do not wait.
      void rows.return(undefined);
    }
  }
}
