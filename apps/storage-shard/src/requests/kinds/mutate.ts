import { ownerIdOf } from '@synod/access';
import { checkMutations, checkTimestamp } from '@synod/messages';
import type { ShardRequest } from '../declaration';

export const mutate: ShardRequest<'mutate'> = {
  callers: ['store-user', 'storage-shard'],
  keys: { writes: ({ mutations }) => mutations },
  cost: 'write',
  countsAs: 'write',
  needs({ mutations }) {
    if (mutations.some(({ kind }) => kind === 'renew')) return 'key-deadlines';
    return mutations.some(({ ttlMs }) => ttlMs !== undefined) ? 'time-to-live' : undefined;
  },
  forUser: (request, _, user) => ({ ...request, owner: ownerIdOf(user) }),
  validate({ session, mutations }) {
    checkTimestamp(session, 'session');
    return checkMutations(mutations);
  },
  run: (host, request) => host.mutations.mutate(request),
};
