import type { LocalFile, PartitionRange } from '@synod/engine';
import type { AttemptId } from '@synod/mapreduce';

/** Limits on map outputs that stay in memory. For a tiny task, creating and removing a file would take longer than the task itself. */
export const INLINE_LIMITS = { outputBytes: 16 * 1024, totalBytes: 16 * 2 ** 20 };

/** Output of a finished map attempt on this worker. */
export interface MapOutput {
  readonly path: string;
  /** Content of a small map output that is kept in memory. If this field is set, there is no file at `path`. */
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

  /**
   * Maximum size of a map output that a new attempt may keep in memory. It is 0 while the outputs already in memory fill the memory limit.
   */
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

  /**
   * Returns a range of partitions from a map output: the bytes if the output is in memory, and otherwise their location in a file. Skips
   * the first `offset` bytes. Returns undefined if the output is missing.
   */
  locate(attempt: AttemptId, partitions: PartitionRange, offset = 0): LocalFile | Buffer | undefined {
    const output = this.held.get(attempt);
    if (output === undefined) return undefined;
    const [start, end] = [output.offsets[partitions.start], output.offsets[partitions.end]];
    if (start === undefined || end === undefined) return undefined;
    return output.inline?.subarray(start + offset, end) ?? { path: output.path, start: start + offset, end };
  }

  /** Unregisters a map output, so that reducers can no longer request it. The caller must delete the output's file. */
  drop(attempt: AttemptId): void {
    this.memoryBytes -= this.held.get(attempt)?.inline?.length ?? 0;
    this.held.delete(attempt);
  }
}
