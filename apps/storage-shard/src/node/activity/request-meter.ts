import type { StorageRequest, StorageResponse } from '@synod/messages';
import type { Caller, Clock, Work } from '@synod/runtime';
import type { Vitals } from '@synod/service-kit';
import type { HotKeys } from './hot-keys';

export type StorageHandler = (
  request: StorageRequest,
  caller: Caller | undefined,
  work: Work,
) => Promise<StorageResponse>;

/** Returns a wrapper for a storage node's handler. The wrapper records the rate, the latency and the keys of each answered request. */
export function requestMeter(
  clock: Clock,
  vitals: Pick<Vitals, 'record'>,
  hotKeys: HotKeys,
): (handle: StorageHandler) => StorageHandler {
  function note(request: StorageRequest, response: StorageResponse, startUs: number): void {
    const nowUs = clock.monotonicUs();
    switch (request.kind) {
      case 'get':
      case 'get-recent':
      case 'read':
        for (const key of request.keys) hotKeys.note(key, 'reads', nowUs);
        if (request.keys.length > 0) vitals.record('read', nowUs - startUs, request.keys.length);
        return;
      case 'mutate':
        for (const { key } of request.mutations) hotKeys.note(key, 'writes', nowUs);
        return vitals.record('write', nowUs - startUs, request.mutations.length);
      case 'prepare':
      case 'commit-one-phase':
        // Conflicts count too, because they are the reason to look for a hot key.
        for (const { key } of request.writes) hotKeys.note(key, 'writes', nowUs);
        // Only the anchor shard answers with the decision, so each transaction counts once.
        if (response.kind === 'record' && response.record.state === 'committed')
          vitals.record('commit', nowUs - startUs);
        return;
      default:
        return;
    }
  }

  return (handle) => (request, caller, work) => {
    const startUs = clock.monotonicUs();
    return handle(request, caller, work).then((response) => {
      note(request, response, startUs);
      return response;
    });
  };
}
