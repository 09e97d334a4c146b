import { type PointStore, readRange, SynodError } from '@synod/runtime';
import { type RowKeys, ROWS } from '../rows/shard-rows';

/** Rejects a snapshot from a node with folder format 1. Reads would not find its values, because they lie in rows of another kind. */
export async function rejectFirstLayout(store: PointStore, keys: RowKeys): Promise<void> {
  const former = await readRange(store, { ...keys.all(ROWS.formerVersions), limit: 1 });
  if (former.length === 0) return;
  throw new SynodError(
    'failed-precondition',
    'a storage node of an earlier release sent a snapshot; upgrade all storage nodes, then start this node again',
  );
}
