import type { Instance } from '@synod/paxos';
import type { Disk } from '@synod/runtime';
import type { GroupBootstrap } from '../api';
import { NodeLog } from './node-log';

/** Maximum size of a log segment, in bytes. The two records that `writeBootstrapLog` writes fit into one segment. */
const SEGMENT_BYTES = 1 << 20;

/**
 * Writes the initial write-ahead log for a prepopulated store. Tools use this function to create data folders offline.
 *
 * The log contains the initial members but no commands, so new members must catch up from a snapshot.
 * @param through last instance applied to the store; must equal the applied index passed to `writeGroupState`
 */
export async function writeBootstrapLog(
  disk: Disk,
  folder: string,
  { group, members }: GroupBootstrap,
  through: Instance,
): Promise<void> {
  const log = await NodeLog.open({ disk, folder, segmentBytes: SEGMENT_BYTES, onRecord: () => undefined });
  await log.append([
    { group, record: { kind: 'bootstrap', members } },
    { group, record: { kind: 'truncated', through } },
  ]);
  await log.close();
}
