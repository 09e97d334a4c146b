import { type Footprint, type Mutation, mutationBytes, type StorageRequest } from '@synod/messages';
import { type Demand, KEY_COST_BYTES } from '@synod/runtime';

/** A page holds little memory until it gets its slice. */
const PAGE: Demand = { lane: 'long', bytes: 16 << 10 };
/** A survey keeps up to 10,000 keys in memory. */
const SURVEY: Demand = { lane: 'long', bytes: 1 << 20 };
/** A claim may wait for long, and costs nothing meanwhile. The shard limits the number of waiting claims. */
const CLAIM: Demand = { lane: 'read', bytes: 0 };

/**
 * Returns the needs of a request for the scheduler; undefined for an urgent request. A request is urgent if it releases keys for which
 * running requests may wait, or if it keeps the cluster itself working.
 */
export function demandOf(request: StorageRequest): Demand | undefined {
  switch (request.kind) {
    case 'get':
    case 'get-recent':
    case 'read':
      return { lane: 'read', bytes: request.keys.length * KEY_COST_BYTES };
    case 'claim':
      return CLAIM;
    case 'mutate':
      return {
        lane: 'write',
        bytes: request.mutations.reduce(withMutation, 0),
      };
    case 'prepare':
    case 'commit-one-phase':
      // The other shards of the transaction hold their locks until its anchor commits.
      if (request.kind === 'commit-one-phase' && !request.alone) return undefined;
      return { lane: 'write', bytes: bytesOf(request) };
    case 'scan':
    case 'list':
    case 'changes':
    case 'show-dispute':
      return PAGE;
    case 'survey':
      return SURVEY;
    case 'release':
    case 'decide':
    case 'status':
    case 'resolve':
    case 'identify':
    case 'attest':
    case 'ping':
    case 'read-index':
    case 'hold':
    case 'raise-floor':
    case 'digest':
    case 'expel':
    case 'settle-dispute':
      return undefined;
  }
}

function withMutation(bytes: number, mutation: Mutation): number {
  return bytes + KEY_COST_BYTES + mutationBytes(mutation);
}

function bytesOf({ reads, writes }: Footprint): number {
  let bytes = (reads.length + writes.length) * KEY_COST_BYTES;
  for (const { value } of writes) bytes += value?.length ?? 0;
  return bytes;
}
