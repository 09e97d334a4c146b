import type { StoreClient } from '@synod/routing';
import type { BackupFolder } from '../files';
import { type Restored, type RestoreRest, type SourcePart, writeParts } from '../restore';
import { RestoreMarker } from '../restore-marker';
import type { Moment } from './catalog';
import { type MomentOptions, openMoment } from './moment-rows';

/** Restores one moment of a followed folder, as `restoreBackup` restores a backup. `rest` gets the manifest of the moment's full backup. */
export async function restoreMoment(
  client: StoreClient,
  folder: BackupFolder,
  moment: Moment,
  options: MomentOptions & { readonly rest?: RestoreRest },
): Promise<Restored> {
  const { ts: timestamp, full } = moment;
  const pages = await openMoment(folder, moment, options);
  const restoreRest = await options.rest?.(full.manifest);
  async function* parts(): AsyncGenerator<SourcePart> {
    for await (const { rows, fraction } of pages())
      yield { keyCount: rows.length, fraction, read: () => Promise.resolve(rows.values()) };
  }
  const marker = new RestoreMarker(client, full.manifest, timestamp);
  return writeParts(client, { timestamp, marker, parts, restoreRest }, options.onProgress);
}
