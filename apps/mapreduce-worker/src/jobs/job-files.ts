import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { AttemptId, JobId } from '@synod/mapreduce';
import { type Log, PRIVATE_FILE, PRIVATE_FOLDER } from '@synod/runtime';
import { removeInBackground } from './scratch';

/** Programs and map outputs on this worker, in one folder for each job. No file is synced, because a restart deletes all files. */
export class JobFiles {
  private readonly downloads = new Map<JobId, Promise<void>>();

  constructor(
    private readonly folder: string,
    private readonly log: Log,
  ) {}

  /** Creates the job's folder if it is missing. */
  open(job: JobId): void {
    mkdirSync(path.join(this.folder, job), PRIVATE_FOLDER);
  }

  runFile(job: JobId, attempt: AttemptId): string {
    return path.join(this.folder, job, `${attempt}.run`);
  }

  /** Returns the path of the job's program, and downloads the program if it is missing. Concurrent calls share one download. */
  async bundle(job: JobId, fetch: () => Promise<Buffer>): Promise<string> {
    const file = path.join(this.folder, job, 'program.cjs');
    if (!this.downloads.has(job) && !existsSync(file)) {
      const saved = fetch().then((bytes) => {
        // A full disk must not leave half a program under the final name.
        writeFileSync(`${file}.part`, bytes, PRIVATE_FILE);
        renameSync(`${file}.part`, file);
      });
      this.downloads.set(
        job,
        saved.finally(() => this.downloads.delete(job)),
      );
    }
    await this.downloads.get(job);
    return file;
  }

  remove(file: string): void {
    removeInBackground(file, this.log);
  }

  /** Removes all files of a job. */
  close(job: JobId): void {
    this.remove(path.join(this.folder, job));
  }
}
