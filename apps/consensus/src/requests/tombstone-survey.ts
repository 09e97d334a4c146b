import { type Scheduler, type StoreReader, SynodError } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { scanKeys } from '../state/key-scan';
import type { KeySpace } from '../state/key-space';

/** Number of rows that one step reads. */
const STEP_ROWS = 512;
/** Least number of deletions outside the known runs that starts a survey. */
const STRAYS_MIN = 1_024;
/** Number of rows that surveys may read for each such deletion. */
const ROWS_PER_STRAY = 4;
const FIRST_KEY = Buffer.alloc(0);

/**
 * Scans all keys in the background, so that no client's read has to find a long run of tombstones first; see `DeletedRuns`. Runs at the
 * start, after a snapshot has replaced the state, and after many deletions.
 */
export class TombstoneSurvey implements BackgroundTask {
  /** Key at which the next step begins; undefined between surveys. */
  private cursor: Buffer | undefined;
  private isScheduled = false;
  /** Value of `DeletedRuns.strayCount` at which the next survey is due. */
  private dueAt = 0;

  constructor(
    private readonly keySpace: KeySpace,
    private readonly store: StoreReader,
    private readonly scheduler: Pick<Scheduler, 'pause'>,
  ) {
    this.begin();
  }

  applied(): void {
    if (this.cursor === undefined && this.keySpace.deletedRuns.strayCount >= this.dueAt) this.begin();
  }

  reloaded(): void {
    this.begin();
  }

  stop(): void {
    this.cursor = undefined;
    this.dueAt = Infinity;
  }

  private begin(): void {
    this.cursor = FIRST_KEY;
    this.dueAt = this.keySpace.deletedRuns.strayCount + STRAYS_MIN;
    if (!this.isScheduled) this.step();
  }

  private step(): void {
    try {
      this.cursor &&= this.scanFrom(this.cursor);
    } catch (error) {
      // The store has reported the damage itself, and reads do not depend on a survey.
      if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
      this.cursor = undefined;
    }
    this.isScheduled = this.cursor !== undefined;
    if (this.isScheduled) void this.scheduler.pause().then(() => this.step());
  }

  /** Reads the rows of one step, and returns the start of the next. */
  private scanFrom(start: Buffer): Buffer | undefined {
    const { keySpace, store } = this;
    const { revision } = keySpace.meta(store);
    let count = 0;
    let firstTombstone: Buffer | undefined;
    for (const { key, latest } of scanKeys(keySpace, store, { start, end: undefined }, revision, revision)) {
      firstTombstone = latest.version > 0n ? undefined : (firstTombstone ?? key);
      if (firstTombstone === undefined) this.dueAt += 1 / ROWS_PER_STRAY;
      // The next step returns to the start of an unfinished run and skips the known part, so that the run stays in one piece.
      if (++count === STEP_ROWS) return firstTombstone ?? key;
    }
    return undefined;
  }
}
