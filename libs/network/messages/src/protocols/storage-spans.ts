import type { SpanAttributes } from '@synod/runtime';
import type { DecisionRecord } from '@synod/two-phase-commit';
import type { StorageRequest, StorageResponse } from '../storage/storage';

/** Returns the facts of a message that its span shows. The reason of a no vote stays out, because it names a key. */
export function spanAttributes(message: StorageRequest | StorageResponse): SpanAttributes {
  switch (message.kind) {
    case 'commit-one-phase':
      return { 'synod.role': message.alone ? 'alone' : 'anchor' };
    case 'prepared':
      return { 'synod.vote': 'yes' };
    case 'conflict':
      return { 'synod.vote': 'no' };
    case 'record':
      return decisionIn(message.record);
    case 'resolve':
      return decisionIn(message.outcome);
    case 'mutated':
    case 'incremented':
      return refusalsIn(message.results);
    case 'list':
      return { 'synod.shards': [message.shard, ...message.otherShards].join() };
    case 'listed':
      return { 'synod.skipped': message.skippedShards.join() || undefined };
    case 'attest':
      return { 'synod.shard': undefined, 'synod.shards': message.shards.join() || undefined };
    case 'read':
      // A read without keys only asks whether the node answers.
      return 'keys' in message && message.keys.length === 0 ? { 'synod.shard': undefined, 'synod.role': 'probe' } : {};
    default:
      return {};
  }
}

function decisionIn({ state }: DecisionRecord): SpanAttributes {
  return state === 'none' ? {} : { 'synod.decision': state === 'committed' ? 'commit' : 'abort' };
}

/** A shard logs a refused write too, so the votes of Paxos do not show whether a key has changed. */
function refusalsIn(results: readonly { readonly outcome: string }[]): SpanAttributes {
  const causes = results.map(({ outcome }) => outcome).filter((outcome) => outcome !== 'written');
  const cause = [...new Set(causes)].join() || undefined;
  return { 'synod.writes': results.length, 'synod.refused': causes.length, 'synod.cause': cause };
}
