import { checkClaims } from '@synod/messages';
import { keyText } from '../../state/rows/key-text';
import type { ShardRequest } from '../declaration';
import { checkOverlap, checkOwn } from './checks';

export const claim: ShardRequest<'claim'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  // A claim may wait for long, and costs nothing meanwhile. The shard limits the number of waiting claims.
  cost: { lane: 'read', bytes: 0 },
  forUser: (request, permit, user) => ({
    ...request,
    owner: user.name,
    claims: request.claims.filter((each) => permit.mayClaim(each)),
  }),
  validate(request, host) {
    checkClaims(request);
    request.claims.forEach(({ key, end }, index) =>
      end === undefined
        ? checkOwn(host, key, 'claims', index)
        : checkOverlap(host, { start: key, end }, 'claims', index),
    );
  },
  run({ gate: { claims } }, request, work) {
    const contended = request.claims.find(
      ({ key, shared }) => !shared && claims.isClaimed(keyText(key), request.priority),
    )?.key;
    return claims.claim(request, work.deadlineUs).then((granted) => ({ kind: 'claimed', granted, contended }));
  },
};

export const release: ShardRequest<'release'> = {
  callers: claim.callers,
  cost: 'urgent',
  forUser: (request, _, user) => ({ ...request, owner: user.name }),
  run({ leadership, gate }, request) {
    leadership.current();
    gate.claims.release(request);
    return { kind: 'released' };
  },
};
