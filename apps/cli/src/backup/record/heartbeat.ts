import { onAbort, pause, SynodError, UNLIMITED, type WaitPorts, type Warn } from '@synod/runtime';
import { reasonOf, type Report } from './record';

/** Pause between two reports. Each is a write of the metadata, whose history is bounded. */
const BEAT_US = 10_000_000;
/** Number of missed reports after which another follower takes the turn. */
const MISSED_BEATS = 3;

export interface HeartbeatPorts extends WaitPorts {
  /** Sends a report, and returns the result of `recordBackup`. */
  readonly send: (report: Report) => Promise<bigint>;
  readonly print: (line: string) => void;
  readonly warn: Warn;
}

/**
 * Reports a follower's last restorable moment to the cluster. Among followers with an id, the reports also decide whose turn it is.
 *
 * A follower keeps its turn until it learns of a successor, so a failed report never stops a backup. Two followers may therefore overlap
 * briefly, which a folder tolerates. A lock of the SDK would be a key of the clients, and so become part of the backup.
 */
export class Heartbeat {
  private momentMs: number | undefined;
  private isAnnounced = false;
  private isFailing = false;
  private wake = new AbortController();

  /** @param followerId id with which this follower takes turns; undefined if it follows regardless of others */
  constructor(
    private readonly ports: HeartbeatPorts,
    private readonly followerId: string | undefined,
  ) {}

  /** Begins the reports before there is a moment, so that monitoring notices a first backup that never ends. */
  announce(): void {
    this.isAnnounced = true;
  }

  /** Notes a restorable moment. The first is reported at once. */
  reached(momentMs: number): void {
    if (this.momentMs === undefined) this.wake.abort();
    this.momentMs = momentMs;
    this.announce();
  }

  /**
   * Runs `follow` in each turn of this follower, until `stop` aborts.
   * @throws the error of `follow`, and an error if `follow` ends before its signal aborts
   */
  async run(stop: AbortSignal, follow: (signal: AbortSignal) => Promise<void>): Promise<void> {
    while (await this.awaitTurn(stop)) {
      const turn = new AbortController();
      const cancel = onAbort(stop, () => turn.abort());
      const beating = this.beat(turn);
      try {
        if (!stop.aborted) await follow(turn.signal);
        if (!stop.aborted && !turn.signal.aborted) throw new Error('the follower has ended without being stopped');
      } finally {
        cancel();
        turn.abort();
        await beating;
        if (this.isAnnounced) await this.report({ leaves: true }, 'monitoring does not show the last moment');
        this.momentMs = undefined;
      }
    }
  }

  /** Waits for the turn; returns false if `stop` aborts first. Counts the other follower's missed reports, and so compares no clocks. */
  private async awaitTurn(stop: AbortSignal): Promise<boolean> {
    if (this.followerId === undefined) return !stop.aborted;
    let seen: bigint | undefined;
    let missed = 0;
    while (!stop.aborted) {
      const silentRevision = missed + 1 >= MISSED_BEATS ? seen : undefined;
      const revision = await this.askForTurn(silentRevision);
      if (revision === 0n) {
        this.announce();
        this.ports.print('This follower has the turn.');
        return true;
      }
      if (seen === undefined && revision !== undefined) this.ports.print('Another follower has the turn; standing by.');
      // After an outage the count begins anew, because the other follower could not report either.
      missed = revision === seen ? missed + 1 : 0;
      seen = revision;
      await pause(this.ports, { ...UNLIMITED, signal: stop }, BEAT_US);
    }
    return false;
  }

  /** Reports until the turn ends, and ends it if another follower has taken over. */
  private async beat(turn: AbortController): Promise<void> {
    for (;;) {
      await pause({ ...this.ports, closed: turn.signal }, { ...UNLIMITED, signal: this.wake.signal }, BEAT_US);
      this.wake = new AbortController();
      if (turn.signal.aborted) return;
      if (!this.isAnnounced) continue;
      const revision = await this.report({}, 'the backup goes on, but monitoring does not show it');
      if (revision !== undefined && revision !== 0n) turn.abort();
    }
  }

  /**
   * Returns undefined during an outage.
   * @throws {SynodError} `permission-denied`, because the follower would wait for ever, and save nothing
   */
  private askForTurn(silentRevision: bigint | undefined): Promise<bigint | undefined> {
    return this.send({ silentRevision }, (cause) => {
      const text = `this follower cannot ask for its turn: ${reasonOf(cause)}`;
      if (cause instanceof SynodError && cause.kind === 'permission-denied')
        throw new SynodError(cause.kind, text, { cause });
      if (!this.isFailing) this.ports.warn('backup-delayed', text);
    });
  }

  /** Returns undefined if the report fails. Warns once for each run of failures. */
  private report(turn: Pick<Report, 'leaves'>, consequence: string): Promise<bigint | undefined> {
    return this.send(turn, (error) => {
      if (!this.isFailing) this.ports.warn('backup-unrecorded', `${consequence}: ${reasonOf(error)}`);
    });
  }

  private async send(
    turn: Pick<Report, 'silentRevision' | 'leaves'>,
    onFailure: (error: unknown) => void,
  ): Promise<bigint | undefined> {
    const { momentMs, followerId } = this;
    try {
      const revision = await this.ports.send({ kind: 'follow', momentMs, followerId, ...turn });
      this.isFailing = false;
      return revision;
    } catch (error) {
      onFailure(error);
      this.isFailing = true;
      return undefined;
    }
  }
}
