import { ownerIdOf } from '@synod/access';
import { checkIncrements, checkTimestamp, definitionKeyOf } from '@synod/messages';
import { prefixEnd } from '@synod/runtime';
import type { ShardRequest } from '../declaration';

export const increment: ShardRequest<'increment'> = {
  callers: ['store-user', 'txn-coordinator'],
  cost: 'write',
  countsAs: 'write',
  forUser(request, permit, user) {
    // The request does not name the index entries that it checks and writes.
    for (const key of request.increments.flatMap((each) => definitionKeyOf(each.key) ?? [])) {
      const end = prefixEnd(key) as Buffer;
      permit.checkScan(key, end);
      if (!user.rights.allowsScan(key, end, 'write'))
        permit.deny('increment a record without the right to write its whole collection');
    }
    return { ...request, owner: ownerIdOf(user) };
  },
  validate({ session, increments }) {
    checkTimestamp(session, 'session');
    return checkIncrements(increments);
  },
  run: (host, request) => host.increments.increment(request),
};
