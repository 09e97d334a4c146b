import type { FollowEvent } from '@synod/backup';
import { unreachable } from '@synod/invariant';
import { lagText, print, summaryOf, timeText, warn } from './folder';

/** Pause between two lines about the lag, and between two warnings about the cluster. */
const REPORT_MS = 60_000;

/** Prints the events of a follower, and its lag once a minute, also while the cluster is silent. */
export class Reports implements Disposable {
  private currentTs: bigint | undefined;
  private isAnnounced = false;
  private warnedAtMs = -Infinity;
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
        return warn(
          `GAP: the store has forgotten its changes after ${timeText(event.afterTs)}, so no moment from then until the next full backup ` +
            'can be restored; to bridge longer pauses, raise "synod settings --retention"',
        );
      case 'interrupted':
        if (performance.now() - this.warnedAtMs < REPORT_MS) return;
        this.warnedAtMs = performance.now();
        return warn(`${event.error.message}; trying again`);
      default:
        return unreachable(event);
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
  }

  private printLag(): void {
    const { currentTs } = this;
    if (currentTs !== undefined) print(`The backup is current to ${timeText(currentTs)}, ${lagText(currentTs)} ago.`);
  }
}
