import { type Guard, guardedService } from '@synod/access';
import type { ServiceHandlers } from '@synod/rpc';
import { type ShardId, txnName } from '@synod/two-phase-commit';
import type { StorageRequest, StorageResponse } from '@synod/messages';
import type { Clock } from '@synod/runtime';
import type { Vitals } from '@synod/service-kit';
import type { ShardHost } from '../../leader/shard-host';
import type { HotKeys } from './hot-keys';
import type { StorageHandler } from '../../requests/declaration';
import { declarationOf } from '../../requests/table';

const HOT_KEYS_MAX = 20;
const IN_DOUBT_MAX = 100;

/** Returns the handler of `Storage.Activity`. An operator sees only the hot keys that the operator may read. */
export function activityService(
  hosts: ReadonlyMap<ShardId, ShardHost>,
  hotKeys: HotKeys,
  guard: Guard,
): ServiceHandlers<'synod.storage.v1.Storage'> {
  return guardedService(guard, 'synod.storage.v1.Storage', {
    Activity: (_request, _context, { user }) => {
      const doubts = [...hosts].flatMap(([shard, { recovery }]) =>
        recovery.doubts().map((doubt) => ({ shard, ...doubt })),
      );
      return {
        hotKeys: hotKeys
          .hottest()
          .filter(({ key }) => user?.rights.allows('read', key) ?? true)
          .slice(0, HOT_KEYS_MAX),
        inDoubt: doubts
          .sort((a, b) => b.ageUs - a.ageUs)
          .slice(0, IN_DOUBT_MAX)
          .map(({ shard, lock, ageUs }) => ({
            shard,
            handle: txnName(lock.txn),
            attempt: lock.attempt,
            ageMs: Math.round(ageUs / 1_000),
          })),
        inDoubtCount: doubts.length,
      };
    },
  });
}

/** Returns a wrapper for a storage node's handler. The wrapper records the rate, the latency and the keys of each answered request. */
export function requestMeter(
  clock: Clock,
  vitals: Pick<Vitals, 'record'>,
  hotKeys: HotKeys,
): (handle: StorageHandler) => StorageHandler {
  function note(request: StorageRequest, response: StorageResponse, startUs: number): void {
    const { countsAs, keys } = declarationOf(request);
    if (countsAs === undefined) return;
    const nowUs = clock.monotonicUs();
    const reads = countsAs === 'read' ? (keys.reads?.(request) ?? []) : [];
    const writes = keys.writes?.(request) ?? [];
    for (const key of reads) hotKeys.note(key, 'reads', nowUs);
    // The writes of a conflict count too, because conflicts are the reason to look for a hot key.
    for (const { key } of writes) hotKeys.note(key, 'writes', nowUs);
    // Only the anchor shard answers with the decision, so each transaction counts once.
    const commits = Number(response.kind === 'record' && response.record.state === 'committed');
    const count = countsAs === 'commit' ? commits : reads.length + writes.length;
    if (count > 0) vitals.record(countsAs, nowUs - startUs, count);
  }

  return (handle) => (request, caller, work) => {
    const startUs = clock.monotonicUs();
    return handle(request, caller, work).then((response) => {
      note(request, response, startUs);
      return response;
    });
  };
}
