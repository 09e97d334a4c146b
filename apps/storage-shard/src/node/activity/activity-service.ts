import { type Guard, guardedService } from '@synod/access';
import type { ServiceHandlers } from '@synod/rpc';
import { type ShardId, txnName } from '@synod/two-phase-commit';
import type { Vitals } from '@synod/service-kit';
import type { ShardHost } from '../../leader/shard-host';
import type { HotKeys } from './hot-keys';
import type { NodeAccounts } from '../../requests/accounts/node-accounts';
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

/** Returns a function that records the rate, the latency and the keys of an answered request. */
export function requestMeter(vitals: Pick<Vitals, 'record'>, hotKeys: HotKeys): NodeAccounts['record'] {
  return (request, response, { arrivedUs, answeredUs }) => {
    if (response.kind === 'error') return;
    const elapsedUs = answeredUs - arrivedUs;
    if (request.kind === 'query' || request.kind === 'list' || request.kind === 'scan')
      vitals.record('read', elapsedUs);
    const { countsAs, keys } = declarationOf(request);
    if (countsAs === undefined) return;
    const reads = countsAs === 'read' ? (keys.reads?.(request) ?? []) : [];
    const writes = keys.writes?.(request) ?? [];
    for (const key of reads) hotKeys.note(key, 'reads', answeredUs);
    // The writes of a conflict count too, because conflicts are the reason to look for a hot key.
    for (const { key } of writes) hotKeys.note(key, 'writes', answeredUs);
    // Only the anchor shard answers with the decision, so each transaction counts once.
    const commits = Number(response.kind === 'record' && response.record.state === 'committed');
    const count = countsAs === 'commit' ? commits : reads.length + writes.length;
    if (count > 0) vitals.record(countsAs, elapsedUs, count);
  };
}
