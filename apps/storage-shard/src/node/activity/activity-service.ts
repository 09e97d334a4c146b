import { type Guard, guardedService } from '@synod/access';
import type { ServiceHandlers } from '@synod/rpc';
import { type ShardId, txnName } from '@synod/two-phase-commit';
import type { ShardHost } from '../../leader/shard-host';
import type { HotKeys } from './hot-keys';

const HOT_KEYS_MAX = 20;
const IN_DOUBT_MAX = 100;

/** Returns the handler of `Storage.Activity`. An operator sees only the hot keys that the operator may read. */
export function activityService(
  hosts: ReadonlyMap<ShardId, Pick<ShardHost, 'doubts'>>,
  hotKeys: HotKeys,
  guard: Guard,
): ServiceHandlers<'synod.storage.v1.Storage'> {
  return guardedService(guard, 'synod.storage.v1.Storage', {
    Activity: {
      admits: ['operator'],
      handle: (_request, _context, { user }) => {
        const doubts = [...hosts].flatMap(([shard, host]) => host.doubts().map((doubt) => ({ shard, ...doubt })));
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
    },
  });
}
