import type { FileSystem } from '@synod/files';
import type { ShuffleClient } from '../shuffle/shuffle-client';
import type { ExecutorReport } from './orders';
import type { StorePort } from './store-port';

/** Interfaces through which the job engine reaches its worker and the cluster. */
export interface ExecutorPorts {
  readonly report: (report: ExecutorReport) => void;
  readonly shuffle: ShuffleClient;
  readonly store: StorePort;
  readonly fileSystem: FileSystem;
  /** Counter in shared memory that rises whenever a progress report is due. A read of the clock would cost as much as a small record. */
  readonly pulse?: Int32Array | undefined;
  /** Size at which a table of pairs spills to disk.  */
  readonly memoryBytes?: number | undefined;
}
