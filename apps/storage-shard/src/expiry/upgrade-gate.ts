import type { StorageRequest } from '@synod/messages';
import type { StoreView } from '@synod/metadata';
import { SynodError } from '@synod/runtime';

/**
 * Keeps deadlines out of the log while a node may still run the previous release.
 * @throws {SynodError} `unavailable`, because this node may only be late in learning of the finished upgrade
 */
export function checkTtlAllowed(request: StorageRequest, store: StoreView): void {
  if (request.kind !== 'mutate' || request.mutations.every(({ ttlMs }) => ttlMs === undefined) || store.upgraded)
    return;
  throw new SynodError('unavailable', 'a time to live needs a finished upgrade; run "synod upgrade finalize"');
}
