// The module `synod/express-rate-limit` of the package.
import { type CallOptions, type Synod, SynodError } from 'synod';
import { callOptionsOf, checkArguments } from './arguments';
import { keyOf } from './keys';

/** Options of `SynodRateLimitStore`. */
export interface RateLimitStoreOptions {
  /** Beginning of all keys; `rate-limit/` by default. Limiters with the same prefix share their counters. */
  readonly prefix?: string | undefined;
  /** Time limit of each call to the cluster; by default that of the SDK. */
  readonly timeoutMs?: number | undefined;
}

/** Requests of one client in its present window. */
export interface Hits {
  totalHits: number;
  /** End of the window, by the cluster's clock. */
  resetTime: Date | undefined;
}

/** Store for express-rate-limit. A client's window begins with its first request, and is the same in all processes. */
export class SynodRateLimitStore {
  readonly prefix: string;
  private readonly synod: Synod;
  private readonly call: CallOptions;
  private windowMs: number | undefined;

  constructor(synod: Synod, options: RateLimitStoreOptions = {}) {
    checkArguments('SynodRateLimitStore', synod, options, ['prefix', 'timeoutMs']);
    this.synod = synod;
    this.prefix = options.prefix ?? 'rate-limit/';
    this.call = callOptionsOf(options);
  }

  /** Takes the length of a window from the limiter. */
  init({ windowMs }: { readonly windowMs: number }): void {
    this.windowMs = Math.ceil(windowMs);
  }

  async increment(key: string): Promise<Hits> {
    const { windowMs: ttlMs } = this;
    if (ttlMs === undefined) throw new SynodError('failed-precondition', 'pass the store to rateLimit() first');
    const { value, expiresAt } = await this.synod.kv.incrementEntry(this.keyOf(key), 1, { ...this.call, ttlMs });
    return { totalHits: value, resetTime: expiresAt };
  }

  /** Takes back one request. If its window has ended, a plain decrement would give the next window an extra request. */
  async decrement(key: string): Promise<void> {
    const stored = this.keyOf(key);
    await this.synod.transaction(async (tx) => {
      const entry = await tx.getEntry(stored, { lock: true });
      const hits = Number(entry?.value);
      if (hits > 0) tx.put(stored, String(hits - 1), { expiresAt: entry?.expiresAt });
    }, this.call);
  }

  async get(key: string): Promise<Hits | undefined> {
    const entry = await this.synod.kv.getEntry(this.keyOf(key), this.call);
    return entry && { totalHits: Number(entry.value), resetTime: entry.expiresAt };
  }

  async resetKey(key: string): Promise<void> {
    await this.synod.kv.delete(this.keyOf(key), this.call);
  }

  async resetAll(): Promise<void> {
    await this.synod.kv.deleteRange({ prefix: this.prefix }, this.call);
  }

  /** A `keyGenerator` in JavaScript often returns the number of a user. */
  private keyOf(name: string | number): string {
    return keyOf(this.prefix, typeof name === 'number' ? String(name) : name);
  }
}
