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
  /** Size at which a table of pairs spills to disk.  */
  readonly memoryBytes?: number | undefined;
}
