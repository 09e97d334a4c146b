// Parts that the commands of `synod backup` share.
import { UsageError } from '@synod/service-kit';
import { type BackupFolder, BucketFolder, LocalFolder, type Manifest, type OnProgress, totalsOf } from '@synod/backup';
import { filesOf, isS3, LASTING, resolvePlace } from '@synod/files';
import { LOGICAL_BITS } from '@synod/metadata';
import { withProgress } from '../terminal';
import { countText, durationText, sizeText } from '../units';

/** @throws {SynodError} `invalid-argument` for a URL other than `s3://` */
export function openFolder(folder: string): BackupFolder {
  if (folder === '') throw new UsageError('the name of the folder is empty');
  const place = resolvePlace(folder);
  return isS3(place) ? new BucketFolder(filesOf(process.env, LASTING).s3, place) : new LocalFolder(folder);
}

export async function createBackupFolder(folder: string): Promise<BackupFolder> {
  return isS3(resolvePlace(folder)) ? openFolder(folder) : LocalFolder.create(folder);
}

export function summaryOf(manifest: Manifest): string {
  const { keyCount, bytes } = totalsOf(manifest);
  const time = timeText(manifest.timestamp);
  const missingCount = manifest.fromFolders?.missingShards.length ?? 0;
  const others = manifest.coordination === undefined ? '' : ', with its coordination keys and users';
  const without = missingCount === 0 ? '' : `, without ${countText(missingCount, 'shard')}`;
  return `${countText(keyCount, 'key')} (${sizeText(bytes)}) of cluster ${manifest.clusterId} as of ${time}${without}${others}`;
}

/** Shows the progress of `work` and the time left, if stderr is a terminal. */
export function withBar<T>(work: (onProgress: OnProgress) => Promise<T>): Promise<T> {
  return withProgress('starting', (update) =>
    work(({ phase, fraction }) => update(fraction, `${phase} ${Math.floor(fraction * 100)}%`)),
  );
}

export function millisecondsOf(timestamp: bigint): number {
  return Number(timestamp >> LOGICAL_BITS);
}

export function timeText(timestamp: bigint): string {
  return new Date(millisecondsOf(timestamp)).toISOString();
}

export function lagMsOf(ts: bigint): number {
  return Math.max(0, Date.now() - millisecondsOf(ts));
}

export function lagText(ts: bigint): string {
  return durationText(Math.round(lagMsOf(ts) / 1_000) * 1_000);
}

export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
