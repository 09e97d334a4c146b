import { type AllFiles, type AllowedFolders, isS3, resolvePlace } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { BucketOutput } from './bucket-output';
import type { FileOutput } from './output';
import { OutputFolder, type OutputUse } from './output-folder';

/** @param allowed folders that a local output must not leave; undefined if the caller has named the output for itself */
export function jobOutput(
  { s3 }: AllFiles,
  folder: string,
  job: JobId,
  use: OutputUse = 'result',
  allowed?: AllowedFolders,
): FileOutput {
  return isS3(folder) ? new BucketOutput(s3, folder, job) : new OutputFolder(folder, job, use, allowed);
}

/** Returns the absolute path or the URL of an output folder. @throws {SynodError} `invalid-argument` if no job can write there */
export function resolveOutput(place: string): string {
  const folder = resolvePlace(place);
  if (folder === '/') throw new SynodError('invalid-argument', 'output is the root folder');
  if (isS3(folder) && !/^s3:\/(\/[^/]+){2,}$/.test(folder))
    throw new SynodError(
      'invalid-argument',
      `the output ${folder} is a whole bucket or has an empty name; write s3://BUCKET/FOLDER`,
    );
  return folder;
}
