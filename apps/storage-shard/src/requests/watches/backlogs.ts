import { SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { ChangeLog } from '../../leader/reads/change-log';
import type { Feed } from './feeds';
import type { Bounds, ShardChanges } from '../../leader/reads/shard-changes';

interface Backlog {
  readonly source: ShardChanges;
  readonly feed: Feed;
  readonly afterTs: Timestamp;
  readonly loading: Promise<ChangeLog>;
  log?: ChangeLog;
  /** Whether a watch has asked for the backlog since the last sweep. */
  isUsed: boolean;
}

/** Maximum number of backlogs, and of those that wait for their scan. */
const BACKLOGS_MAX = 1_024;
const WAITING_MAX = 256;
/** Number of full backlogs that fit into the memory. */
const FULL_BACKLOGS_MAX = 32;

/**
 * Changes that watches need from before their feed's log. One scan of a shard's history serves many requests, and outlasts their time
 * limit. Scans run one at a time.
 */
export class Backlogs {
  /** Number of scans so far. */
  scans = 0;
  /** Backlogs in the order of their last use. */
  private readonly all = new Set<Backlog>();
  private lastScan: Promise<unknown> = Promise.resolve();
  private waiting = 0;

  /** @param bytesMax size of one backlog */
  constructor(private readonly bytesMax: number) {}

  get isEmpty(): boolean {
    return this.all.size === 0;
  }

  get bytes(): number {
    return [...this.all].reduce((sum, { log }) => sum + (log?.bytes ?? 0), 0);
  }

  /**
   * Returns a log of the changes that follow `afterTs`.
   * @throws {SynodError} `overloaded`
   */
  after(source: ShardChanges, feed: Feed, bounds: Bounds, afterTs: Timestamp): Promise<ChangeLog> {
    const covers = ({ log, afterTs: from }: Backlog): boolean =>
      log === undefined ? from === afterTs : from <= afterTs && afterTs < (log.throughTs ?? 0n);
    const backlog =
      [...this.all].find((each) => each.source === source && each.feed === feed && covers(each)) ??
      this.scan(source, feed, bounds, afterTs);
    backlog.isUsed = true;
    this.all.delete(backlog);
    this.all.add(backlog);
    return backlog.loading;
  }

  drop(shard: ShardId): void {
    for (const backlog of this.all) if (backlog.source.shard === shard) this.all.delete(backlog);
  }

  /** Drops the backlogs that nobody has asked for since the last sweep. */
  sweep(): void {
    for (const backlog of this.all) {
      if (!backlog.isUsed) this.all.delete(backlog);
      backlog.isUsed = false;
    }
  }

  private scan(source: ShardChanges, feed: Feed, bounds: Bounds, afterTs: Timestamp): Backlog {
    if (this.waiting >= WAITING_MAX)
      throw new SynodError('overloaded', `${WAITING_MAX} watches wait for the history of this node; back off`);
    this.scans++;
    this.waiting++;
    const loading = this.lastScan.then(() => source.history(bounds, afterTs, this.bytesMax));
    const backlog: Backlog = { source, feed, afterTs, loading, isUsed: true };
    this.lastScan = loading
      .then(
        (log) => this.keep(backlog, log),
        // The requests that wait for the scan report the error.
        () => this.all.delete(backlog),
      )
      .then(() => this.waiting--);
    return backlog;
  }

  private keep(backlog: Backlog, log: ChangeLog): void {
    backlog.log = log;
    let { bytes } = this;
    for (const oldest of this.all) {
      if (bytes <= FULL_BACKLOGS_MAX * this.bytesMax && this.all.size <= BACKLOGS_MAX) return;
      if (oldest.log === undefined || oldest === backlog) continue;
      bytes -= oldest.log.bytes;
      this.all.delete(oldest);
    }
  }
}
