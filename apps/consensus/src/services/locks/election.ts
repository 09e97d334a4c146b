import type { MessageTypes } from '@synod/messages';
import { type CallContext, type ServiceHandlers, status, StatusError } from '@synod/rpc';
import { deleteRangeRequest, putRequest, rangeRequest, type OperationRequest } from '../../state/requests';
import type { TxnResult } from '../../state/results';
import type { BidAdmission } from './bid-admission';
import { PlaceLost, LockQueue } from './lock-queue';
import { callerOf } from '../guards/caller-of';
import { streamWhileAllowed, whileAllowed } from '../guards/end-with-right';
import { encodeEntry } from '../wire/encode';
import { sessionLease } from './lock';
import type { ServedMember } from '../member';

type LeaderKey = MessageTypes['v3electionpb.LeaderKey']['output'];
type LeaderResponse = MessageTypes['v3electionpb.LeaderResponse']['input'];

const POINT = Buffer.alloc(0);

/**
 * Serves the gRPC service `Election`. Candidates wait in a queue to become the leader. The leader can change its value or resign. The
 * errors are the same as in etcd's concurrency package.
 */
export function electionService(member: ServedMember, bids: BidAdmission): ServiceHandlers<'v3electionpb.Election'> {
  const { header, host } = member;
  const candidates = (name: Buffer, context: CallContext): LockQueue =>
    new LockQueue(host, Buffer.concat([name, Buffer.from('/')]), callerOf(context));
  return {
    Campaign: ({ name, lease, value }, context) =>
      member.answer(context, () => {
        const queue = candidates(name, context);
        const hasPlace = (): Promise<boolean> => queue.includes(BigInt(lease));
        const compete = async (): Promise<MessageTypes['v3electionpb.CampaignResponse']['input']> => {
          const leaseId = await sessionLease(member, BigInt(lease), callerOf(context));
          const place = await queue.enlist(leaseId, value);
          const leader = { name, key: place.key, rev: place.createRevision.toString(), lease: leaseId.toString() };
          try {
            // A candidate that campaigns a second time keeps its position in the queue, but may change its value.
            if (place.present !== undefined && !place.present.value.equals(value)) {
              await asLeader(member, leader, [putRequest(place.key, value, { lease: leaseId })], context);
            }
            const revision = await host.room.whilePresent(() => queue.waitForTurn(place, context.signal));
            return { header: header(revision), leader };
          } catch (error) {
            await queue.leave(place);
            throw error instanceof PlaceLost ? new StatusError(status.UNKNOWN, 'election: session expired') : error;
          }
        };
        return whileAllowed(member, context, queue.mayWait(BigInt(lease)), () =>
          bids.run(name, context, hasPlace, compete),
        );
      }),
    Proclaim: ({ leader, value }, context) =>
      member.answer(context, async () => {
        const { key, lease } = required(leader);
        const put = putRequest(key, value, { lease: BigInt(lease) });
        return { header: header((await asLeader(member, required(leader), [put], context)).revision) };
      }),
    Leader: ({ name }, context) =>
      member.answer(context, async () => {
        const { entry, revision } = await candidates(name, context).holder();
        if (entry === undefined) throw new StatusError(status.UNKNOWN, 'election: no leader');
        return { header: header(revision), kv: encodeEntry(entry) };
      }),
    Observe: ({ name }, context) => {
      const queue = candidates(name, context);
      return streamWhileAllowed(member, context, queue.mayRead(), observe(member, queue, context));
    },
    Resign: ({ leader }, context) =>
      member.answer(context, async () => {
        const { key } = required(leader);
        const result = await attempt(member, required(leader), [deleteRangeRequest(key, POINT)], context);
        return { header: header(result.revision) };
      }),
  };
}

/** Yields an election's current leader, and then every change of the leader or its value. Rapid changes are coalesced. */
async function* observe(
  member: ServedMember,
  candidates: LockQueue,
  context: CallContext,
): AsyncGenerator<LeaderResponse> {
  const leaders = candidates.holders(context.signal);
  for (;;) {
    const { value: leader } = await member.stream(context, () => leaders.next());
    if (leader === undefined) return;
    yield { header: member.header(leader.revision), kv: encodeEntry(leader.entry) };
  }
}

/**
 * Runs operations in one transaction, on condition that the caller is still the leader.
 * @throws {StatusError} if the caller is no longer the leader
 */
async function asLeader(
  member: ServedMember,
  leader: LeaderKey,
  operations: readonly OperationRequest[],
  context: CallContext,
): Promise<TxnResult> {
  const result = await attempt(member, leader, operations, context);
  if (!result.succeeded) throw new StatusError(status.UNKNOWN, 'election: not leader');
  return result;
}

function attempt(
  { host }: ServedMember,
  { key, rev }: LeaderKey,
  operations: readonly OperationRequest[],
  context: CallContext,
): Promise<TxnResult> {
  return host.txn(
    {
      kind: 'txn',
      compare: [{ key, rangeEnd: POINT, target: 'create', result: 'equal', operand: BigInt(rev) }],
      success: operations,
      failure: [rangeRequest(key, POINT)],
    },
    callerOf(context),
  );
}

function required(leader: LeaderKey | null): LeaderKey {
  if (leader === null) throw new StatusError(status.UNKNOWN, '"leader" field must be provided');
  return leader;
}
