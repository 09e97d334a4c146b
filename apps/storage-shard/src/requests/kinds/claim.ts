import { checkClaims } from '@synod/messages';
import { checkRangeTags } from '@synod/routing';
import type { ShardRequest } from '../declaration';
import { checkOwn } from './checks';

export const claim: ShardRequest<'claim'> = {
  callers: ['store-user', 'txn-coordinator'],
  keys: {},
  // A claim may wait for long, and costs nothing meanwhile. The shard limits the number of waiting claims.
  cost: { lane: 'read', bytes: 0 },
  needs: () => 'claims',
  forUser: (request, permit, user) => ({
    ...request,
    owner: user.name,
    claims: request.claims.filter((each) => permit.mayClaim(each)),
  }),
  validate(request, host) {
    checkClaims(request);
    request.claims.forEach(({ key }, index) => checkOwn(host, key, 'claims', index));
    checkRangeTags(request.claims.flatMap(({ key, end }) => (end === undefined ? [] : { start: key, end })));
  },
  run: ({ gate }, request, work) =>
    gate.claims.claim(request, work.deadlineUs).then((granted) => ({ kind: 'claimed', granted })),
};

export const release: ShardRequest<'release'> = {
  callers: claim.callers,
  keys: {},
  cost: 'urgent',
  forUser: (request, _, user) => ({ ...request, owner: user.name }),
  run({ leadership, gate }, request) {
    leadership.current();
    gate.claims.release(request);
    return { kind: 'released' };
  },
};
