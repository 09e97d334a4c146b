import { decodeRow, decodeSettings, QueueKeys, type Row } from '@synod/queues';
import { type KeyChange, timeOf } from '@synod/sdk';

export const KEYS = new QueueKeys('limited');
export const LIMITS = {
  concurrency: 2,
  rate: { max: 7, perMs: 1_000 },
  perKey: { concurrency: 1, rate: { max: 2, perMs: 500 } },
};
export const AUDITED = [
  'concurrency-is-kept',
  'rate-is-kept',
  'paused-queue-starts-nothing',
  'starts-by-priority',
] as const;

/** Replays the commits of a queue with `LIMITS`, and judges each lease by the state in which it committed. */
export class Audit {
  private readonly rows = new Map<string, Row>();
  private readonly starts: { readonly row: Row; readonly atMs: number }[] = [];
  /** Number of messages after each commit. */
  private readonly lengths = new Map([[0n, 0]]);
  private isPaused = false;

  constructor(private readonly note: (name: (typeof AUDITED)[number], detail: string) => void) {}

  replay(changes: readonly KeyChange[]): void {
    for (const { key, value, version } of changes) {
      if (key === KEYS.settings) this.isPaused = decodeSettings(value).paused;
      if (!key.startsWith(KEYS.due)) continue;
      const [before, row] = [this.rows.get(key), value === undefined ? undefined : decodeRow({ value })];
      if (row === undefined) this.rows.delete(key);
      else this.rows.set(key, row);
      this.lengths.set(version, this.rows.size);
      if (row?.lease !== undefined && row.lease.token !== before?.lease?.token) this.judge(row, timeOf(version));
    }
  }

  /** Returns all numbers of messages that the queue had between two timestamps. */
  lengthsBetween(fromTs: bigint, toTs: bigint): number[] {
    const all = [...this.lengths].filter(([ts]) => ts <= toTs);
    return all.slice(all.findLastIndex(([ts]) => ts <= fromTs)).map(([, length]) => length);
  }

  private judge(row: Row, nowMs: number): void {
    const detail = `${row.id} started at ${nowMs}`;
    const rows = [...this.rows.values()];
    this.starts.push({ row, atMs: nowMs });
    if (this.isPaused) this.note('paused-queue-starts-nothing', detail);
    const checkLimits = ({ concurrency, rate }: typeof LIMITS.perKey, shares: (other: Row) => boolean): void => {
      const running = rows.filter((other) => other.lease !== undefined && shares(other));
      const recent = this.starts.filter((start) => start.atMs > nowMs - rate.perMs && shares(start.row));
      if (running.length > concurrency) this.note('concurrency-is-kept', detail);
      if (recent.length > rate.max) this.note('rate-is-kept', detail);
    };
    checkLimits(LIMITS, () => true);
    checkLimits(LIMITS.perKey, ({ limitKey }) => limitKey === row.limitKey);
    // Messages with equal data have one commit and one key, so they run one at a time, and their order is exact.
    const goesFirst = ({ priority = 0, name }: Row): boolean =>
      priority === row.priority ? name < row.name && row.attempts === 1 : priority < (row.priority ?? 0);
    if (rows.some((other) => other.data === row.data && other.attempts === 0 && goesFirst(other)))
      this.note('starts-by-priority', detail);
  }
}
