import type { StorageRequest } from '@synod/messages';
import type { StoreView } from '@synod/metadata';
import { SynodError } from '@synod/runtime';

/**
 * Rejects writes with a time to live until the upgrade is finished, because the previous release cannot read them from the log.
 * @throws {SynodError} `unavailable`, which makes the client retry. This node may not know yet that the upgrade has finished.
 */
export function checkTtlAllowed(request: StorageRequest, store: StoreView): void {
  if (request.kind !== 'mutate' || request.mutations.every(({ ttlMs }) => ttlMs === undefined) || store.upgraded)
    return;
  throw new SynodError('unavailable', 'a time to live needs a finished upgrade; run "synod upgrade finalize"');
}
