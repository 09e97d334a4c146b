import { closeSync, openSync, unlinkSync } from 'node:fs';
import { MergedPairs } from './merge';
import type { PairCursor } from './pairs';
import { checkRun, fileRun, memoryRun, RunWriter } from './run-file';

/** Memory limit for fetched map outputs. Above the limit, the reducer spills them to disk. */
const MEMORY_BYTES = 64 * 1024 * 1024;
/** Maximum number of files to merge in one pass. */
const FAN_IN = 64;

interface DiskRun {
  readonly path: string;
  readonly bytes: number;
}

/** Sorted runs of map output fetched by a reducer. They spill to disk when the memory limit is reached. */
export class FetchedRuns {
  private inMemory: Buffer[] = [];
  private memoryBytes = 0;
  private readonly onDisk: DiskRun[] = [];
  private readonly open: number[] = [];
  private files = 0;

  constructor(
    private readonly scratchPrefix: string,
    private readonly memoryBytesMax = MEMORY_BYTES,
  ) {}

  /**
   * Adds a run, which is a sorted list of key-value pairs.
   * @param where source of the run, for the error message
   * @throws {SynodError} `corrupt` if a checksum is wrong
   */
  add(run: Buffer, where: string): void {
    checkRun(run, where);
    this.inMemory.push(run);
    this.memoryBytes += run.length;
    if (this.memoryBytes > this.memoryBytesMax) this.mergeToDisk();
  }

  /**
   * Returns a sorted cursor over all fetched key-value pairs. Call `release` when done with it.
   * @param visited callback invoked for each pair
   */
  merged(visited: () => void): PairCursor {
    while (this.onDisk.length > FAN_IN) this.mergeOldest();
    return new MergedPairs([...this.inMemory.map(memoryRun), ...this.onDisk.map((run) => this.read(run))], visited);
  }

  release(): void {
    for (const file of this.open.splice(0)) closeSync(file);
    for (const { path } of this.onDisk.splice(0)) unlinkSync(path);
    this.inMemory = [];
  }

  private mergeToDisk(): void {
    this.onDisk.push(this.write(this.inMemory.map(memoryRun)));
    this.inMemory = [];
    this.memoryBytes = 0;
  }

  private mergeOldest(): void {
    const oldest = this.onDisk.splice(0, FAN_IN);
    const merged = this.write(oldest.map((run) => this.read(run)));
    for (const file of this.open.splice(0)) closeSync(file);
    for (const { path } of oldest) unlinkSync(path);
    this.onDisk.push(merged);
  }

  private write(cursors: readonly PairCursor[]): DiskRun {
    const path = `${this.scratchPrefix}.fetched-${this.files++}`;
    const writer = RunWriter.create(path);
    try {
      writer.addAll(new MergedPairs(cursors));
      return { path, bytes: writer.endPartition() };
    } finally {
      writer.close();
    }
  }

  private read({ path, bytes }: DiskRun): PairCursor {
    const file = openSync(path, 'r');
    this.open.push(file);
    return fileRun(file, path, 0, bytes);
  }
}
