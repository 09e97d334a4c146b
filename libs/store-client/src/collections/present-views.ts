// Views for the queries outside any snapshot or transaction. They get their timestamp as late as they can, because a node must step over
// every row that is written after it.
import type { Row } from '@synod/messages';
import type { Layout, RowView, ViewPage, ViewRange } from '@synod/records';
import type { SnapshotHold, SnapshotHolds, TimestampClient } from '@synod/routing';
import { type Call, type Cancel, onAbort, SynodError } from '@synod/runtime';
import type { SnapshotReader } from '../transactions/snapshot-reader';
import { PresentView, TIMEOUT_US } from './row-view';

interface Store {
  readonly reader: SnapshotReader;
  readonly holds: SnapshotHolds;
  readonly timestamps: Pick<TimestampClient, 'nextFor' | 'latest'>;
}

/** Rows at a timestamp of the oracle, which the first read takes (invariant `timestamp-after-the-queue`). The caller must close it. */
export class LateView implements RowView {
  private opening: Promise<PresentView> | undefined;
  private opened: PresentView | undefined;
  private readonly releases: Cancel[] = [];
  private isClosed = false;

  constructor(
    protected readonly store: Store,
    protected readonly nextCall: () => Call,
  ) {}

  async delegate(key: Buffer, step: string): Promise<Buffer> {
    const at = async (): Promise<bigint> => (await this.open()).readTs;
    const options = { call: this.nextCall(), timeoutUs: TIMEOUT_US };
    return (await this.store.reader.query(key, { step, hidesOverdue: true, at }, options)).result;
  }

  async read(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    return (await this.open()).read(keys);
  }

  async scan(range: ViewRange, limit: number): Promise<ViewPage> {
    return (await this.open()).scan(range, limit);
  }

  isUpgrading(): boolean {
    return this.store.reader.isUpgrading();
  }

  hides(row: Row): boolean {
    return this.opened?.hides(row) === true;
  }

  readonly close = (): void => {
    this.isClosed = true;
    for (const release of this.releases.splice(0)) release();
  };

  protected open(): Promise<PresentView> {
    return (this.opening ??= this.takeTimestamp());
  }

  private async takeTimestamp(): Promise<PresentView> {
    const { timestamps, holds, reader } = this.store;
    const call = this.nextCall();
    const hold = holds.hold(await timestamps.nextFor(call));
    this.releases.push(() => hold.release(), onAbort(call.signal, this.close));
    if (this.isClosed) this.close();
    return (this.opened = new PresentView(reader, hold.ts, this.nextCall));
  }
}

/** Signal that a call must start again, with a timestamp of the oracle. */
class NeedsTimestamp extends Error {}

/**
 * Runs a query on a snapshot that the leader of its shard chooses, which saves the round trip to the oracle.
 * @returns undefined if the call needs a timestamp after all. `read` must have no effects, so that it can run again.
 */
export async function readNewest<T>(
  store: Store,
  layout: Layout,
  nextCall: () => Call,
  read: (view: RowView) => Promise<T>,
): Promise<{ readonly result: T } | undefined> {
  const view = store.reader.hasOneLeader(layout.prefix)
    ? new NewestView(store.reader, store.holds, nextCall)
    : new SplitView(store, layout, nextCall);
  try {
    return { result: await read(view) };
  } catch (error) {
    // The snapshot of an idle shard lies at its safe point, which may rise at any time.
    if (error instanceof NeedsTimestamp || (error instanceof SynodError && error.kind === 'expired')) return undefined;
    throw error;
  } finally {
    view.close();
  }
}

/** Rows whose timestamp comes with the answer to the first step. */
class NewestView implements RowView {
  private first: Promise<Buffer> | undefined;
  private readTs: bigint | undefined;
  private hold: SnapshotHold | undefined;

  constructor(
    private readonly reader: SnapshotReader,
    private readonly holds: SnapshotHolds,
    private readonly nextCall: () => Call,
  ) {}

  async delegate(key: Buffer, step: string): Promise<Buffer> {
    if (this.first === undefined) return (this.first = this.firstStep(key, step));
    // The parts of a wide plan begin together.
    await this.first;
    return this.chosen().delegate(key, step);
  }

  async read(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    return this.chosen().read(keys);
  }

  async scan(range: ViewRange, limit: number): Promise<ViewPage> {
    return this.chosen().scan(range, limit);
  }

  isUpgrading(): boolean {
    return this.reader.isUpgrading();
  }

  close(): void {
    this.hold?.release();
    this.readTs = undefined;
  }

  private async firstStep(key: Buffer, step: string): Promise<Buffer> {
    const answer = await this.reader.query(
      key,
      { step, hidesOverdue: true, at: 'newest' },
      { call: this.nextCall(), timeoutUs: TIMEOUT_US },
    );
    this.readTs = answer.readTs;
    return answer.result;
  }

  private chosen(): PresentView {
    if (this.readTs === undefined) throw new NeedsTimestamp();
    this.hold ??= this.holds.hold(this.readTs);
    return new PresentView(this.reader, this.readTs, this.nextCall);
  }
}

/**
 * Number of short queries that ask the oracle after a leader has chosen in vain. Records that change all the time then waste one request
 * in so many.
 */
const RESTING_QUERIES = 16;
/** Number of those queries that are left, for each open collection. */
const rests = new WeakMap<Layout, number>();

/** Rows of a collection that has split. A leader may choose the snapshot for one short step; all else takes a timestamp of the oracle. */
class SplitView extends LateView {
  private snapshot: 'none' | 'chosen' | 'stamped' = 'none';

  constructor(
    store: Store,
    private readonly layout: Layout,
    nextCall: () => Call,
  ) {
    super(store, nextCall);
  }

  override async delegate(key: Buffer, step: string, lastKey?: () => Buffer): Promise<Buffer> {
    const { store, layout } = this;
    const floorTs = store.timestamps.latest.ts;
    // A leader cannot choose a snapshot for the ranges of another shard.
    const mayChoose = this.snapshot === 'none' && lastKey !== undefined && store.reader.isOneShard(key, lastKey());
    if (mayChoose && floorTs > 0n && !this.takeRest()) {
      this.snapshot = 'chosen';
      const options = { call: this.nextCall(), timeoutUs: TIMEOUT_US };
      const { result } = await store.reader.query(key, { step, hidesOverdue: true, at: 'newest', floorTs }, options);
      if (result.length > 0) return result;
      rests.set(layout, RESTING_QUERIES);
      this.snapshot = 'none';
    }
    this.stamp();
    return super.delegate(key, step);
  }

  protected override open(): Promise<PresentView> {
    this.stamp();
    return super.open();
  }

  /** @throws {NeedsTimestamp} after a step on a chosen snapshot, which holds only for the rows of that step */
  private stamp(): void {
    if (this.snapshot === 'chosen') {
      rests.set(this.layout, RESTING_QUERIES);
      throw new NeedsTimestamp();
    }
    this.snapshot = 'stamped';
  }

  /** Reports whether this query must ask the oracle, and counts it. */
  private takeRest(): boolean {
    const left = rests.get(this.layout) ?? 0;
    if (left > 0) rests.set(this.layout, left - 1);
    return left > 0;
  }
}
