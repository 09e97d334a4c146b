import { type Cancel, type Log, SynodError, type Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';

/** Pause between two scrub steps. It keeps the scrubber's CPU usage below 1%. */
const STEP_PAUSE_US = 250_000;
const FIRST_PASS_US = 10_000_000;

export interface ScrubberOptions {
  /**
   * Checks the next few pages of the store, starting at `from`.
   * @returns the position at which to continue; undefined after the last page
   */
  readonly checkPages: (from: Buffer | undefined) => Buffer | undefined;
  /** Pause between two passes over the store. */
  readonly periodUs: number;
  /** Called once, with an error that describes the corrupt page. The scrubber then stops. */
  readonly found: (corruption: SynodError) => void;
  readonly ports: { readonly timers: Timers; readonly log: Log };
}

/** Continuously scrubs the store: checks all its pages for corruption. */
export class Scrubber implements BackgroundTask {
  private cancel: Cancel = () => undefined;

  constructor(private readonly options: ScrubberOptions) {
    this.later(Math.min(FIRST_PASS_US, options.periodUs), undefined);
  }

  stop(): void {
    this.cancel();
  }

  private later(delayUs: number, from: Buffer | undefined): void {
    this.cancel = this.options.ports.timers.after(delayUs, () => this.step(from));
  }

  private step(from: Buffer | undefined): void {
    const { checkPages, periodUs, found, ports } = this.options;
    let next: Buffer | undefined;
    try {
      next = checkPages(from);
    } catch (error) {
      if (error instanceof SynodError && error.kind === 'corrupt') {
        found(error);
        return;
      }
      // Do not report this error as corruption: the disk is failing, and a new folder on the same disk would not help. The pass ends here,
      // because the unreadable page contains the position of the next pages.
      ports.log.error('a page of the store cannot be read', { error: String(error) });
    }
    if (next === undefined) this.later(periodUs, undefined);
    else this.later(Math.min(STEP_PAUSE_US, periodUs), next);
  }
}
