import { type AllFiles, isS3, resolvePlace } from '@synod/files';
import type { AttemptId, JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { BucketOutput } from './bucket-output';
import { OutputFolder } from './output-folder';

/** Output folder of one job, which readers see complete or not at all. Every step may be repeated. */
export interface JobOutput {
  /** Checks that the output can be created, and leaves nothing behind. @throws {SynodError} `already-exists` if the output exists */
  probe(): Promise<void>;
  /** Makes the staging folder ready for attempts. @throws {SynodError} `already-exists` if the output exists */
  prepare(): Promise<void>;
  /** Publishes the output. @param parts the successful attempt of each task, in order */
  commit(parts: readonly AttemptId[], extension: string): Promise<void>;
  /** Reports whether a commit has taken effect, although it may have thrown. */
  published(parts: readonly AttemptId[], extension: string): Promise<boolean>;
  /** Removes all that is not published. */
  release(): Promise<void>;
}

export function jobOutput({ s3 }: AllFiles, folder: string, job: JobId): JobOutput {
  return isS3(folder) ? new BucketOutput(s3, folder, job) : new OutputFolder(folder, job);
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
