import type { AttemptId } from '@synod/mapreduce';

/** Output folder of one job, which readers see complete or not at all. Every step may be repeated. */
export interface FileOutput {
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
