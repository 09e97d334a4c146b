import type { etcdserverpb } from '@synod/messages';
import type { CallContext, ResponseWriter, ServiceHandlers } from '@synod/rpc';
import { SHED } from '@synod/runtime';
import { callerOf } from './guards/caller-of';
import { whileAllowed } from './guards/end-with-right';
import type { BidAdmission } from './locks/bid-admission';
import type { ServedMember } from './member';

/** Maximum number of renewals in progress on one stream. Concurrent renewals share the leader's round trip to a majority. */
const RENEWALS_MAX = 256;

export function leaseService(member: ServedMember, bids: BidAdmission): ServiceHandlers<'etcdserverpb.Lease'> {
  const { header, host } = member;
  return {
    LeaseGrant: ({ ID, TTL }, context) =>
      member.answer(context, async () => {
        if (bids.refusesGrant(context.peer)) throw SHED;
        const { revision, id, ttlSeconds } = await host.leases.grant(BigInt(ID), BigInt(TTL), callerOf(context));
        return { header: header(revision), ID: id.toString(), TTL: ttlSeconds.toString() };
      }),
    LeaseRevoke: ({ ID }, context) =>
      member.answer(context, async () => ({ header: header(await host.leases.revoke(BigInt(ID), callerOf(context))) })),
    LeaseKeepAlive: (requests, responses, context) =>
      member.stream(context, () =>
        whileAllowed(member, context, undefined, () => renewAll(member, requests, responses, context)),
      ),
    LeaseTimeToLive: ({ ID, keys }, context) =>
      member.answer(context, async () => {
        const lease = await host.leases.timeToLive(BigInt(ID), keys, callerOf(context));
        return {
          header: header(lease.revision),
          ID,
          TTL: lease.remainingSeconds.toString(),
          grantedTTL: lease.grantedSeconds.toString(),
          keys: keys ? [...lease.keys] : [],
        };
      }),
    LeaseLeases: (_, context) =>
      member.answer(context, async () => {
        const leases = (await host.leases.list(callerOf(context))).map((id) => ({ ID: id.toString() }));
        return { header: header(), leases };
      }),
  };
}

/** Renews leases concurrently, and answers in the order of the requests. The first failure in this order ends the stream. */
function renewAll(
  { host, header }: ServedMember,
  requests: AsyncIterable<etcdserverpb.LeaseKeepAliveRequest__Output>,
  responses: ResponseWriter<etcdserverpb.LeaseKeepAliveResponse>,
  context: CallContext,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const answer = async (ID: string, earlier: Promise<void> | undefined): Promise<void> => {
      const renewal = host.leases.keepAlive(BigInt(ID), callerOf(context));
      await Promise.allSettled([earlier, renewal]);
      await earlier;
      // For an expired lease, the answer contains a time to live of 0. This tells the client that the lease has ended.
      const { revision, ttlSeconds } = await renewal;
      const response = { header: header(revision), ID, TTL: ttlSeconds.toString() };
      while (!context.aborted && !responses.send(response)) await responses.drained();
    };
    const read = async (): Promise<void> => {
      let last: Promise<void> | undefined;
      let count = 0;
      for await (const { ID } of requests) {
        last = answer(ID, last);
        last.catch(reject);
        if (++count % RENEWALS_MAX === 0) await last;
      }
      await last;
    };
    read().then(resolve, reject);
  });
}
