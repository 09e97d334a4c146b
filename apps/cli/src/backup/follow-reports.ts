import type { FollowEvent } from '@synod/backup';
import { unreachable } from '@synod/invariant';
import { SynodError } from '@synod/runtime';
import { printError } from '../failure';
import { warn } from '../warning';
import { lagText, print, summaryOf, timeText } from './folder';
import { damageText } from './moments';

/** Pause between two lines about the lag, and between two warnings of one kind. */
const REPORT_MS = 60_000;

/** Prints the events of a follower, and its lag once a minute, also while the cluster is silent. */
export class Reports implements Disposable {
  private currentTs: bigint | undefined;
  private isAnnounced = false;
  /** Time of the last warning about each kind of error. */
  private readonly warnedAtMs = new Map<string, number>();
  private readonly timer = setInterval(() => this.printLag(), REPORT_MS);

  add(event: FollowEvent): void {
    switch (event.kind) {
      case 'current':
        this.currentTs = event.ts;
        if (!this.isAnnounced) this.printLag();
        this.isAnnounced = true;
        return;
      case 'full-begun':
        return print('Saving a full backup.');
      case 'full-saved':
        return print(`Saved ${summaryOf(event.manifest)}.`);
      case 'gap':
        this.isAnnounced = false;
        return printError(
          `GAP: the store has forgotten its changes after ${timeText(event.afterTs)}, so no moment from then until the next full backup ` +
            'can be restored; to bridge longer pauses, raise "synod settings --retention"',
        );
      case 'coordination-gap':
        this.isAnnounced = false;
        return printError(
          `GAP: the coordination service has forgotten its changes after ${timeText(event.afterTs)}, so only the store can be restored ` +
            'from then until the next full backup; to bridge longer pauses, compact its history later',
        );
      case 'leap':
        return print(
          `The consensus leader does not know the times of its changes between ${timeText(event.afterTs)} and ${timeText(event.throughTs)}; a moment in between needs --store-only.`,
        );
      case 'damage':
        this.isAnnounced = false;
        return printError(damageText(event.error));
      case 'rewound':
        this.isAnnounced = false;
        return printError(`the folder lacks changes after ${timeText(event.afterTs)}; saving them again`);
      case 'interrupted':
        return this.warnOf(event.error);
      default:
        return unreachable(event);
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
  }

  private warnOf(error: Error): void {
    const kind = error instanceof SynodError ? error.kind : 'other';
    if (performance.now() - (this.warnedAtMs.get(kind) ?? -Infinity) < REPORT_MS) return;
    this.warnedAtMs.set(kind, performance.now());
    this.isAnnounced = false;
    warn(
      'backup-delayed',
      `${error.message}; ${kind === 'no-space' ? 'free some space, or shorten --keep; ' : ''}trying again`,
    );
  }

  private printLag(): void {
    const { currentTs } = this;
    if (currentTs !== undefined) print(`The backup is current to ${timeText(currentTs)}, ${lagText(currentTs)} ago.`);
  }
}
