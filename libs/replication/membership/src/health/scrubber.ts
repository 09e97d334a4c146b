import { type Cancel, type Log, SynodError, type Timers } from '@synod/runtime';

/** Pause between two steps of the scrubber. Keeps the scrubber's CPU usage near 1% of one core. */
const STEP_PAUSE_US = 250_000;
const FIRST_PASS_US = 10_000_000;

export interface ScrubberOptions {
  /** Store that can verify all its data. `scrub` awaits `pause` after each step, and rejects with `corrupt` if data is damaged. */
  readonly store: { scrub(pause: () => Promise<void>): Promise<void> };
  /** Pause between two passes over the store. */
  readonly periodUs: number;
  /** Called once when corruption is found. The error describes its location. The scrubber then stops. */
  readonly found: (corruption: SynodError) => void;
  readonly ports: { readonly timers: Timers; readonly log: Log };
}

/** Reads a whole store again and again, to find corruption in data that no request touches. */
export class Scrubber {
  private cancel: Cancel = () => undefined;
  private stopped = false;

  constructor(private readonly options: ScrubberOptions) {
    void this.run();
  }

  stop(): void {
    this.stopped = true;
    this.cancel();
  }

  private async run(): Promise<void> {
    const { store, periodUs, found, ports } = this.options;
    await this.pause(FIRST_PASS_US);
    for (;;) {
      try {
        await store.scrub(() => this.pause(STEP_PAUSE_US));
      } catch (error) {
        if (this.stopped) return;
        if (error instanceof SynodError && error.kind === 'corrupt') return found(error);
        // Do not report this error as corruption: the disk is failing, and a new folder on the same disk would not help.
        ports.log.error('a page of the store cannot be read', { error: String(error) });
      }
      await this.pause(periodUs);
    }
  }

  /** Waits for `delayUs`, but no longer than the scrub period. Never resolves after `stop`. */
  private pause(delayUs: number): Promise<void> {
    const { ports, periodUs } = this.options;
    return new Promise((resolve) => {
      if (!this.stopped) this.cancel = ports.timers.after(Math.min(delayUs, periodUs), resolve);
    });
  }
}
