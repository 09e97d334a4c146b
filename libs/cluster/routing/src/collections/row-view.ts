import { BATCH_OPERATIONS_MAX, type Row } from '@synod/messages';
import { packed, type RowView, type ViewRange } from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { grownLimit, isOverdue } from '../key-value/overdue';
import type { SnapshotReader } from '../transactions/snapshot-reader';
import type { TransactionPage } from '../transactions/transaction';

/** Time limit for one request of a call that has none. */
const TIMEOUT_US = 30_000_000;

/** Rows at one timestamp. Unlike a transaction it remembers no keys, so it can read any number. */
export class SnapshotView implements RowView {
  /** Rows that the shard has sent along with the last scan, by key. */
  private readonly linked = new Map<string, Row>();

  constructor(
    private readonly reader: SnapshotReader,
    readonly readTs: Timestamp,
    private readonly nextCall: () => Call,
  ) {}

  read(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    const known = this.linked.size === 0 ? undefined : keys.map((key) => this.linked.get(packed(key)));
    if (known?.includes(undefined) === false) return Promise.resolve(known);
    return readInParts(keys, async (part) => {
      const values = await this.reader.read(part, this.readTs, { call: this.nextCall(), timeoutUs: TIMEOUT_US });
      return values.map(
        ({ value, version, deadline }, at) => value && { key: part[at] as Buffer, value, version, deadline },
      );
    });
  }

  async scan({ start, end, reverse, keysOnly, prefetch }: ViewRange, limit: number): Promise<TransactionPage> {
    this.linked.clear();
    const onLinked = prefetch === true ? (row: Row): unknown => this.linked.set(packed(row.key), row) : undefined;
    const options = { reverse, keysOnly, onLinked, call: this.nextCall(), timeoutUs: TIMEOUT_US };
    const { rows, more } = await this.reader.scan({ start, end }, limit, this.readTs, options);
    return { rows, after: more ? rows.at(-1)?.key : undefined };
  }
}

/** Rows for a query outside any snapshot or transaction. Such a query leaves out overdue records. */
export class PresentView extends SnapshotView {
  private hiddenCount = 0;

  hides(row: Row): boolean {
    if (!isOverdue(row, this.readTs)) return false;
    this.hiddenCount++;
    return true;
  }

  override scan(range: ViewRange, limit: number): Promise<TransactionPage> {
    return super.scan(range, grownLimit(limit, this.hiddenCount));
  }
}

/** Reads keys together. A shard refuses a read whose answer is too large, so such a read is repeated in halves. */
export async function readInParts<T>(
  keys: readonly Buffer[],
  read: (keys: readonly Buffer[]) => Promise<T[]>,
): Promise<T[]> {
  try {
    if (keys.length <= BATCH_OPERATIONS_MAX) return await read(keys);
  } catch (error) {
    if (!(error instanceof SynodError) || error.kind !== 'invalid-argument' || keys.length < 2) throw error;
  }
  const half = keys.length >> 1;
  return [...(await readInParts(keys.slice(0, half), read)), ...(await readInParts(keys.slice(half), read))];
}
