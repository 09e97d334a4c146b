import type { Timestamp } from '@synod/two-phase-commit';
import type { BackupFolder } from '../files';
import { MANIFEST_FILE } from '../manifest';
import { Catalog, fullPrefixOf } from './catalog';
import { segmentNamed, UNFINISHED } from './segment';

/** Removes the files that no moment from `sinceTs` on needs, and those that a crash has left unfinished. */
export async function prune(folder: BackupFolder, sinceTs: Timestamp): Promise<void> {
  const { files, fulls, lastSegment } = await Catalog.read(folder);
  const oldest = fulls.findLast(({ manifest }) => manifest.timestamp <= sinceTs);
  const endTs = lastSegment?.throughTs ?? 0n;
  const names = new Set(files);
  const isObsolete = (file: string): boolean => {
    const prefix = fullPrefixOf(file);
    if (prefix !== undefined)
      return prefix < ((names.has(prefix + MANIFEST_FILE) ? oldest : fulls.at(-1))?.prefix ?? '');
    const { afterTs, throughTs } = segmentNamed(file.replace(UNFINISHED, '')) ?? {};
    if (afterTs === undefined || throughTs === undefined) return false;
    // The follower may be writing the segment after the last, and needs the last one at its next start.
    if (file.endsWith(UNFINISHED)) return afterTs < endTs;
    return throughTs < endTs && throughTs <= (oldest?.manifest.timestamp ?? 0n);
  };
  const obsolete = files.filter(isObsolete);
  // Manifests go first, so that a crash leaves no backup that claims to be complete.
  for (const file of obsolete) if (file.endsWith(MANIFEST_FILE)) await folder.remove(file);
  await folder.syncDirectory('');
  for (const file of obsolete) if (!file.endsWith(MANIFEST_FILE)) await folder.remove(file);
}
