import type { PointStore, StoreReader, SynodError } from '@synod/runtime';
import { type Draws, type NodePorts, simulatedCompression, withSlowRanges } from '@synod/simulation';
import { type TableSizes, TableStore } from '@synod/table-engine';
import type { StorageNodeOptions } from '../../../apps/storage-shard/src/maintenance/node-options';

/** Folder of the store on a simulated disk. */
export const TABLES_FOLDER = 'tables';
/** Sizes with which the little data of a simulation fills several tables. */
const TINY: TableSizes = {
  memtableBytes: 32 << 10,
  tableBytes: 8 << 10,
  blockBytes: 512,
  stepBytes: 4 << 10,
  largeTables: 1,
  residentBytes: 12 << 10,
  cacheBytes: 16 << 10,
};

/** Production engine of one process of a storage node, on the simulated disk. */
export interface Engine {
  readonly tables: TableStore;
  /** Port for the node. In half of the processes, its range reads are slow, so that much happens during a read. */
  readonly store: PointStore;
  /** Access for checkers. It still works after the process has died. */
  readonly reader: StoreReader;
}

export type OpenEngine = (onCorruption?: (corruption: SynodError) => void) => Promise<Engine>;

export async function openEngine(
  {
    ports,
    clusterId,
    mayCompress = false,
  }: Pick<StorageNodeOptions, 'clusterId'> & { readonly ports: NodePorts; readonly mayCompress?: boolean },
  draws: Draws,
  onCorruption: (corruption: SynodError) => void = () => undefined,
): Promise<Engine> {
  const { disk, timers, scheduler } = ports;
  const mode = clusterId === undefined ? 'create' : 'existing';
  const sizes = draws.chance(1, 2) ? { sizes: TINY, clock: coldClock() } : {};
  const tables = await TableStore.open({
    disk,
    timers,
    scheduler,
    folder: TABLES_FOLDER,
    mode,
    compression: simulatedCompression(timers),
    mayCompress,
    onCorruption,
    ...sizes,
  });
  const reader: StoreReader = {
    get: (key) => tables.get(key),
    range: (range) => {
      const snapshot = tables.snapshot();
      try {
        return [...snapshot.range(range)];
      } finally {
        snapshot.release();
      }
    },
  };
  return { tables, reader, store: draws.chance(1, 2) ? withSlowRanges(tables, timers, draws) : tables };
}

/** Returns a clock by which every read of the disk seems slow, so that the store prefetches. */
function coldClock(): { monotonicUs(): number } {
  let nowUs = 0;
  return { monotonicUs: () => (nowUs += 1_000) };
}
