import type { Row } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { Routing } from '../routing/routing';
import { scanShards } from '../key-value/scan';
import type { RangeOptions, ScanRange } from '../key-value/scan-range';
import type { ShardRequestOptions, ShardRouter } from '../routing/shard-router';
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
    const byShard = new Map<ShardId, number[]>();
    keys.forEach((key, index) => {
      const shard = this.routing.shardOf(key);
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
    options: ShardRequestOptions & Pick<RangeOptions, 'reverse' | 'keysOnly'>,
  ): Promise<{ rows: Row[]; more: boolean }> {
    const { shardCount } = await this.router.ready(options);
    return scanShards(this.router, shardCount, range, { ...options, limit, readTs });
  }

  private async readShard(
    shard: ShardId,
    keys: Buffer[],
    readTs: Timestamp,
    options: ShardRequestOptions,
  ): Promise<readonly VersionedValue[]> {
    const answer = await this.router.request(shard, { kind: 'read', shard, keys, readTs }, options);
    if (answer.kind === 'read' && answer.values.length === keys.length) return answer.values;
    throw new SynodError('corrupt', `shard ${shard} answered a read of ${keys.length} keys with ${answer.kind}`);
  }
}
