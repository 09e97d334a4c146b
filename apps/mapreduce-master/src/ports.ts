import type { AllFiles } from '@synod/files';
import type { Clock, Log, Random, Timers, Tracer } from '@synod/runtime';
import type { JobFolders } from './files/job-folders';
import type { JobStore } from './store/job-store';

/** System services, such as the clock and the log, that all parts of the master share. */
export interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly tracer?: Tracer | undefined;
  /** Called after an unexpected error. Must end the process. */
  readonly fault: (error: unknown) => void;
}

/** Ports, and the places that jobs read and write. */
export interface ResourcePorts extends Ports {
  readonly store: JobStore;
  readonly folders: JobFolders;
  readonly fileSystem: AllFiles;
}
