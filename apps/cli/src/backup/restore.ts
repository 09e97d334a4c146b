import { restoreBackup, type RestoredCoordination, restoreMoment, type RestoreRest } from '@synod/backup';
import { type ErrorKind, SynodError } from '@synod/runtime';
import { type CoordinationOptions, prepareCoordination, reportCoordination } from './coordination';
import { print, timeText, withBar } from './folder';
import { checkShards, openCatalog, readMoment } from './moments';
import { withScratch } from './scratch';
import { type EndpointOptions, withClient } from '../session';
import { countText } from '../units';

export type RestoreOptions = EndpointOptions &
  CoordinationOptions & {
    readonly storeOnly?: boolean;
    readonly allowMissingShards?: boolean;
    readonly at?: bigint;
  };

/** Kinds of error that only interrupt a restore. Running the same command again resumes the restore. */
const INTERRUPTIONS: readonly ErrorKind[] = ['unavailable', 'overloaded', 'outcome-unknown', 'no-space'];

export async function restore(place: string, options: RestoreOptions): Promise<void> {
  const catalog = openCatalog(place);
  let others: RestoredCoordination | undefined;
  const { written, earlier, expired, conflicting } = await withClient(options, ({ store, etcd }) =>
    withScratch(async (scratch, temporary) => {
      const restOf =
        (isFollowed: boolean): RestoreRest =>
        async (manifest, folder, readMomentOf) => {
          checkShards(manifest, options);
          const { coordination } = manifest;
          if (coordination === undefined || options.storeOnly === true) return undefined;
          const saved = { folder, snapshot: coordination, moment: await readMomentOf(), isFollowed };
          const write = await prepareCoordination(etcd, saved, temporary, options);
          return async () => void (others = await write());
        };
      const moment = await withBar((onProgress) =>
        readMoment(catalog, { atTs: options.at, scratch, rest: restOf(true), onProgress }),
      );
      if (moment === undefined)
        return withBar((onProgress) =>
          restoreBackup(store, catalog.folder, { onProgress, rest: restOf(false), scratch }),
        );
      const [time, fullTime] = [moment.timestamp, moment.full.manifest.timestamp].map(timeText);
      print(`Restoring the store as of ${time}, from the full backup of ${fullTime} and later changes.`);
      return withBar((onProgress) => restoreMoment(store, moment, onProgress));
    }).catch(explainInterruption),
  );
  if (earlier > 0) process.stdout.write(`Continued an interrupted restore after ${countText(earlier, 'key')}.\n`);
  process.stdout.write(`Restored ${countText(written, 'key')}.\n`);
  if (expired > 0) process.stdout.write(`Left out ${countText(expired, 'expired key')}.\n`);
  if (options.storeOnly !== true) reportCoordination(others);
  if (conflicting === 0) return;
  throw new SynodError(
    'conflict',
    `other clients wrote ${countText(conflicting, 'key')} during the restore, and their values were kept; ` +
      'for an exact copy, stop these clients and restore into a new cluster',
  );
}

function explainInterruption(error: unknown): never {
  if (!(error instanceof SynodError) || !INTERRUPTIONS.includes(error.kind)) throw error;
  throw new SynodError(error.kind, `the restore was interrupted (${error.message}); run the same command to continue`, {
    cause: error,
  });
}
