import { type Manifest, restoreBackup, type RestoredCoordination, restoreMoment } from '@synod/backup';
import { type ErrorKind, openDisk, SynodError } from '@synod/runtime';
import { inPrivateFolder, prepareCoordination, reportCoordination } from './coordination';
import { openFolder, timeText, withBar } from './folder';
import { chooseMoment } from './moments';
import { type EndpointOptions, withClient } from '../session';
import { countText } from '../units';

export type RestoreOptions = EndpointOptions & { readonly storeOnly?: boolean; readonly at?: bigint };

/** Kinds of error that only interrupt a restore. Running the same command again resumes the restore. */
const INTERRUPTIONS: readonly ErrorKind[] = ['unavailable', 'overloaded', 'outcome-unknown', 'no-space'];

export async function restore(place: string, options: RestoreOptions): Promise<void> {
  const folder = openFolder(place);
  const moment = await chooseMoment(folder, options.at);
  if (moment !== undefined) {
    const [time, fullTime] = [moment.ts, moment.full.manifest.timestamp].map(timeText);
    process.stdout.write(`Restoring the store as of ${time}, from the full backup of ${fullTime} and later changes.\n`);
  }
  let others: RestoredCoordination | undefined;
  const { written, earlier, expired, conflicting } = await withClient(options, ({ store, etcd }) =>
    inPrivateFolder((scratch) => {
      const rest = async ({ coordination }: Manifest) => {
        if (coordination === undefined || options.storeOnly === true) return undefined;
        const write = await prepareCoordination(etcd, moment?.full.folder ?? folder, coordination, scratch);
        return async () => void (others = await write());
      };
      return withBar((onProgress) =>
        moment === undefined
          ? restoreBackup(store, folder, onProgress, rest)
          : restoreMoment(store, folder, moment, { scratch: openDisk(scratch), onProgress, rest }),
      ).catch(explainInterruption);
    }),
  );
  if (earlier > 0) process.stdout.write(`Continued an interrupted restore after ${countText(earlier, 'key')}.\n`);
  process.stdout.write(`Restored ${countText(written, 'key')}.\n`);
  if (expired > 0) process.stdout.write(`Left out ${countText(expired, 'expired key')}.\n`);
  if (others !== undefined) reportCoordination(others);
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
