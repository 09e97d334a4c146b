import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import type { KeyPrefix } from '@synod/messages';
import type { JobStore } from '../api/context';
import { lossInJson, parseJson } from '../values/exact-json';
import { badInput } from './failure';
import type { Progress } from './progress';
import type { StorePort } from './store-port';
import type { StrayWork } from './stray-work';
import { toBuffer } from '../values/encoding';
import { shown } from '../values/shown';

/** Size of the longest key that the store can hold. */
const KEY_BYTES_MAX = 1_024;
/** Memory for the values that an attempt has read. A snapshot never changes, so a cached value is never stale. */
const CACHE_BYTES_MAX = 32 * 2 ** 20;
/** Estimated memory of a cache entry, without the bytes of its key and value. */
const ENTRY_OVERHEAD_BYTES = 300;

type Found = Buffer | undefined;

/** Keys that the next request to the store reads together. */
interface Batch {
  readonly keys: Buffer[];
  readonly values: Promise<readonly Found[]>;
}

/** Reads of the store by the `map` of one attempt. */
export class Lookups implements JobStore {
  /** First failure of the store. The failure ends the attempt, because a record must not be skipped or changed by a fault of the cluster. */
  fault: Error | undefined = undefined;
  private readonly cache = new Map<string, Promise<Found>>();
  private cachedBytes = 0;
  private batch: Batch | undefined;

  /** @param readTs timestamp of the job's snapshot; undefined if the job has not asked for lookups */
  constructor(
    private readonly store: StorePort,
    private readonly readTs: bigint | undefined,
    private readonly attempt: { readonly progress: Progress; readonly strayWork: StrayWork },
    private readonly prefix: KeyPrefix,
  ) {}

  // The methods are fields, so that a job can destructure them.
  readonly get = async (key: string | Uint8Array): Promise<string | undefined> => {
    const value = await this.read(key);
    return value && textOf(value, key);
  };

  readonly getBytes = async (key: string | Uint8Array): Promise<Uint8Array | undefined> => {
    const value = await this.read(key);
    return value && Buffer.from(value);
  };

  readonly getJson = async <T>(key: string | Uint8Array): Promise<T | undefined> => {
    const text = await this.get(key);
    if (text === undefined) return undefined;
    let value: T;
    try {
      value = parseJson(text) as T;
    } catch (cause) {
      throw new SyntaxError(`the value of ${shown(key)} is not JSON`, { cause });
    }
    const loss = lossInJson(text);
    if (loss !== undefined) throw new RangeError(`in the value of ${shown(key)}, ${loss}; read its text with get`);
    return value;
  };

  readonly entries = (prefix: string | Uint8Array): AsyncIterable<{ key: string; value: string }> => this.scan(prefix);

  private async *scan(prefix: string | Uint8Array): AsyncGenerator<{ key: string; value: string }> {
    const bytes = this.storedKey(prefix, 0);
    this.prefix.checkPrefix(this.prefix.remove(bytes), 'the prefix of a lookup');
    for (let after: Buffer | undefined, more = true; more;) {
      const page = await this.ask((readTs) => this.store.scan(bytes, after, readTs));
      for (const { key: stored, value } of page.rows) {
        const key = this.prefix.remove(stored);
        if (!isUtf8(key)) throw new TypeError(`the key ${shown(key)} is not valid UTF-8`);
        yield { key: key.toString(), value: textOf(value, key.toString()) };
      }
      after = page.rows.at(-1)?.key ?? after;
      ({ more } = page);
    }
  }

  private read(key: string | Uint8Array): Promise<Found> {
    const bytes = this.storedKey(key, 1);
    this.prefix.checkKey(this.prefix.remove(bytes), 'the key of a lookup');
    const name = bytes.toString('latin1');
    const cached = this.cache.get(name);
    if (cached !== undefined) return cached;
    const { keys, values } = (this.batch ??= this.nextBatch());
    const index = keys.push(bytes) - 1;
    const found = values.then((all) => this.keep(name, all[index]));
    this.cache.set(name, found);
    return found;
  }

  private nextBatch(): Batch {
    const keys: Buffer[] = [];
    const values = new Promise((resolve) => setImmediate(resolve)).then(() => {
      this.batch = undefined;
      return this.ask((readTs) => this.store.read(keys, readTs));
    });
    return { keys, values };
  }

  /** Counts a value toward the cache's limit. A full cache starts empty again, which costs a popular key one more read. */
  private keep(name: string, value: Found): Found {
    this.cachedBytes += name.length + (value?.length ?? 0) + ENTRY_OVERHEAD_BYTES;
    if (this.cachedBytes > CACHE_BYTES_MAX) {
      this.cache.clear();
      this.cachedBytes = 0;
    }
    // A view would keep the whole response in memory.
    return value && Buffer.from(value);
  }

  private async ask<T>(request: (readTs: bigint) => Promise<T>): Promise<T> {
    try {
      const { readTs } = this;
      const { progress, strayWork } = this.attempt;
      if (readTs === undefined) throw badInput('map reads the store, so the job needs `lookups: true`');
      return await strayWork.serve(() => progress.during(request(readTs)));
    } catch (error) {
      this.fault ??= error as Error;
      throw error;
    }
  }

  private storedKey(key: unknown, sizeMin: number): Buffer {
    return this.prefix.add(bytesOf(key, sizeMin, KEY_BYTES_MAX - this.prefix.bytes.length));
  }
}

function bytesOf(key: unknown, sizeMin: number, sizeMax: number): Buffer {
  if (typeof key !== 'string' && !types.isUint8Array(key))
    throw new TypeError(`a lookup needs a string or bytes as key, not ${shown(key)}`);
  const bytes = toBuffer(key);
  if (bytes.length >= sizeMin && bytes.length <= sizeMax) return bytes;
  throw new RangeError(`a lookup needs a key of 1 to ${sizeMax} bytes, not ${shown(key)}`);
}

function textOf(value: Buffer, key: string | Uint8Array): string {
  if (!isUtf8(value)) throw new TypeError(`the value of ${shown(key)} is not valid UTF-8; read it with getBytes`);
  return value.toString();
}
