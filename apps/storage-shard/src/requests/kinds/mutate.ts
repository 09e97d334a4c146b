import { ownerIdOf } from '@synod/access';
import { checkedKeysOf, checkMutations, checkTimestamp, writesOf } from '@synod/messages';
import type { ShardRequest } from '../declaration';

export const mutate: ShardRequest<'mutate'> = {
  callers: ['store-user', 'storage-shard'],
  keys: { reads: ({ mutations }) => checkedKeysOf(mutations), writes: ({ mutations }) => writesOf(mutations) },
  cost: 'write',
  countsAs: 'write',
  needs({ mutations }) {
    let feature: 'time-to-live' | undefined;
    for (const { kind, ttlMs } of mutations) {
      if (kind === 'conditional') return 'ordered-span';
      if (kind === 'renew') return 'key-deadlines';
      if (ttlMs !== undefined) feature = 'time-to-live';
    }
    return feature;
  },
  forUser: (request, _, user) => ({ ...request, owner: ownerIdOf(user) }),
  validate({ session, mutations }) {
    checkTimestamp(session, 'session');
    return checkMutations(mutations);
  },
  run: (host, request) => host.mutations.mutate(request),
};
