import type { StorageRequest } from '@synod/messages';
import type { StoreView } from '@synod/metadata';
import { SynodError } from '@synod/runtime';

/**
 * Rejects writes that have a time to live while an upgrade is in progress. The previous release cannot read such writes from the log.
 * @throws {SynodError} `unavailable`. The client retries on this error, which helps if the upgrade has finished but this node does not know
 * that yet.
 */
export function checkTtlAllowed(request: StorageRequest, store: StoreView): void {
  if (
    request.kind !== 'mutate' ||
    request.mutations.every(({ ttlMs }) => ttlMs === undefined) ||
    store.supports('time-to-live')
  )
    return;
  throw new SynodError('unavailable', 'a time to live needs a finished upgrade; run "synod upgrade finalize"');
}
