import type { Row } from '@synod/messages';
import type { RowView, ViewRange } from '@synod/records';
import { isOverdue } from '@synod/routing';
import type { Call } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { readInParts, type SnapshotReader } from '../transactions/snapshot-reader';
import type { TransactionPage } from '../transactions/transaction';

/** Time limit for one request of a call that has none. */
export const TIMEOUT_US = 30_000_000;

/** Rows at one timestamp. Unlike a transaction it remembers no keys, so it can read any number. */
export class SnapshotView implements RowView {
  protected readonly hidesOverdue: boolean = false;

  constructor(
    private readonly reader: SnapshotReader,
    readonly readTs: Timestamp,
    private readonly nextCall: () => Call,
  ) {}

  read(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    return readInParts(keys, async (part) => {
      const values = await this.reader.read(part, this.readTs, { call: this.nextCall(), timeoutUs: TIMEOUT_US });
      return values.map(
        ({ value, version, deadline }, at) => value && { key: part[at] as Buffer, value, version, deadline },
      );
    });
  }

  async scan({ start, end, reverse, keysOnly }: ViewRange, limit: number): Promise<TransactionPage> {
    const options = { reverse, keysOnly, call: this.nextCall(), timeoutUs: TIMEOUT_US };
    const { rows, more } = await this.reader.scan({ start, end }, limit, this.readTs, options);
    return { rows, after: more ? rows.at(-1)?.key : undefined };
  }

  isUpgrading(): boolean {
    return this.reader.isUpgrading();
  }

  hides(row: Row): boolean {
    return this.hidesOverdue && isOverdue(row, this.readTs);
  }

  async delegate(key: Buffer, step: string): Promise<Buffer> {
    const { readTs, hidesOverdue } = this;
    const options = { call: this.nextCall(), timeoutUs: TIMEOUT_US };
    return (await this.reader.query(key, { step, hidesOverdue, at: readTs }, options)).result;
  }
}

/** Rows for a query outside any snapshot or transaction. Such a query leaves out overdue records. */
export class PresentView extends SnapshotView {
  protected override readonly hidesOverdue = true;
}
