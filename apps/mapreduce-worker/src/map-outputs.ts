import type { LocalFile, PartitionRange } from '@synod/engine';
import type { AttemptId } from '@synod/mapreduce';

/** Limits on map outputs that stay in memory. For a tiny task, creating and removing a file would take longer than the task itself. */
export const INLINE_LIMITS = { outputBytes: 16 * 1024, totalBytes: 16 * 2 ** 20 };

/** Output of a finished map attempt on this worker. */
export interface MapOutput {
  readonly path: string;
  /** Content of a small output. The file at `path` then does not exist. */
  readonly inline?: Buffer | undefined;
  /** Positions of the partitions in the file. Partition `p` starts at `offsets[p]` and ends at `offsets[p + 1]`. */
  readonly offsets: readonly number[];
  /** Secret that a reducer must present in a secure cluster. */
  readonly token?: string | undefined;
}

/** Map outputs on this worker. */
export class MapOutputs {
  private readonly held = new Map<AttemptId, MapOutput>();
  private memoryBytes = 0;

  get size(): number {
    return this.held.size;
  }

  /** Size below which the output of a new attempt may stay in memory; 0 once the stored outputs have reached the memory limit. */
  get inlineBytes(): number {
    return this.memoryBytes < INLINE_LIMITS.totalBytes ? INLINE_LIMITS.outputBytes : 0;
  }

  add(attempt: AttemptId, output: MapOutput): void {
    this.held.set(attempt, output);
    this.memoryBytes += output.inline?.length ?? 0;
  }

  find(attempt: AttemptId): MapOutput | undefined {
    return this.held.get(attempt);
  }

  /** Returns the location or the bytes of some partitions, without the first `offset` bytes. Returns undefined for a missing output. */
  locate(attempt: AttemptId, partitions: PartitionRange, offset = 0): LocalFile | Buffer | undefined {
    const output = this.held.get(attempt);
    if (output === undefined) return undefined;
    const [start, end] = [output.offsets[partitions.start], output.offsets[partitions.end]];
    if (start === undefined || end === undefined) return undefined;
    return output.inline?.subarray(start + offset, end) ?? { path: output.path, start: start + offset, end };
  }

  /** Removes an output from the list, so that reducers can no longer request it. The caller must delete the file. */
  drop(attempt: AttemptId): void {
    this.memoryBytes -= this.held.get(attempt)?.inline?.length ?? 0;
    this.held.delete(attempt);
  }
}
