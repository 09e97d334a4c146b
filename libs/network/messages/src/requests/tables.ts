import { prefixEnd } from '@synod/runtime';
import { collectionPrefix } from '../rows/ordered-keys';
import type { ScanRange } from '../ranges/scan-range';
import type { CoordinatorRequest, CoordinatorResponse } from './coordinator';
import type { QueueRequest, QueueResponse } from './dispatch';
import { checkedKeysOf, mutationBytes, writesOf } from '../rows/mutation';
import type { TimestampRequest, TimestampResponse } from './oracle';
import type { StorageRequest, StorageResponse } from '../storage/storage';
import type { Footprint } from '../rows/transaction';
import { type WatchedKeys, watchedRange } from '../storage/watch';
import type { Message, RequestDeclaration, RequestTable, TouchedKeys } from './declaration';

/** Rights follow from the keys, so each request to a shard must declare them, even if it has none. */
type WithKeys = { readonly keys: object };

const BY_KEYS: TouchedKeys<{ readonly keys: readonly Buffer[] }> = { reads: ({ keys }) => keys };
const BY_RANGE: TouchedKeys<ScanRange> = { scans: (range) => [range] };
const BY_COLLECTION: TouchedKeys<{ readonly collection: string }> = {
  scans({ collection }) {
    const start = collectionPrefix(collection);
    return [{ start, end: prefixEnd(start) as Buffer }];
  },
};
const BY_WATCHED_KEYS: TouchedKeys<{ readonly keys: WatchedKeys }> = {
  reads: ({ keys }) => (keys.isPrefix ? [] : [keys.key]),
  scans: ({ keys }) => (keys.isPrefix ? [watchedRange(keys)] : []),
};

/** Returns the size of the keys and values that a transaction writes. Index entries have most of their bytes in the key. */
export function commitBytesOf({ writes }: Footprint): number {
  return writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
}

const VOTE: Omit<RequestDeclaration<Footprint, StorageResponse>, 'answers'> & WithKeys = {
  effect: 'idempotent',
  keys: {
    reads: ({ reads }) => reads.map(({ key }) => key),
    scans: ({ ranges }) => ranges,
    writes: ({ writes }) => writes,
  },
  writtenBytes: commitBytesOf,
};

export const STORAGE_REQUESTS = {
  get: { effect: 'read', answers: ['got'], keys: BY_KEYS },
  'get-recent': { effect: 'read', answers: ['got-recent'], keys: BY_KEYS },
  read: {
    effect: 'read',
    answers: ['read'],
    accepts: ({ keys }, answer) => 'values' in answer && answer.values.length === keys.length,
    keys: BY_KEYS,
  },
  scan: {
    effect: 'read',
    answers: ['scan', 'packed'],
    accepts: ({ packed }, { kind }) => packed === true || kind === 'scan',
    keys: BY_RANGE,
  },
  list: { effect: 'read', answers: ['listed'], keys: BY_RANGE },
  query: { effect: 'read', answers: ['queried'], keys: BY_COLLECTION },
  survey: { effect: 'read', answers: ['surveyed'], keys: BY_RANGE },
  changes: { effect: 'read', answers: ['changes'], keys: BY_WATCHED_KEYS },
  mutate: {
    effect: 'idempotent',
    answers: ['mutated'],
    keys: { reads: ({ mutations }) => checkedKeysOf(mutations), writes: ({ mutations }) => writesOf(mutations) },
    writtenBytes: ({ mutations }) => {
      let bytes = 0;
      for (const each of mutations) bytes += mutationBytes(each);
      return bytes;
    },
  },
  increment: {
    effect: 'idempotent',
    answers: ['incremented'],
    // Like the increment of a key, each needs free space and the right to read.
    keys: { writes: ({ increments }) => increments.map(({ key }) => ({ key, value: undefined, by: 0 })) },
  },
  'drop-range': { effect: 'idempotent', answers: ['range-dropped'], keys: BY_RANGE },
  prepare: { ...VOTE, answers: ['prepared', 'conflict', 'record'] },
  'commit-one-phase': { ...VOTE, answers: ['record', 'conflict'] },
  decide: { effect: 'idempotent', answers: ['record'], keys: {} },
  status: { effect: 'read', answers: ['record'], keys: {} },
  resolve: { effect: 'idempotent', answers: ['resolved'], keys: {} },
  // The next three change no data, so a lost answer leaves no outcome in doubt.
  claim: { effect: 'read', answers: ['claimed'], keys: {} },
  release: { effect: 'read', answers: ['released'], keys: {} },
  'found-span': {
    effect: 'read',
    answers: ['span-founded'],
    keys: { writes: ({ key }) => [{ key, value: undefined }] },
  },
  inherit: {
    effect: 'idempotent',
    answers: ['inherited'],
    keys: {},
    writtenBytes: ({ command }) => command.length,
  },
  attest: { effect: 'read', answers: ['attestations'], keys: {} },
  'read-index': { effect: 'read', answers: ['read-index'], keys: {} },
  hold: { effect: 'idempotent', answers: ['held'], keys: {} },
  'raise-floor': { effect: 'idempotent', answers: ['floor'], keys: {} },
  digest: { effect: 'read', answers: ['digest'], keys: {} },
  expel: { effect: 'idempotent', answers: ['expelled'], keys: {} },
  'show-dispute': { effect: 'read', answers: ['dispute'], keys: {} },
  'settle-dispute': { effect: 'idempotent', answers: ['settling'], keys: {} },
  identify: { effect: 'read', answers: ['identity'], keys: {} },
  ping: { effect: 'read', answers: ['pong'], keys: {} },
} as const satisfies RequestTable<StorageRequest, StorageResponse> & Record<StorageRequest['kind'], WithKeys>;

