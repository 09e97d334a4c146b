import { checkTransaction, expires, type StorageResponse } from '@synod/messages';
import { checkRangeTags } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardHost } from '../../leader/shard-host';
import type { RequestOf, ShardRequest } from '../declaration';
import { checkAnchor, checkOwn } from './checks';

type Vote = 'prepare' | 'commit-one-phase';

const VOTE: Pick<ShardRequest<Vote>, 'keys' | 'cost' | 'countsAs' | 'needs'> = {
  keys: {
    reads: ({ reads }) => reads.map(({ key }) => key),
    scans: ({ ranges }) => ranges,
    writes: ({ writes }) => writes,
  },
  cost: 'write',
  countsAs: 'commit',
  needs({ writes }) {
    if (writes.some(expires)) return 'key-deadlines';
    return writes.some(({ by }) => by !== undefined) ? 'increments-in-transactions' : undefined;
  },
};

export const prepare: ShardRequest<'prepare'> = {
  ...VOTE,
  callers: ['txn-coordinator'],
  validate(request, host) {
    const bytes = checkVote(request, host);
    const { anchor } = request.attempt.txn;
    // No shard could decide such a transaction, so its locks would never be released.
    if (anchor >= host.parts.shardCount)
      throw new SynodError(
        'invalid-argument',
        `txn.anchor is ${anchor}: the cluster has ${host.parts.shardCount} shards`,
      );
    return bytes;
  },
  run: (host, request) => vote(host, request),
};

export const commitOnePhase: ShardRequest<'commit-one-phase'> = {
  ...VOTE,
  callers: ['store-user', 'txn-coordinator'],
  // The other shards of the transaction hold their locks until its anchor commits.
  isUrgent: ({ alone }) => !alone,
  forUser(request, permit) {
    permit.checkOwnTxn(request.attempt.txn);
    return request;
  },
  validate(request, host) {
    const bytes = checkVote(request, host);
    checkAnchor(host, request.attempt.txn);
    const { shard, shardCount } = host.parts;
    const { otherShards = [] } = request;
    if (otherShards.length >= shardCount || otherShards.some((other) => other === shard || other >= shardCount))
      throw new SynodError(
        'invalid-argument',
        `other_shards must name other shards, and the cluster has ${shardCount}`,
      );
    return bytes;
  },
  run(host, request) {
    const { alone, otherShards = alone ? [] : undefined } = request;
    return vote(host, request, host.parts.listsParticipants() ? otherShards : undefined);
  },
};

/** Returns the size of the transaction's part. */
function checkVote(request: RequestOf<Vote>, host: ShardHost): number {
  const bytes = checkTransaction(request);
  request.ranges.forEach(({ start }, index) => checkOwn(host, start, 'ranges', index));
  checkRangeTags(request.ranges);
  return bytes;
}

async function vote(
  { gc, prepares }: ShardHost,
  request: RequestOf<Vote>,
  otherShards?: readonly ShardId[],
): Promise<StorageResponse> {
  const { txn } = request.attempt;
  if (gc.mayBeFromFuture(txn)) await gc.checkNotFromFuture(txn);
  return await prepares.prepare(request, otherShards);
}
