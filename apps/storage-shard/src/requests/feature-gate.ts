import { expires, type StorageRequest } from '@synod/messages';
import type { StoreView } from '@synod/metadata';
import { SynodError } from '@synod/runtime';

const NAMES = {
  'time-to-live': 'a time to live',
  'increments-in-transactions': 'an increment in a transaction',
  claims: 'a claim',
  'key-deadlines': 'a renewal, or a time to live in a transaction,',
} as const;

/**
 * Rejects a request that would put a command into the log that the previous release cannot read, while an upgrade is in progress.
 * @throws {SynodError} `unavailable`. The client retries on this error, which helps if the upgrade has finished but this node does not know
 * that yet.
 */
export function checkFeatures(request: StorageRequest, store: Pick<StoreView, 'supports'>): void {
  const feature = featureOf(request);
  if (feature === undefined || store.supports(feature)) return;
  throw new SynodError('unavailable', `${NAMES[feature]} needs a finished upgrade; run "synod upgrade finalize"`);
}

function featureOf(request: StorageRequest): keyof typeof NAMES | undefined {
  if (request.kind === 'claim') return 'claims';
  if (request.kind === 'mutate') {
    if (request.mutations.some(({ kind }) => kind === 'renew')) return 'key-deadlines';
    return request.mutations.some(({ ttlMs }) => ttlMs !== undefined) ? 'time-to-live' : undefined;
  }
  if (!('writes' in request)) return undefined;
  if (request.writes.some(expires)) return 'key-deadlines';
  return request.writes.some(({ by }) => by !== undefined) ? 'increments-in-transactions' : undefined;
}
