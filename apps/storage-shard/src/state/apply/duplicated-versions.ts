import { storeSupports } from '@synod/runtime';
import type { Versions } from '@synod/store';
import type { FloorState } from '../rows/floor';

/** Writer of a shard's versions in one layout. */
export type VersionWriter = Pick<Versions, 'put'>;

/**
 * Reports whether a shard still has the layout of store versions 1 and 2, in which the history holds a duplicate of each newest version. The
 * answer depends only on the cluster's record and the shard's log, so all replicas change their layout at the same log entry: the cutover.
 * @param initialStoreVersion store version in which the cluster was created
 */
export function keepsDuplicates(initialStoreVersion: number, { cutoverTs }: FloorState): boolean {
  return cutoverTs === undefined && !storeSupports(initialStoreVersion, 'begins-in-current-layout');
}

/** Returns a writer for the layout of store versions 1 and 2. */
export function duplicating(versions: Versions): VersionWriter {
  return { put: versions.putTwice.bind(versions) };
}
