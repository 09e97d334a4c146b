// Two things that only a large transaction needs before its commit: the rights of its user, and the version of the store.
import { Rights } from '@synod/access';
import { isOrderedKey, type ScanRange } from '@synod/messages';
import type { ShardRequestOptions, ShardRouter } from '@synod/routing';
import { type Call, SynodError, tooLarge } from '@synod/runtime';
import type { SharedParts } from './parts';
import type { MayScan } from './read-ranges';

/** Returns the test of which ranges the client's user may scan. Asks a storage node if merging `ranges` depends on it. */
export async function scanRights(
  { ports, router }: Pick<SharedParts, 'ports' | 'router'>,
  ranges: readonly ScanRange[],
  call: Call,
): Promise<MayScan> {
  const hashed = ranges.find(({ start }) => !isOrderedKey(start));
  if (ports.tokens === undefined || hashed === undefined) return () => true;
  // Rights may have changed since an earlier answer.
  const shard = router.routing.shardOf(hashed.start);
  const { user, readablePrefixes = [] } = await router.send({ kind: 'identify', shard }, { call });
  const rights = new Rights(readablePrefixes.map((prefix) => ({ kind: 'store', prefix, use: 'read' })));
  return ({ start, end }) => user === undefined || rights.allowsScan(start, end);
}

/**
 * Checks that the cluster takes a transaction for which `hasSurplusRows` holds.
 * @throws {SynodError} `too-large` until the upgrade is finalized, so that a caller who writes in batches tries a smaller one
 */
export async function checkRowsSupported(router: ShardRouter, options: ShardRequestOptions): Promise<void> {
  try {
    await router.require('uncounted-entries', 'a transaction with over 10000 keys and index entries', options);
  } catch (error) {
    throw error instanceof SynodError && error.kind === 'failed-precondition' ? tooLarge(error.message) : error;
  }
}
