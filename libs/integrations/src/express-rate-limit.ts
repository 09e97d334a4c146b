// The module `synod/express-rate-limit` of the package.
import type { Store } from 'express-rate-limit';
import { type CallOptions, type CounterEntry, type Synod, SynodError } from 'synod';
import { callOptionsOf, connectionOf, invalid } from './arguments';
import { keyOf } from './keys';
import { type PrefixUse, usePrefix } from './prefixes';

/** Options of {@link SynodRateLimitStore}. */
export interface RateLimitStoreOptions {
  /** Beginning of all keys; `rate-limit/` by default. Limiters with the same prefix share their counters, and need the same window and limit. */
  readonly prefix?: string | undefined;
  /** Time limit of each call to the cluster; by default that of the SDK. */
  readonly timeoutMs?: number | undefined;
}

/** Requests of one client in its present window. */
export interface Hits {
  /** Number of requests. */
  totalHits: number;
  /** End of the window, by the cluster's clock. */
  resetTime: Date | undefined;
}

/**
 * Store for express-rate-limit. A client's window begins with its first request, and is the same in all processes.
 *
 * Each request is one increment, which takes effect once. A request that fails with an error of the store may have been counted. With
 * `skipSuccessfulRequests` or `skipFailedRequests`, a skipped request costs a second write, and counts until its answer is sent. So the
 * limit must exceed the number of a client's concurrent requests.
 * @example
 * ```ts no-run
 * import { rateLimit } from 'express-rate-limit';
 * import { connectLazily } from 'synod';
 * import { SynodRateLimitStore } from 'synod/express-rate-limit';
 *
 * export const limiter = rateLimit({ windowMs: 60_000, limit: 5, store: new SynodRateLimitStore(connectLazily()) });
 * ```
 */
export class SynodRateLimitStore implements Store {
  /** Beginning of all keys. The name of a client follows it. */
  readonly prefix: string;
  private readonly connection: Promise<Synod>;
  private readonly call: CallOptions;
  private readonly use: PrefixUse;
  private windowMs: number | undefined;
  /** Error of `init`. The limiter only logs it, so each request throws it too. */
  private refusal: SynodError | undefined;

  constructor(synod: Synod | PromiseLike<Synod>, options: RateLimitStoreOptions = {}) {
    this.connection = connectionOf('SynodRateLimitStore', synod, options, ['prefix', 'timeoutMs']);
    this.prefix = options.prefix ?? 'rate-limit/';
    this.call = callOptionsOf(options);
    this.use = usePrefix(synod, 'SynodRateLimitStore', this.prefix);
  }

  /** Takes the length of a window from the limiter. Refuses a limiter that would count in the windows of a different one. */
  init({
    windowMs,
    limit,
    max,
  }: {
    readonly windowMs: number;
    readonly limit?: unknown;
    readonly max?: unknown;
  }): void {
    const hits = limit ?? max;
    const rule = `${typeof hits === 'number' ? hits : 'some'} requests in ${windowMs} ms`;
    this.use.rule ??= rule;
    if (rule !== this.use.rule) {
      const limits = `limits of ${this.use.rule} and of ${rule} would share the counters ${JSON.stringify(this.prefix)}`;
      this.refusal = invalid(`${limits}; give each limiter its own store, with its own prefix`);
      throw this.refusal;
    }
    this.windowMs = Math.ceil(windowMs);
  }

  /** Counts a request of a client. */
  async increment(key: string): Promise<Hits> {
    for (;;) {
      const { value, expiresAt } = await this.add(key, 1);
      // A lower count has only made up for a late decrement, which must not admit an extra request.
      if (value > 0) return { totalHits: value, resetTime: expiresAt };
    }
  }

  /** Takes back one request. If its window has ended, the count falls below zero, and is removed unless a request has changed it. */
  async decrement(key: string): Promise<void> {
    const { value } = await this.add(key, -1);
    const { kv } = await this.connection;
    if (value < 0) await kv.compareAndSet(this.keyOf(key), String(value), undefined, this.call);
  }

  /** Returns the requests of a client; undefined if it has no window. */
  async get(key: string): Promise<Hits | undefined> {
    const { kv } = await this.connection;
    const entry = await kv.getEntry(this.keyOf(key), this.call);
    return entry && { totalHits: Math.max(0, Number(entry.value)), resetTime: entry.expiresAt };
  }

  /** Deletes the counter of a client. */
  async resetKey(key: string): Promise<void> {
    const { kv } = await this.connection;
    await kv.delete(this.keyOf(key), this.call);
  }

  /** Deletes every key with the prefix. */
  async resetAll(): Promise<void> {
    const { kv } = await this.connection;
    await kv.deleteRange({ prefix: this.prefix }, this.call);
  }

  private async add(key: string, hits: number): Promise<CounterEntry> {
    const { windowMs: ttlMs } = this;
    if (this.refusal !== undefined) throw this.refusal;
    if (ttlMs === undefined) throw new SynodError('failed-precondition', 'pass the store to rateLimit() first');
    const { kv } = await this.connection;
    return kv.incrementEntry(this.keyOf(key), hits, { ...this.call, ttlMs });
  }

  /** A `keyGenerator` in JavaScript often returns the number of a user. */
  private keyOf(name: string | number): string {
    return keyOf(this.prefix, typeof name === 'number' ? String(name) : name);
  }
}
