import type { AllowedFolders } from '@synod/files';
import type { AttemptId } from '@synod/mapreduce';
import type { JobSettings } from '../settings/settings';

/** Settings of a job that decide the names of its files, and its manifest. */
export type OutputSettings = Pick<JobSettings, 'outputFormat' | 'outputGzip' | 'outputTable'>;

export interface OutputOptions {
  /** Purpose of the output. A `result`, the default, gets its modes from the umask, and `scratch` data of a pipeline is private. */
  readonly use?: 'result' | 'scratch' | undefined;
  /** Folders that a local output must not leave. Absent if the caller has named the output for itself. */
  readonly allowed?: AllowedFolders | undefined;
  /** True if the output may take the place of an earlier output of Synod. */
  readonly replace?: boolean | undefined;
}

/** Output folder of one job, which readers see complete or not at all. Every step may be repeated. */
export interface FileOutput {
  /** Checks that the output can be created, and leaves nothing behind. @throws {SynodError} `already-exists` if the place is taken */
  probe(): Promise<void>;
  /** Makes the staging folder ready for attempts. @throws {SynodError} `already-exists` if the place is taken */
  prepare(): Promise<void>;
  /**
   * Publishes the output.
   * @param parts the successful attempt of each task, in order
   * @throws {SynodError} `unavailable` if the commit must be repeated
   */
  commit(parts: readonly AttemptId[], settings: OutputSettings): Promise<void>;
  /** Reports whether a commit has taken effect, although it may have thrown. */
  published(parts: readonly AttemptId[], settings: OutputSettings): Promise<boolean>;
  /** Removes all that is not published. */
  release(): Promise<void>;
}
