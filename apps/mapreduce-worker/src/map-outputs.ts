import type { LocalFile, PartitionRange } from '@synod/engine';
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

  /** Returns the location of some partitions of an output, or undefined if this worker does not hold the partitions. */
  locate(attempt: AttemptId, partitions: PartitionRange): LocalFile | undefined {
    const output = this.held.get(attempt);
    if (output === undefined) return undefined;
    const [start, end] = [output.offsets[partitions.start], output.offsets[partitions.end]];
    return start === undefined || end === undefined ? undefined : { path: output.path, start, end };
  }

  /** Removes an output from the list, so that reducers can no longer request it. The caller must delete the file. */
  drop(attempt: AttemptId): void {
    this.held.delete(attempt);
  }
}
