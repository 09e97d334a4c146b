import { beginningOf } from '../catalog/names';
import type { BackupFolder, ListedFile } from '../files';
import { inWorkers } from '../workers';

const PARALLEL_REMOVALS = 32;
/** Number of failures from which the folder is at fault, and not single files. */
const FAILURES_MAX = 16;

/** Removals of one step. They go on after a failure, so that one stuck file does not keep all others on the volume. */
export class Removals {
  private readonly failures: unknown[] = [];

  constructor(private readonly folder: BackupFolder) {}

  /** Removes files, except those that no follower has written. */
  remove(files: readonly ListedFile[]): Promise<void> {
    const own = files.filter(({ name }) => beginningOf(name) !== undefined);
    return inWorkers(own.values(), PARALLEL_REMOVALS, ({ name }) =>
      this.folder.remove(name).catch((error: unknown) => {
        if (this.failures.push(error) >= FAILURES_MAX) throw error;
      }),
    );
  }

  /** Throws the first failure, if there was one. */
  finish(): void {
    if (this.failures.length > 0) throw this.failures[0];
  }
}
