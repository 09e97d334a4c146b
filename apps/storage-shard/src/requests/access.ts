import { type Audience, ownerIdOf, type Permit } from '@synod/access';
import { type Mutation, type StorageRequest, type WatchedKeys, watchedRange } from '@synod/messages';

/** Allowed callers for each kind of request. Storage nodes are listed too, because they forward unary calls and recover transactions. */
export const AUDIENCES: Readonly<Record<StorageRequest['kind'], readonly Audience[]>> = {
  identify: ['user', 'job'],
  get: ['store-user', 'storage-shard'],
  'get-recent': ['store-user', 'storage-shard'],
  mutate: ['store-user', 'storage-shard'],
  scan: ['store-user', 'storage-shard'],
  list: ['store-user', 'storage-shard'],
  changes: ['store-user', 'storage-shard'],
  survey: ['store-user'],
  claim: ['store-user', 'txn-coordinator'],
  release: ['store-user', 'txn-coordinator'],
  // A read of no keys finds the shard's leader for `synod status`, and needs no right.
  read: ['user', 'job', 'txn-coordinator'],
  attest: ['user', 'job', 'txn-coordinator', 'storage-shard'],
  'commit-one-phase': ['store-user', 'txn-coordinator'],
  decide: ['store-user', 'txn-coordinator', 'storage-shard'],
  digest: ['storage-shard'],
  expel: ['storage-shard'],
  // A dispute shows the keys of all users, and its settlement overwrites them.
  'show-dispute': ['administrator'],
  'settle-dispute': ['administrator'],
  ping: ['storage-shard'],
  status: ['txn-coordinator', 'storage-shard'],
  prepare: ['txn-coordinator'],
  // A shard believes the outcome and the commit timestamp in a resolve.
  resolve: ['txn-coordinator'],
  // A master holds the snapshots of its jobs, but cannot read them.
  hold: ['store-user', 'txn-coordinator', 'storage-shard', 'mapreduce-master'],
  'raise-floor': ['storage-shard'],
  'read-index': ['storage-shard'],
};

/**
 * Checks a request against the caller's permissions, without reading any stored data (invariant `access-needs-a-right`).
 * @returns the request to run. In a `mutate` request from a user, that user is set as the session's owner.
 * @throws {SynodError} `permission-denied`
 */
export function authorize(request: StorageRequest, permit: Permit): StorageRequest {
  const { user } = permit;
  if (user === undefined) return request;
  switch (request.kind) {
    case 'identify':
    case 'attest':
    case 'hold':
    case 'show-dispute':
    case 'settle-dispute':
      return request;
    case 'get':
    case 'get-recent':
    case 'read':
      for (const key of request.keys) permit.checkKey('read', key);
      return request;
    case 'scan':
    case 'list':
    case 'survey':
      permit.checkScan(request.start, request.end);
      return request;
    case 'changes':
      authorizeWatch(request.keys, permit);
      return request;
    case 'claim':
      return { ...request, owner: user.name, claims: request.claims.filter((claim) => permit.mayClaim(claim)) };
    case 'release':
      return { ...request, owner: user.name };
    case 'mutate':
      authorizeMutations(request.mutations, permit);
      return { ...request, owner: ownerIdOf(user) };
    case 'commit-one-phase':
      permit.checkFootprint(request);
      permit.checkOwnTxn(request.attempt.txn);
      return request;
    case 'decide':
      permit.checkOwnTxn(request.txn);
      return request;
    case 'digest':
    case 'expel':
    case 'ping':
    case 'status':
    case 'prepare':
    case 'resolve':
    case 'read-index':
    case 'raise-floor':
      return permit.deny(`send ${request.kind}`);
  }
}

/**
 * Checks the caller's permissions for mutations. Puts and deletions need only write permission. Other mutations also need read permission,
 * because their results depend on the old value.
 * @throws {SynodError} `permission-denied`
 */
export function authorizeMutations(mutations: readonly Mutation[], permit: Permit): void {
  for (const { kind, key } of mutations) {
    permit.checkKey('write', key);
    if (kind !== 'put') permit.checkKey('read', key);
  }
}

/** @throws {SynodError} `permission-denied` unless the caller may read all the keys */
export function authorizeWatch(keys: WatchedKeys, permit: Permit): void {
  const { start, end } = watchedRange(keys);
  if (keys.isPrefix) permit.checkScan(start, end);
  else permit.checkKey('read', keys.key);
}
