import { checkTransaction, hasSurplusRows, type AnswerTo } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { RequestHost } from '../../leader/shard-host';
import type { RequestOf, ShardRequest } from '../declaration';
import { checkAnchor, checkOverlap } from './checks';

type Vote = 'prepare' | 'commit-one-phase';

const VOTE: Pick<ShardRequest<Vote>, 'cost' | 'countsAs'> = {
  cost: 'write',
  countsAs: 'commit',
};

export const prepare: ShardRequest<'prepare'> = {
  ...VOTE,
  callers: ['txn-coordinator'],
  otherShards: ({ attempt }) => [attempt.txn.anchor],
  validate(request, host) {
    const bytes = checkVote(request, host);
    const { anchor } = request.attempt.txn;
    // No shard could decide such a transaction, so its locks would never be released.
    if (anchor >= host.parts.shardCount())
      throw new SynodError(
        'invalid-argument',
        `txn.anchor is ${anchor}: the cluster has ${host.parts.shardCount()} shards`,
      );
    return bytes;
  },
  run: (host, request) => vote(host, request),
};

export const commitOnePhase: ShardRequest<'commit-one-phase'> = {
  ...VOTE,
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  otherShards: ({ otherShards = [] }) => otherShards,
  // The other shards of the transaction hold their locks until its anchor commits.
  isUrgent: ({ alone }) => !alone,
  forUser(request, permit) {
    permit.checkOwnTxn(request.attempt.txn);
    return request;
  },
  validate(request, host) {
    const bytes = checkVote(request, host);
    checkAnchor(host, request.attempt.txn);
    const [shard, shardCount] = [host.parts.shard, host.parts.shardCount()];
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
    // An anchor that has prepared goes on to commit, so it never answers `prepared`.
    return vote(host, request, otherShards) as Promise<AnswerTo<'commit-one-phase'>>;
  },
};

/** Returns the size of the transaction's part. */
function checkVote(request: RequestOf<Vote>, host: RequestHost): number {
  const bytes = checkTransaction(request);
  request.ranges.forEach((range, index) => checkOverlap(host, range, 'ranges', index));
  return bytes;
}

async function vote(
  { gc, prepares, stateMachine, parts }: RequestHost,
  request: RequestOf<Vote>,
  otherShards?: readonly ShardId[],
): Promise<AnswerTo<Vote>> {
  const { txn, priority } = request.attempt;
  // The log also reaches the replicas of the previous release.
  if (hasSurplusRows(request)) await parts.checkRowsSupported();
  if (gc.mayBeFromFuture(txn)) await gc.checkNotFromFuture(txn);
  const { row } = stateMachine.ownership;
  // Invariant `repeats-keep-their-outcome`: this may be a repeat of a commit that the parent has applied. Without the parent's record,
  // this shard would take the commit's own writes for a conflict, and answer with a final no.
  if (row?.kind === 'owner' && priority <= (row.origin?.ts ?? -1n) && txn.anchor !== parts.shard) {
    const status = await parts.router.send({ kind: 'status', shard: txn.anchor, txn });
    if (status.record.state === 'committed') return status;
  }
  return await prepares.prepare(request, otherShards);
}
