import type { AttemptId } from '@synod/mapreduce';

/** Output of a finished map attempt, in a file on this worker. */
export interface MapOutput {
  readonly path: string;
  /** Positions of the partitions in the file. Partition `p` starts at `offsets[p]` and ends at `offsets[p + 1]`. */
  readonly offsets: readonly number[];
  /** Secret that a reducer must present in a secure cluster. */
  readonly token?: string | undefined;
}

/** Map outputs on this worker. */
export class MapOutputs {
  private readonly held = new Map<AttemptId, MapOutput>();

  get size(): number {
    return this.held.size;
  }

  add(attempt: AttemptId, output: MapOutput): void {
    this.held.set(attempt, output);
  }

  find(attempt: AttemptId): MapOutput | undefined {
    return this.held.get(attempt);
  }

  /** Removes an output from the list, so that reducers can no longer request it. The caller must delete the file. */
  drop(attempt: AttemptId): void {
    this.held.delete(attempt);
  }
}
