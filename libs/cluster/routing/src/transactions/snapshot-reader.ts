import { isDefinitionKey, type Row } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { Routing } from '../routing/routing';
import { type ScanLimits, scanShards } from '../key-value/scan';
import type { ScanRange } from '../key-value/scan-range';
import type { ShardMap } from '../routing/shard-map';
import type { ShardRequestOptions, ShardRouter } from '../pipeline/shard-router';
import type { VersionedValue } from '../key-value/versioned-value';

/** Reads keys from all shards at one timestamp. The result includes every transaction that committed at or below this timestamp. */
export class SnapshotReader {
  constructor(
    private readonly routing: Routing,
    private readonly router: ShardRouter,
  ) {}

  /**
   * Reads several keys.
   * @returns the values in the order of `keys`
   * @throws {SynodError} `unavailable`, `overloaded`
   */
  async read(keys: readonly Buffer[], readTs: Timestamp, options: ShardRequestOptions): Promise<VersionedValue[]> {
    await this.router.ready(options);
    const { map } = this.routing;
    const byShard = new Map<ShardId, number[]>();
    keys.forEach((key, index) => {
      const shard = map.hasSplits && isDefinitionKey(key) ? nearestHolder(map, key, keys) : map.shardOf(key);
      const indexes = byShard.get(shard);
      if (indexes === undefined) byShard.set(shard, [index]);
      else indexes.push(index);
    });
    const found = new Array<VersionedValue>(keys.length);
    await Promise.all(
      [...byShard].map(async ([shard, indexes]) => {
        const asked = indexes.map((index) => keys[index] as Buffer);
        const values = await this.readShard(shard, asked, readTs, options);
        indexes.forEach((index, position) => (found[index] = values[position] as VersionedValue));
      }),
    );
    return found;
  }

  /** Reads the first `limit` rows of a range, or fewer if the rows are large. */
  async scan(
    range: ScanRange,
    limit: number,
    readTs: Timestamp,
    options: Omit<ScanLimits, 'limit' | 'readTs'>,
  ): Promise<{ rows: Row[]; more: boolean }> {
    await this.router.ready(options);
    return scanShards(this.router, range, { ...options, limit, readTs });
  }

  private async readShard(
    shard: ShardId,
    keys: Buffer[],
    readTs: Timestamp,
    options: ShardRequestOptions,
  ): Promise<readonly VersionedValue[]> {
    const { map } = this.routing;
    try {
      const answer = await this.router.request(shard, { kind: 'read', shard, keys, readTs }, options);
      if (answer.kind === 'read' && answer.values.length === keys.length) return answer.values;
      throw new SynodError('corrupt', `shard ${shard} answered a read of ${keys.length} keys with ${answer.kind}`);
    } catch (error) {
      await this.router.followSplit(error, map, options);
      return this.read(keys, readTs, options);
    }
  }
}

/** Returns a shard with a copy of a definition, if possible one that the read asks anyway. */
function nearestHolder(map: ShardMap, definition: Buffer, keys: readonly Buffer[]): ShardId {
  const isInside = (key: Buffer): boolean =>
    key.length > definition.length && definition.equals(key.subarray(0, definition.length));
  return map.shardOf(keys.find(isInside) ?? definition);
}
