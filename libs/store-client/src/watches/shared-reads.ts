import type { Change } from '@synod/messages';
import { type Call, UNLIMITED, waitFor, type WaitPorts } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { MergedChanges } from './merged-changes';

/** Limits of the finished reads that are kept for slower watches. A watch that is further behind reads by itself. */
const KEPT_BYTES_MAX = 8 << 20;
const KEPT_READS_MAX = 256;
/** Approximate memory of a change without its key and value, in bytes. */
const CHANGE_BYTES = 256;
/** Number of changes that the watches receive together before the application's other work gets a turn. */
const TURN_CHANGES = 8_192;

/** Progress of one watch. */
export interface Reader {
  /** Timestamp up to which the watch has received all changes. */
  position: Timestamp;
  /** Whether the position is still the watch's starting point, which no other watch has. */
  isNew: boolean;
}

interface Running {
  readonly afterTs: Timestamp;
  readonly result: Promise<Finished>;
  readonly stop: AbortController;
  waiters: number;
}

/** All changes in `(afterTs, throughTs]`. */
interface Finished {
  readonly afterTs: Timestamp;
  readonly throughTs: Timestamp;
  readonly changes: readonly Change[];
  readonly bytes: number;
  /** Merge that stands at `throughTs`, with the answers of the shards that are ahead. The next read takes it. */
  merge: Merge | undefined;
}

type Merge = Pick<MergedChanges, 'next' | 'position'>;

/**
 * Reads the changes for all watches of the same keys in one client (invariant `equal-watches-share-reads`). Each watch keeps its own
 * position and pace: none waits for a slower one, and the abort or time limit of one ends no other.
 */
export class SharedReads {
  readonly readers = new Set<Reader>();
  private readonly running = new Set<Running>();
  /** Finished reads, oldest first. */
  private finished: Finished[] = [];
  /** Highest timestamp that any watch wants to reach. All reads go this far, so that the positions meet. */
  private wantedTs = 0n;
  private turnChanges = 0;
  private nextTurn: Promise<void> | undefined;
  private starting: { ts: Timestamp } | undefined;

  constructor(
    private readonly ports: WaitPorts,
    private readonly mergeAfter: (position: Timestamp) => Merge,
  ) {}

  /**
   * Returns the next changes of a watch, and advances its position as far as the shards allow. A failure loses nothing.
   * @param throughTs timestamp that the oracle has issued
   */
  async next(reader: Reader, throughTs: Timestamp, call: Call): Promise<readonly Change[]> {
    if (throughTs > this.wantedTs) this.wantedTs = throughTs;
    const { position, isNew } = reader;
    reader.isNew = false;
    if (isNew && this.covering(position) === undefined) {
      // A read from a little earlier will probably pass this position. Its failure says nothing about this watch.
      const earliest = await this.earliestOf(position);
      if (earliest < position)
        await this.join(this.readAfter(earliest), call).catch(() => call.signal?.throwIfAborted());
    }
    const read = this.covering(position) ?? (await this.join(this.readAfter(position), call));
    while (this.turnChanges >= TURN_CHANGES) await this.endOfTurn();
    this.turnChanges += read.changes.length;
    reader.position = read.throughTs;
    return read.afterTs === position ? read.changes : read.changes.filter(({ version }) => version > position);
  }

  /** Returns the start of a running read up to `position`, or else the lowest position of the new watches that ask at this moment. */
  private async earliestOf(position: Timestamp): Promise<Timestamp> {
    const starting = (this.starting ??= { ts: position });
    if (position < starting.ts) starting.ts = position;
    await Promise.resolve();
    this.starting = undefined;
    return [...this.running].findLast(({ afterTs }) => afterTs <= position)?.afterTs ?? starting.ts;
  }

  private endOfTurn(): Promise<void> {
    return (this.nextTurn ??= new Promise((resolve) =>
      this.ports.timers.after(0, () => {
        this.turnChanges = 0;
        this.nextTurn = undefined;
        resolve();
      }),
    ));
  }

  private covering(position: Timestamp): Finished | undefined {
    return this.finished.findLast(({ afterTs, throughTs }) => afterTs <= position && position < throughTs);
  }

  /** Waits for a read. The last watch that gives up cancels the read. */
  private async join(read: Running, call: Call): Promise<Finished> {
    read.waiters++;
    try {
      return await waitFor(this.ports, call, read.result, 'the changes of a watch');
    } finally {
      if (--read.waiters === 0 && this.running.delete(read)) read.stop.abort();
    }
  }

  private readAfter(afterTs: Timestamp): Running {
    for (const read of this.running) if (read.afterTs === afterTs) return read;
    const before = this.finished.findLast(({ throughTs, merge }) => throughTs === afterTs && merge !== undefined);
    const merge = before?.merge ?? this.mergeAfter(afterTs);
    if (before !== undefined) before.merge = undefined;
    const stop = new AbortController();
    const result = merge.next(this.wantedTs, { ...UNLIMITED, signal: stop.signal }).then(
      (changes) => this.finish(read, merge, changes),
      (error: unknown) => {
        this.finish(read, merge, []);
        throw error;
      },
    );
    const read: Running = { afterTs, result, stop, waiters: 0 };
    this.running.add(read);
    return read;
  }

  private finish(read: Running, merge: Merge, changes: readonly Change[]): Finished {
    this.running.delete(read);
    const bytes = changes.reduce((sum, { key, value }) => sum + CHANGE_BYTES + key.length + (value?.length ?? 0), 0);
    const finished = { afterTs: read.afterTs, throughTs: merge.position, changes, bytes, merge };
    let slowestTs = read.afterTs;
    for (const { position } of this.readers) if (position < slowestTs) slowestTs = position;
    const needed = this.finished.filter(({ throughTs }) => throughTs > slowestTs).slice(1 - KEPT_READS_MAX);
    let keptBytes = bytes;
    const lastDropped = needed.findLastIndex((each) => (keptBytes += each.bytes) > KEPT_BYTES_MAX);
    this.finished = [...needed.slice(lastDropped + 1), finished];
    return finished;
  }
}
