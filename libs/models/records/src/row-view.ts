import type { ListOrder, Row } from '@synod/messages';

export interface ViewRange extends ListOrder {
  readonly keysOnly: boolean;
}

export interface ViewPage {
  readonly rows: readonly Row[];
  /** Key after which to go on; undefined if the range has no more rows. */
  readonly after: Buffer | undefined;
}

/** Rows of one snapshot, or as one transaction sees them. */
export interface RowView {
  read(keys: readonly Buffer[]): Promise<(Row | undefined)[]>;
  /** Returns about `limit` rows. */
  scan(range: ViewRange, limit: number): Promise<ViewPage>;
  /** Whether rows can change between two reads, by the writes of the reading transaction. */
  readonly isWritable?: boolean;
  /** Reports whether some nodes may still be of release 0.5.0. */
  isUpgrading?(): boolean;
  /** Reports whether a query must leave out a record that has a deadline. */
  hides?(row: Row): boolean;
  /**
   * Has the node that holds `key` run a step of a query, and returns the encoded result. Absent if the view must see each row itself.
   * @param lastKey key up to which a short step may read. A step is short if it reads few records, and will probably be the call's last.
   */
  delegate?(key: Buffer, step: string, lastKey?: () => Buffer): Promise<Buffer>;
}

/** Rows of one snapshot. */
export interface SnapshotRows extends RowView {
  readonly readTs: bigint;
}
