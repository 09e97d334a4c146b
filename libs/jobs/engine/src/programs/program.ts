import type { Fold } from '@synod/kernel';
import type { Separators } from '@synod/mapreduce';
import type { Input } from '../input/block';
import type { Results } from '../output/results';
import type { Collector, Combiner } from '../shuffle/collector';
import type { Sorter } from '../shuffle/sorter';
import type { Attempt } from '../tasks/attempt';

/** Built-in program or user program, in the form that the engine runs. */
export type Program = MapOnlyProgram | MapReduceProgram;

/** Program whose map tasks write the results. */
export interface MapOnlyProgram {
  readonly kind: 'map-only';
  /** Bytes that separate records. A document can be split only at these bytes. */
  readonly separators: Separators;
  /** Maps a whole split. Saves a checkpoint with the input position whenever `results` asks for one. */
  map(input: Input, results: Results, attempt: Attempt): Promise<void>;
}

export interface MapReduceProgram {
  readonly kind: 'map-reduce';
  readonly separators: Separators;
  readonly fold: Fold;
  combiner?(attempt: Attempt): Combiner | undefined;
  /** Maps a whole split. */
  map(input: Input, collector: Collector, attempt: Attempt): Promise<void>;
  /** Reduces all keys in a filled sorter. */
  reduce(sorter: Sorter, results: Results, attempt: Attempt): Promise<void>;
}
