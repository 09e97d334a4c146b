import type { NewestValue, RequestOf } from '@synod/messages';
import { orWithin, UNLIMITED } from '@synod/runtime';
import type { ClientPorts } from '../ports';
import { type Batch, ShardBatcher } from '../pipeline/batch/shard-batcher';
import type { ShardRouter } from '../pipeline/shard-router';
import type { VersionedValue } from './versioned-value';
import { GET_TIMEOUT_US } from './direct-client';
import { ValueCache } from './value-cache';

export interface CacheOptions {
  /** Memory for cached values, in bytes; 16 MiB by default. 0 turns the cache off. */
  readonly cacheBytes?: number | undefined;
}

interface RecentGet {
  readonly key: Buffer;
  readonly maxAgeUs: number;
}

const CACHE_BYTES_DEFAULT = 16 << 20;
/**
 * Minimum number of microseconds by which the local clock advances in one real millisecond. The value allows for time synchronization,
 * which may slow a clock by 10 %.
 */
const SLOW_CLOCK_US_PER_MS = 900;

/** Reads values with bounded staleness, from a cache or from any replica. Invariant `age-within-the-bound`. */
export class RecentReader {
  readonly cache: ValueCache;
  private readonly batcher: ShardBatcher<RecentGet, VersionedValue>;

  constructor(
    private readonly ports: Pick<ClientPorts, 'clock' | 'timers'>,
    private readonly router: ShardRouter,
    { cacheBytes = CACHE_BYTES_DEFAULT }: CacheOptions = {},
  ) {
    this.cache = new ValueCache(cacheBytes);
    this.batcher = new ShardBatcher(ports, router, { send: (batch) => this.send(batch) });
  }

  /** Reads a value that is at most `maxAgeMs` out of date at the time of the call. The caller must have validated the arguments. */
  get(key: Buffer, maxAgeMs: number, call = UNLIMITED): Promise<VersionedValue> {
    const maxAgeUs = maxAgeMs * SLOW_CLOCK_US_PER_MS;
    const cached = this.cache.get(key, this.ports.clock.monotonicUs() - maxAgeUs);
    if (cached !== undefined) return Promise.resolve(cached);
    return this.batcher.run(key, { key, maxAgeUs }, key.length, orWithin(call, this.ports.clock, GET_TIMEOUT_US));
  }

  private async send({ shard, operations, wait, call, delivery }: Batch<RecentGet>): Promise<readonly NewestValue[]> {
    const keys = operations.map(({ key }) => key);
    const maxAgeUs = Math.min(...operations.map((get) => get.maxAgeUs));
    // Only the leader can wait for a locked key.
    const request: RequestOf<'get' | 'get-recent'> = wait
      ? { kind: 'get', shard, keys, wait }
      : { kind: 'get-recent', shard, keys, maxAgeUs };
    const sentUs = this.ports.clock.monotonicUs();
    const answer = await this.router.send(request, { call, delivery });
    // Ages add up: the age at the replica, the whole round trip, and the time in the cache.
    const currentAtUs = sentUs - (answer.kind === 'got' ? 0 : answer.ageUs);
    answer.values.forEach((found, index) => {
      if (found !== 'locked') this.cache.put(keys[index] as Buffer, found, currentAtUs);
    });
    return answer.values;
  }
}
