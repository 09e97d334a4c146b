import { collectionOf, type Row } from '@synod/messages';
import type { RowView, ViewPage, ViewRange } from '@synod/records';
import type { SnapshotHold, SnapshotHolds } from '@synod/routing';
import { type Call, SynodError } from '@synod/runtime';
import type { SnapshotReader } from '../transactions/snapshot-reader';
import { PresentView, TIMEOUT_US } from './row-view';

/** Signal that a call must start again, with a timestamp of the oracle. */
class NeedsTimestamp extends Error {}

/**
 * Runs a query on a snapshot that the leader of its shard chooses, which saves the round trip to the oracle.
 * @returns undefined if the call needs a timestamp after all. `read` must have no effects, so that it can run again.
 */
export async function readNewest<T>(
  store: { readonly reader: SnapshotReader; readonly holds: SnapshotHolds },
  nextCall: () => Call,
  read: (view: RowView) => Promise<T>,
): Promise<{ readonly result: T } | undefined> {
  const view = new NewestView(store.reader, store.holds, nextCall);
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
  private first: Promise<Buffer | undefined> | undefined;
  private readTs: bigint | undefined;
  private hold: SnapshotHold | undefined;

  constructor(
    private readonly reader: SnapshotReader,
    private readonly holds: SnapshotHolds,
    private readonly nextCall: () => Call,
  ) {}

  async delegate(key: Buffer, step: string): Promise<Buffer | undefined> {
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

  close(): void {
    this.hold?.release();
    this.readTs = undefined;
  }

  private async firstStep(key: Buffer, step: string): Promise<Buffer | undefined> {
    const answer = await this.reader.query(
      key,
      { collection: collectionOf(key) as string, readTs: 0n, newest: true, step, hidesOverdue: true },
      { call: this.nextCall(), timeoutUs: TIMEOUT_US },
    );
    this.readTs = answer?.readTs;
    return answer?.result;
  }

  private chosen(): PresentView {
    if (this.readTs === undefined) throw new NeedsTimestamp();
    this.hold ??= this.holds.hold(this.readTs);
    return new PresentView(this.reader, this.readTs, this.nextCall);
  }
}
