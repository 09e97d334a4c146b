import type { Fold } from '@synod/kernel';
import type { Separators } from '@synod/mapreduce';
import type { JobContext } from '../api/context';
import type { ExecutorPorts } from '../attempt/ports';
import type { Order } from '../attempt/orders';
import type { Input } from '../input/block';
import type { Demand } from '../input/projection';
import type { Results } from '../output/results';
import type { Collector, Combiner } from '../shuffle/collector';
import type { Sorter } from '../shuffle/sorter';
import type { Attempt } from '../attempt/attempt';

/** Built-in program or user program, in the form that the engine runs. */
export type Program = (MapOnlyProgram | MapReduceProgram) & {
  /** Returns the parameters and side files for an attempt. */
  context?(order: Order, ports: ExecutorPorts): Promise<JobContext>;
  /** Whether the program works on whole blocks and never sees single records. The reader of its input then counts them. */
  readonly takesBlocks?: boolean;
};

/** Program without a reducer. Its map tasks write the job's results directly. */
export interface MapOnlyProgram {
  readonly kind: 'map-only';
  /** Bytes that separate records. A document can be split only at these bytes. */
  readonly separators: Separators;
  demand?(attempt: Attempt): Demand;
  /** Runs the map function over a whole input split. Saves the input position as a checkpoint whenever `results` requests a save. */
  map(input: Input, results: Results, attempt: Attempt): Promise<void>;
}

export interface MapReduceProgram {
  readonly kind: 'map-reduce';
  readonly separators: Separators;
  demand?(attempt: Attempt): Demand;
  readonly fold: Fold;
  combiner?(attempt: Attempt): Combiner | undefined;
  /** Runs the map function over a whole input split. */
  map(input: Input, collector: Collector, attempt: Attempt): Promise<void>;
  /** Reduces every key in `sorter`, which must already contain all input pairs. */
  reduce(sorter: Sorter, results: Results, attempt: Attempt): Promise<void>;
}
