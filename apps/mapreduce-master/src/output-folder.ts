import { lstat, mkdir, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type AttemptId, type JobId, partName } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';

/**
 * Output folder of a job. Reduce attempts write to a staging folder beside the output. After the job has succeeded, one rename creates the
 * output folder with all parts.
 *
 *   out                            the output, after the job has succeeded
 *   .out.synod-<job>/attempts/…    one folder for each reduce attempt
 *   .out.synod-<job>/result        the committed parts, until the folder is renamed to `out`
 */
export class OutputFolder {
  private readonly staging: string;

  private constructor(
    readonly folder: string,
    job: JobId,
    /** File that records the staging folder's path, so that the master can remove the folder after a crash. */
    private readonly note: string,
  ) {
    this.staging = path.join(path.dirname(folder), `.${path.basename(folder)}${STAGING}${job}`);
  }

  /**
   * Creates the staging folder for the output of a job.
   * @param notes folder in which the master records its staging folders, so that `sweep` can remove them after a crash
   * @throws {SynodError} `already-exists` if the output folder exists; `failed-precondition` if the folder cannot be written
   */
  static async claim(folder: string, job: JobId, notes: string): Promise<OutputFolder> {
    await refuseExisting(folder);
    const output = new OutputFolder(folder, job, path.join(notes, job));
    try {
      await mkdir(path.dirname(folder), { recursive: true });
      await writeFile(output.note, output.staging);
      await mkdir(output.staging);
      await mkdir(path.join(output.staging, 'attempts'));
    } catch (error) {
      throw new SynodError('failed-precondition', `cannot write the output: ${(error as Error).message}`, {
        cause: error,
      });
    }
    return output;
  }

  /** Returns the output path of a reduce attempt. The attempt itself creates the parent folder. */
  partFile(attempt: AttemptId): string {
    return path.join(this.staging, 'attempts', attempt, 'part');
  }

  /**
   * Publishes the output: moves the files of the successful attempts to the output folder and makes them durable.
   * @param parts the successful attempt of each partition, in order
   */
  async commit(parts: readonly AttemptId[]): Promise<void> {
    const result = path.join(this.staging, 'result');
    await mkdir(result);
    for (const [partition, attempt] of parts.entries()) {
      await rename(this.partFile(attempt), path.join(result, partName(partition)));
    }
    await syncFolder(result);
    await refuseExisting(this.folder);
    await rename(result, this.folder);
    await syncFolder(path.dirname(this.folder));
  }

  /** Removes the staging folder. */
  async release(): Promise<void> {
    await rm(this.staging, { recursive: true, force: true, maxRetries: 3 });
    await rm(this.note, { force: true });
  }

  /** Removes the staging folders that a crash of this master left behind. */
  static async sweep(notes: string): Promise<void> {
    await mkdir(notes, { recursive: true });
    for (const name of await readdir(notes)) {
      const note = path.join(notes, name);
      const staging = await readFile(note, 'utf8');
      if (staging.endsWith(`${STAGING}${name}`)) await rm(staging, { recursive: true, force: true });
      await rm(note);
    }
  }
}

const STAGING = '.synod-';

async function refuseExisting(folder: string): Promise<void> {
  const found = await lstat(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw new SynodError('failed-precondition', `cannot write the output: ${error.message}`, { cause: error });
  });
  if (found !== undefined) {
    throw new SynodError('already-exists', `the output ${folder} exists; remove it or choose another`);
  }
}

async function syncFolder(folder: string): Promise<void> {
  const directory = await open(folder, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
