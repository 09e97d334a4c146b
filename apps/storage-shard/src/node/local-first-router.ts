import type { ShardRouter } from '@synod/routing';
import type { StorageRequest, StorageResponse } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardHost } from '../leader/shard-host';
import type { ShardRouter as ShardRouterPort } from '../leader/ports';
import { runAtShard } from '../requests/dispatch';

/** Sends requests to the leaders of shards. If the leader is on this node, calls it directly instead of over the network. */
export class LocalFirstRouter implements ShardRouterPort {
  constructor(
    private readonly hosts: ReadonlyMap<ShardId, ShardHost>,
    private readonly remote: ShardRouter,
  ) {}

  async request(shard: ShardId, request: StorageRequest): Promise<StorageResponse> {
    const host = this.hosts.get(shard);
    if (host?.leads === true) {
      try {
        return await runAtShard(host, request);
      } catch (error) {
        if (!(error instanceof SynodError) || error.kind !== 'not-leader') throw error;
      }
    }
    return this.remote.request(shard, request);
  }
}
