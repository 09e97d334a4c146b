import { LOGICAL_BITS } from '@synod/metadata';
import type { ClientPorts, TimestampClient } from '@synod/routing';
import { type Call, SynodError, waitFor } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Transaction } from './transaction';

/** Time by which a deadline or due time may come too early. An election moves the cluster's time by up to 3 s. */
const EARLY_MS_MAX = 5_000;
/** Age up to which a reading of the cluster's time is used. That time can jump. */
const READING_LIFE_US = 1_000_000;

/** The present, in milliseconds since 1970, by three measures. */
export interface Present {
  /** Time of the timestamps, by which keys expire and messages start. */
  readonly clusterMs: number;
  /** Time of the members' clocks. If it is below `clusterMs`, the timestamps advance at half speed. */
  readonly majorityMs: number;
  readonly callerMs: number;
}

/** Reports whether a time that the caller means for the future has passed in the cluster, or will pass too early. */
export function comesEarly(timeMs: number, { clusterMs, majorityMs, callerMs }: Present): boolean {
  const waitMs = 2 * (timeMs - clusterMs);
  if (waitMs <= 0) return timeMs - Math.min(callerMs, majorityMs) > EARLY_MS_MAX;
  return timeMs - majorityMs - waitMs > EARLY_MS_MAX;
}

/**
 * Checks the points in time that callers pass. Invariant `future-is-honoured-or-refused`: no call succeeds whose deadline or due time
 * comes early. Durations need no check, because they count from a timestamp.
 */
export class FutureTimes {
  /** Request for the time that is in progress. Its callers go on in their order. */
  private reading: Promise<unknown> | undefined;

  constructor(
    private readonly ports: Pick<ClientPorts, 'clock' | 'timers' | 'actsForOthers'>,
    private readonly timestamps: Pick<TimestampClient, 'latest' | 'next' | 'nextFor'>,
  ) {}

  /** Whether a call waits in `refresh`. A later write that must not overtake it calls `refresh` too. */
  get isAwaited(): boolean {
    return this.reading !== undefined;
  }

  /** Whether `check` may be called without `refresh`. A transaction needs neither, because it begins with a timestamp. */
  get isRecent(): boolean {
    return this.ports.clock.monotonicUs() - this.timestamps.latest.atUs < READING_LIFE_US;
  }

  /** Asks the cluster for its time. */
  async refresh(call: Call): Promise<void> {
    this.reading ??= Promise.allSettled([this.timestamps.next()]).then(() => (this.reading = undefined));
    await waitFor(this.ports, call, this.reading, 'a timestamp');
    // After a failure, each call goes on within its own limits.
    if (!this.isRecent) await this.timestamps.nextFor(call);
  }

  present(): Present {
    const { clock, actsForOthers = false } = this.ports;
    const { ts, aheadMs, atUs } = this.timestamps.latest;
    const clusterMs = Number(ts >> LOGICAL_BITS) + Math.floor((clock.monotonicUs() - atUs) / 1_000);
    const majorityMs = clusterMs - aheadMs;
    return { clusterMs, majorityMs, callerMs: actsForOthers ? majorityMs : clock.wallMs() };
  }

  /**
   * @param transaction transaction that writes the deadline. It may keep the deadlines that it has read.
   * @throws {SynodError} `failed-precondition` if a key with this deadline would expire early
   */
  checkDeadline(deadline: Timestamp | undefined, transaction?: Pick<Transaction, 'hasRead'>): void {
    if (deadline === undefined || transaction?.hasRead(deadline) === true) return;
    this.check(Number(deadline >> LOGICAL_BITS), 'the deadline', 'pass a time to live');
  }

  /** Returns the time of the cluster at which the wait ends that a caller means by `timeMs`. For callers that no error can reach. */
  shifted(timeMs: number): number {
    const present = this.present();
    if (!comesEarly(timeMs, present)) return timeMs;
    const { clusterMs, majorityMs, callerMs } = present;
    const waitMs = timeMs - Math.min(callerMs, majorityMs);
    return Math.max(majorityMs + waitMs, clusterMs + Math.ceil(waitMs / 2));
  }

  /**
   * @param name subject of the error's message
   * @param advice way to do without the time
   * @throws {SynodError} `failed-precondition` if the time would come early
   */
  check(timeMs: number, name: string, advice: string): void {
    const present = this.present();
    if (!comesEarly(timeMs, present)) return;
    const { clusterMs, majorityMs, callerMs } = present;
    const [clocks, clocksMs] =
      clusterMs - majorityMs > EARLY_MS_MAX ? ["its members' clocks", majorityMs] : ["this machine's clock", callerMs];
    const cause = `the cluster's time is ${Math.round((clusterMs - clocksMs) / 1_000)} s ahead of ${clocks}`;
    throw new SynodError(
      'failed-precondition',
      `${name} ${new Date(timeMs).toISOString()} would come too early, because ${cause}; ${advice}, and run "synod doctor"`,
      { reason: 'clock-skew' },
    );
  }
}
