import type { Permit } from '@synod/access';
import { type WatchedKeys, watchedRange } from '@synod/messages';
import { type NodeRequest, PAGE } from '../declaration';

export const changes: NodeRequest<'changes'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: PAGE,
  async runAtNode(node, request, work) {
    node.hostOf(request.shard).checkHasSpan();
    return { kind: 'changes', ...(await node.watches.changes(request, work)) };
  },
};

/**
 * Checks the rights for a watch that arrives outside `Storage/Exchange`.
 * @throws {SynodError} `permission-denied` unless the caller may read all the keys
 */
export function authorizeWatch(keys: WatchedKeys, permit: Permit): void {
  const { start, end } = watchedRange(keys);
  if (keys.isPrefix) permit.checkScan(start, end);
  else permit.checkKey('read', keys.key);
}
