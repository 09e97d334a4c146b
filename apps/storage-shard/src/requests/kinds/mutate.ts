import { ownerIdOf } from '@synod/access';
import { checkMutations, checkTimestamp } from '@synod/messages';
import type { ShardRequest } from '../declaration';

export const mutate: ShardRequest<'mutate'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: 'write',
  countsAs: 'write',
  forUser: (request, _, user) => ({ ...request, owner: ownerIdOf(user) }),
  validate({ session, mutations }) {
    checkTimestamp(session, 'session');
    return checkMutations(mutations);
  },
  run: (host, request) => host.mutations.mutate(request),
};
