import { type AllFiles, isS3, resolvePlace } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { BucketOutput } from './bucket-output';
import type { FileOutput, OutputOptions } from './output';
import { OutputFolder } from './output-folder';

export function jobOutput({ s3 }: AllFiles, folder: string, job: JobId, options: OutputOptions = {}): FileOutput {
  return isS3(folder) ? new BucketOutput(s3, folder, job, options) : new OutputFolder(folder, job, options);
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
