import type { MessageTypes } from '@synod/messages';
import { type ServiceHandlers, status, StatusError } from '@synod/rpc';
import type { Caller } from '../../auth/caller';
import { deleteRangeRequest, type LeaseId } from '../../state/requests';
import type { BidAdmission } from './bid-admission';
import { PlaceLost, LockQueue } from './lock-queue';
import { callerOf } from '../guards/caller-of';
import { whileAllowed } from '../guards/end-with-right';
import type { ServedMember } from '../member';

/** TTL of the lease that is created automatically if the caller supplies none. It matches etcd's default session TTL. */
const SESSION_TTL_SECONDS = 60n;

const POINT = Buffer.alloc(0);

/**
 * Serves the gRPC service `Lock`. The revision in the header of a `Lock` response is a fencing token: each holder gets a higher token than
 * all earlier holders (invariant `fencing-revision-grows`).
 */
export function lockService(member: ServedMember, bids: BidAdmission): ServiceHandlers<'v3lockpb.Lock'> {
  const { header, host } = member;
  return {
    Lock: ({ name, lease }, context) =>
      member.answer(context, () => {
        const caller = callerOf(context);
        const queue = new LockQueue(host, Buffer.concat([name, Buffer.from('/')]), caller);
        const hasPlace = (): Promise<boolean> => queue.includes(BigInt(lease));
        const compete = async (): Promise<MessageTypes['v3lockpb.LockResponse']['input']> => {
          const place = await queue.enlist(await sessionLease(member, BigInt(lease), caller), POINT);
          try {
            const revision = await host.room.whilePresent(() => queue.waitForTurn(place, context.signal));
            return { header: header(revision), key: place.key };
          } catch (error) {
            // Remove the waiter from the queue. Otherwise a client that has disconnected could get the lock later.
            await queue.leave(place);
            throw error instanceof PlaceLost ? new StatusError(status.UNKNOWN, 'mutex: session is expired') : error;
          }
        };
        return whileAllowed(member, context, queue.mayWait(BigInt(lease)), () =>
          bids.run(name, context, hasPlace, compete),
        );
      }),
    Unlock: ({ key }, context) =>
      member.answer(context, async () => {
        const { revision } = await host.deleteRange(deleteRangeRequest(key, POINT), callerOf(context));
        return { header: header(revision) };
      }),
  };
}

/** Returns the id of the caller's lease. If `lease` is 0, creates a new lease. */
export async function sessionLease({ host }: ServedMember, lease: LeaseId, caller: Caller): Promise<LeaseId> {
  return lease !== 0n ? lease : (await host.leases.grant(0n, SESSION_TTL_SECONDS, caller)).id;
}
