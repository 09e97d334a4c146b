import { onAbort, pause, prefixEnd, successor, SynodError, UNLIMITED } from '@synod/runtime';
import type { Entry } from '../api/key-values';
import type { ClusterClock } from './cluster-clock';
import type { QueuePorts, Store } from './ports';

/** Number of rows that one read adds. */
const PAGE_ROWS = 500;
/** Number of rows that the watch may add before the mirror drops its last ones. */
const GROWTH_ROWS_MAX = 4 * PAGE_ROWS;
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 5_000;

/** Row of a mirror. `order` is its key, with one character for each byte. */
export type Mirrored<T> = T & { readonly order: string };

/** Owner of a mirror. */
export interface MirrorOwner<T> {
  readonly store: Store;
  readonly ports: QueuePorts;
  readonly clock: ClusterClock;
  /** Signal that ends the mirror. */
  readonly signal: AbortSignal;
  /** Returns what the owner needs of a row. */
  readonly parse: (entry: Entry) => T;
  readonly changed: () => void;
  readonly report: (error: unknown) => void;
}

/**
 * Copy of the first rows of a prefix, which a watch keeps current. The mirror reads each part of the range once, so it does not pass the
 * deleted rows at the front again, and its cost does not depend on the rows behind it. It may lag: every write must check its row.
 */
export class Mirror<T extends object> {
  /** Rows in key order. */
  rows: Mirrored<T>[] = [];
  /** First key that the mirror does not cover; undefined if it covers the whole prefix. */
  private bound: string | undefined = '';
  private rowsMax = 0;
  /** Signal of the present watch; undefined while there is none. */
  private session: AbortController | undefined;
  private reading: Promise<void> | undefined;
  private pauseMs = PAUSE_MS_MIN;

  constructor(
    private readonly prefix: string,
    private readonly owner: MirrorOwner<T>,
  ) {}

  /** Follows the prefix until the owner's signal aborts. Begins anew after an error. Never rejects. */
  async run(): Promise<void> {
    const { signal } = this.owner;
    while (!signal.aborted) {
      const session = new AbortController();
      const cancel = onAbort(signal, () => session.abort());
      await this.follow(session).catch((error: unknown) => session.abort(error));
      cancel();
      session.abort();
      this.session = undefined;
      await this.reading;
      this.rows = [];
      await this.pauseAfter(session.signal.reason);
    }
  }

  /** Starts to read further rows, if there are any. */
  extend(): void {
    const { session, bound } = this;
    if (session === undefined || session.signal.aborted || bound === undefined || this.reading !== undefined) return;
    this.reading = this.read(bound, session.signal)
      .catch((error: unknown) => session.abort(error))
      .then(() => {
        this.reading = undefined;
        this.owner.changed();
      });
  }

  /**
   * Takes a row out while `change` runs. Either that changes the row, or another client has; so the watch will report it. After an error,
   * the row returns. Never rejects.
   */
  async attend(row: Mirrored<T>, change: () => Promise<void>): Promise<void> {
    this.remove(row.order);
    try {
      await change();
      this.pauseMs = PAUSE_MS_MIN;
    } catch (error) {
      await this.pauseAfter(error);
      if (this.rows[this.indexOf(row.order)]?.order !== row.order) this.insert(row);
    }
  }

  private async follow(session: AbortController): Promise<void> {
    const { store, clock, changed } = this.owner;
    const watch = store.kv.watch(this.prefix, { signal: session.signal });
    await watch.ready;
    this.rows = [];
    this.bound = orderOf(Buffer.from(this.prefix));
    this.session = session;
    this.extend();
    for await (const { changes, timestamp } of watch) {
      // A change that is newer than a page must be applied after it. An older one does no harm, because its successors follow.
      while (this.reading !== undefined) await this.reading;
      clock.observe(timestamp);
      for (const change of changes) {
        const order = orderOf(change.keyBytes);
        if (change.type === 'delete') this.remove(order);
        else if (this.covers(order)) this.insert({ ...this.owner.parse(change), order });
      }
      changed();
    }
  }

  private async read(bound: string, signal: AbortSignal): Promise<void> {
    const range = { start: Buffer.from(bound, 'latin1'), end: prefixEnd(Buffer.from(this.prefix)) as Buffer };
    const page = this.owner.store.kv.entries(range, { limit: PAGE_ROWS, metadata: true, signal });
    const entries = await page.toArray();
    const last = entries.at(-1);
    this.bound =
      last === undefined || page.cursor === undefined ? undefined : orderOf(successor(bufferOf(last.keyBytes)));
    this.rowsMax = this.rows.length + GROWTH_ROWS_MAX;
    for (const entry of entries) this.rows.push({ ...this.owner.parse(entry), order: orderOf(entry.keyBytes) });
  }

  private covers(order: string): boolean {
    return this.bound === undefined || order < this.bound;
  }

  private insert(row: Mirrored<T>): void {
    if (!this.covers(row.order)) return;
    const { rows } = this;
    const index = this.indexOf(row.order);
    rows.splice(index, rows[index]?.order === row.order ? 1 : 0, row);
    // A page that is on its way continues at the present bound.
    if (rows.length > this.rowsMax && this.reading === undefined) this.bound = rows.pop()?.order;
  }

  private remove(order: string): void {
    const index = this.indexOf(order);
    if (this.rows[index]?.order === order) this.rows.splice(index, 1);
  }

  /** Returns the index of the first row at or behind a key. */
  private indexOf(order: string): number {
    let [low, high] = [0, this.rows.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.rows[middle] as Mirrored<T>).order < order) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private async pauseAfter(error: unknown): Promise<void> {
    const { signal, ports, report } = this.owner;
    if (signal.aborted) return;
    // A watch that has fallen behind the retention time only needs a new start.
    if (!(error instanceof SynodError && error.kind === 'expired')) report(error);
    const delayUs = 1_000 * this.pauseMs;
    this.pauseMs = Math.min(PAUSE_MS_MAX, 2 * this.pauseMs);
    await pause(ports, { ...UNLIMITED, signal }, delayUs);
  }
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function orderOf(key: Uint8Array): string {
  return bufferOf(key).toString('latin1');
}