export const COORDINATOR_REQUESTS = {
  begin: { effect: 'read', answers: ['begun'] },
  commit: { effect: 'once', answers: ['outcome'] },
  outcome: { effect: 'idempotent', answers: ['outcome'] },
} as const satisfies RequestTable<CoordinatorRequest, CoordinatorResponse>;

export const ORACLE_REQUESTS = {
  // A lost timestamp does no harm, so the request counts as a read.
  timestamps: { effect: 'read', answers: ['timestamps'] },
  attest: { effect: 'read', answers: ['attestation'] },
} as const satisfies RequestTable<TimestampRequest, TimestampResponse>;

export const QUEUE_REQUESTS = {
  take: { effect: 'read', answers: ['offers'] },
  count: { effect: 'read', answers: ['counted'] },
} as const satisfies RequestTable<QueueRequest, QueueResponse>;

type OfKind<Res, Kind> = Kind extends string ? Extract<Res, { readonly kind: Kind }> : never;
type Declared<Table extends Record<string, { readonly answers: readonly string[] }>, Res, R extends Message> = OfKind<
  Res,
  Table[R['kind']]['answers'][number]
>;

/** Type of the answer to a request of any of the four protocols, or to a kind of request to a shard. */
export type AnswerTo<R extends Message | StorageRequest['kind']> = R extends string
  ? Declared<typeof STORAGE_REQUESTS, StorageResponse, { kind: R }>
  : R extends StorageRequest
    ? Exclude<
        Declared<typeof STORAGE_REQUESTS, StorageResponse, R>,
        'packed' extends keyof R ? never : { kind: 'packed' }
      >
    : R extends CoordinatorRequest
      ? Declared<typeof COORDINATOR_REQUESTS, CoordinatorResponse, R>
      : R extends TimestampRequest
        ? Declared<typeof ORACLE_REQUESTS, TimestampResponse, R>
        : Declared<typeof QUEUE_REQUESTS, QueueResponse, R & Message>;

export type RequestOf<K extends StorageRequest['kind']> = Extract<StorageRequest, { readonly kind: K }>;

/** Returns the declaration of a request's kind. Its functions must be called with that request only. */
export function declarationOf(request: StorageRequest): RequestDeclaration<StorageRequest, StorageResponse> {
  return STORAGE_REQUESTS[request.kind] as RequestDeclaration<StorageRequest, StorageResponse>;
}
