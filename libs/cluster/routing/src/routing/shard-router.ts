import { mutationBytes, storageProtocol, type StorageRequest, type StorageResponse } from '@synod/messages';
import type { ErrorResponse } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ClientPorts } from '../ports';
import type { Routing } from './routing';
import { FailoverClient } from './failover-client';

export type StorageAnswer = Exclude<StorageResponse, ErrorResponse>;

export interface ShardRequestOptions {
  /** Time limit for the whole request, including the search for the leader. */
  readonly timeoutUs: number;
}

const DEFAULT_TIMEOUT_US = 5_000_000;
/** Time limit for the answer of one node. After this time, the client tries another node. */
const TRY_TIMEOUT_US = 2_000_000;
/** Time added to a write's timeout for each byte. Large writes take longer on a slow disk, and an early retry would only add load. */
const TRY_US_PER_BYTE = 10;

/** Sends requests to the leaders of shards. */
export class ShardRouter {
  private readonly failover: FailoverClient<StorageRequest, StorageResponse>;

  constructor(
    private readonly ports: ClientPorts,
    private readonly routing: Routing,
  ) {
    this.failover = new FailoverClient<StorageRequest, StorageResponse>(
      ports,
      storageProtocol(),
      () => routing.cluster?.clusterId,
    );
  }

  /**
   * Sends a request to the leader of a shard. A `get-recent` request goes to a random replica first.
   * @throws {SynodError} `outcome-unknown` if a write may have taken effect; `unavailable` or `overloaded` if no leader answered in time;
   * otherwise the error that the leader returned
   */
  async request(shard: ShardId, request: StorageRequest, options?: ShardRequestOptions): Promise<StorageAnswer> {
    const timeoutUs = options?.timeoutUs ?? DEFAULT_TIMEOUT_US;
    const { routing, ports } = this;
    const target =
      request.kind === 'get-recent' ? routing.anyReplica(shard, ports.random.below(1 << 16)) : routing.shard(shard);
    return this.failover.ask(target, request, {
      timeoutUs,
      tryTimeoutUs: TRY_TIMEOUT_US + TRY_US_PER_BYTE * writtenBytes(request),
      idempotent: true,
      readOnly: onlyReads(request),
    });
  }

  /** Returns the address of a shard's probable leader; undefined if it is unknown. */
  leaderOf(shard: ShardId): string | undefined {
    return this.routing.shard(shard).leader;
  }

  close(): void {
    this.failover.close();
  }
}

function onlyReads(request: StorageRequest): boolean {
  switch (request.kind) {
    case 'identify':
    case 'digest':
    case 'show-dispute':
    case 'ping':
    case 'get':
    case 'get-recent':
    case 'read-index':
    case 'read':
    case 'scan':
    case 'survey':
    case 'status':
      return true;
    case 'mutate':
    case 'prepare':
    case 'commit-one-phase':
    case 'expel':
    case 'settle-dispute':
    case 'hold':
    case 'raise-floor':
    case 'decide':
    case 'resolve':
      return false;
  }
}

function writtenBytes(request: StorageRequest): number {
  if (request.kind === 'mutate') return request.mutations.reduce((sum, each) => sum + mutationBytes(each), 0);
  return 'writes' in request ? request.writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0) : 0;
}
