import type { Change } from '@synod/messages';
import type { QueueKeys } from '@synod/queues';
import { type Cancel, type Clock, type Timers, UNLIMITED } from '@synod/runtime';
import { type OpenWatch, readPage, type StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import { Backlog } from './backlog';
import { RANGES, timeOf } from './item';
import type { Budget } from './window';

/** Pause between two batches of the watch while nobody waits. A batch costs a request to every node, whatever it holds. */
const REST_US = 50_000;
/** Longest wait before the cluster's clock is read again. It can jump. */
const ALARM_MS_MAX = 60_000;

export interface DispatchParts {
  readonly store: Pick<StoreClient, 'router' | 'timestamps' | 'direct' | 'watches' | 'holds'>;
  readonly ports: { readonly clock: Clock; readonly timers: Timers };
  readonly budget: Budget;
}

/** Keeps a backlog current: reads the rows of its queue once, and then follows their changes. */
export class Follower {
  readonly backlog: Backlog;
  /** Timestamp up to which the backlog has all commits; 0 until it is loaded. */
  position = 0n;
  private positionAtUs = 0;
  private readonly prefix: Buffer;
  private readonly watch: OpenWatch;
  private alarm: { readonly atMs: number; readonly cancel: Cancel } | undefined;
  private isAwaited = false;
  private endRest: (() => void) | undefined;

  constructor(
    private readonly parts: DispatchParts,
    private readonly keys: QueueKeys,
    private readonly signal: AbortSignal,
  ) {
    this.backlog = new Backlog(parts.budget);
    this.prefix = Buffer.from(keys.prefix);
    this.watch = parts.store.watches.open({ key: this.prefix, isPrefix: true }, { progress: true, signal });
  }

  /** Runs until the signal aborts or the store fails. @param changed called after each batch of whole commits */
  async run(changed: () => void): Promise<void> {
    const { backlog, parts } = this;
    try {
      for await (const { changes, ts, partial } of this.watch.batches) {
        backlog.advance(timeOf(ts));
        this.positionAtUs = parts.ports.clock.monotonicUs();
        if (this.position === 0n) await parts.store.holds.during(ts, () => this.load(ts));
        else for (const change of changes) this.apply(change);
        // In the middle of a drop, a page at `ts` would bring deleted rows back.
        if (partial) continue;
        for (const range of RANGES) if (backlog.windows[range].wantsPage) await this.extend(range, ts);
        this.position = ts;
        this.isAwaited = false;
        changed();
        if (!this.isAwaited && changes.length < parts.budget.rowsMin) await this.rest();
      }
    } finally {
      this.alarm?.cancel();
      backlog.close();
    }
  }

  /** Reads the next changes as soon as there are any. */
  hurry(): void {
    this.isAwaited = true;
    this.endRest?.();
  }

  /** Reads up to the present, even if nothing has changed. */
  catchUp(): void {
    this.watch.askForProgress();
    this.hurry();
  }

  /** Makes sure that the backlog advances when the cluster's clock reaches a time. */
  wakeAt(atMs: number): void {
    if (atMs >= (this.alarm?.atMs ?? Infinity)) return;
    const { clock, timers } = this.parts.ports;
    const dueUs = this.positionAtUs + 1_000 * Math.min(ALARM_MS_MAX, atMs - this.backlog.nowMs);
    this.alarm?.cancel();
    const cancel = timers.after(Math.max(0, Math.ceil(dueUs - clock.monotonicUs())), () => {
      this.alarm = undefined;
      this.watch.askForProgress();
    });
    this.alarm = { atMs, cancel };
  }

  /** Returns the whole key for an `Item.key`. */
  keyOf(key: string): Buffer {
    return Buffer.concat([this.prefix, Buffer.from(key, 'latin1')]);
  }

  private async load(readTs: Timestamp): Promise<void> {
    const { backlog } = this;
    const loadSettings = this.read('settings', 'settings', readTs).then(({ rows }) =>
      rows.forEach((row) => this.apply(row)),
    );
    const loadRange = async (range: (typeof RANGES)[number]): Promise<void> => {
      for (let start: string | undefined = `${range}/`; start !== undefined;) {
        const { rows, next } = await this.read(`${range}/`, start, readTs);
        await loadSettings;
        for (const row of rows) this.apply(row);
        // A limit on concurrency must know every lease, even beyond the window.
        const { concurrency, perKey } = backlog.settings;
        const needsAll = range === 'due' && (concurrency ?? perKey?.concurrency) !== undefined;
        start = needsAll || backlog.windows[range].bound === undefined ? next : undefined;
      }
    };
    const loads = [loadSettings, ...RANGES.map(loadRange)];
    // No row may arrive after a failure, when the backlog has returned its memory.
    await Promise.allSettled(loads);
    await Promise.all(loads);
  }

  private async extend(range: (typeof RANGES)[number], readTs: Timestamp): Promise<void> {
    const window = this.backlog.windows[range];
    const { rows, next } = await this.read(`${range}/`, window.bound ?? '', readTs);
    window.bound = next;
    for (const row of rows) this.apply(row);
  }

  private async read(
    prefix: string,
    start: string,
    readTs: Timestamp,
  ): Promise<{ rows: Change[]; next: string | undefined }> {
    const { store, budget } = this.parts;
    const paging = { readTs, limit: budget.rowsMin, call: { ...UNLIMITED, signal: this.signal } };
    const { rows, next } = await readPage(store.router, this.keys.prefix + prefix, this.keyOf(start), paging);
    return { rows, next: next?.toString('latin1', this.prefix.length) };
  }

  private apply({ key, value, version }: Change): void {
    this.backlog.apply(key.toString('latin1', this.prefix.length), value, version);
  }

  private rest(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.parts.ports.timers.after(REST_US, () => this.endRest?.());
      this.endRest = () => {
        this.endRest = undefined;
        cancel();
        resolve();
      };
    });
  }
}
