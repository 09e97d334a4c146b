import { SynodError } from '@synod/runtime';
import { Compaction } from './compaction';
import { pickRuns } from './compaction-policy';
import type { WriterContext } from './run-writer';

/** Number of runs at which flushes wait for compactions. A read may have to look into every run. */
const RUNS_MAX = 24;

export interface CompactorOptions extends WriterContext {
  readonly freeBytes: () => Promise<number>;
  /** Called if the disk fails. */
  readonly failed: (error: unknown) => void;
}

/** Starts compactions when the policy asks for them. Merges of new, small runs go on beside a long merge of old runs. */
export class Compactor {
  /** Compactions that hold runs. One that has met a damaged block stays here, so that its runs are not tried again. */
  private readonly compactions = new Set<Compaction>();
  private readonly running = new Set<Promise<void>>();
  private readonly context: WriterContext;
  private stopped = false;

  constructor(private readonly options: CompactorOptions) {
    const pause = async (): Promise<void> => {
      await options.pause();
      if (this.stopped) throw new SynodError('unavailable', 'the store is closed');
    };
    this.context = { ...options, pause };
  }

  /** Starts the compactions that the present runs need. */
  wake(): void {
    const work = this.compactOnce().finally(() => this.running.delete(work));
    this.running.add(work);
  }

  /** Waits while there are too many runs, and compactions can still lower their number. */
  async waitForRoom(): Promise<void> {
    while (this.options.folder.runs.length >= RUNS_MAX && this.running.size > 0) await Promise.race(this.running);
  }

  /** Waits until no compaction is running or needed. */
  async settle(): Promise<void> {
    while (this.running.size > 0) await Promise.all(this.running);
  }

  /** Aborts all compactions, and waits for their last writes. */
  stop(): Promise<void> {
    this.stopped = true;
    return this.settle();
  }

  private async compactOnce(): Promise<void> {
    try {
      const compaction = this.choose(await this.options.freeBytes());
      if (compaction === undefined) return;
      this.compactions.add(compaction);
      await compaction.run();
      this.compactions.delete(compaction);
      this.wake();
    } catch (error) {
      // Damage is reported already. The store goes on, because its owner may need it until the data is replaced.
      const isDamage = error instanceof SynodError && error.kind === 'corrupt';
      if (!isDamage && !this.stopped) this.options.failed(error);
    }
  }

  private choose(freeBytes: number): Compaction | undefined {
    if (this.stopped) return undefined;
    const { folder, sizes } = this.options;
    const { runs } = folder;
    const firstHeld = runs.findIndex((run) => [...this.compactions].some((compaction) => compaction.holds(run)));
    const freeCount = firstHeld < 0 ? runs.length : firstHeld;
    const inputs = pickRuns({ runs, freeCount, freeBytes, reclaimBytesMin: sizes.tableBytes });
    return inputs && new Compaction(this.context, inputs);
  }
}
