// A step examines many more rows than it returns. So it reads each row where it lies, and copies only its results. At a node, that is the
// memory of the store. Transactions and the answers of other nodes have plain rows, which get the same shape here.
import type { Row } from '@synod/messages';
import type { Range } from './conditions/ranges';
import type { ByteRange, Layout } from './layout';
import type { RowView, ViewRange } from './row-view';

/** Row whose value is a `ByteRange`. Its `key`, `value` and `version` may be made at each use. */
export interface StoredRow extends Row, ByteRange {
  /** Returns a plain row that stays valid. */
  keep(): Row;
}

export interface StoredPage {
  readonly rows: readonly StoredRow[];
  /** Key after which to go on; undefined if the range has no more rows. */
  readonly after: Buffer | undefined;
}

/** Ranges of places that do not overlap, in the order of reading. */
export interface RangeList extends Pick<ViewRange, 'reverse' | 'keysOnly'> {
  readonly ranges: readonly Range[];
}

export interface RangesPage {
  readonly rows: readonly StoredRow[];
  /** First key of the next page; undefined if the ranges have no more rows. Even an empty page can have one. */
  readonly resume: Buffer | undefined;
}

/** Rows at a list of places, in its order. */
export interface RowCursor<Found = StoredRow> {
  /** Number of places that the cursor covers: all, or the first ones if the rows are large. */
  readonly length: number;
  /**
   * Returns the row at the next place; undefined if there is none. The row is valid only until the caller's next call or `await`.
   * @returns a promise if the row is not at hand. The caller must await it, and then call again.
   */
  next(): Found | undefined | Promise<void>;
  close(): void;
}

/** Nodes that lead the shards of a collection that has split. Their map may be outdated, which costs only time. */
export interface Holders {
  shardOf(place: ByteRange): number;
  /** Returns the address of a shard's probable leader; undefined if this node leads the shard. */
  nodeOf(shard: number): string | undefined;
  /** Prepares the reading of rows at this node. Returns undefined unless it can serve them all. */
  locateHere(rows: readonly { readonly place: ByteRange; readonly shard: number }[]): Promise<RowCursor | undefined>;
  /** Has the leader of some shards call `runBatch`, and returns the result. */
  ask(shards: readonly number[], step: string, batch: Buffer): Promise<Buffer>;
}

/** Rows of one collection, as a step of a query reads them. */
export interface StepView extends Pick<RowView, 'isWritable' | 'hides'> {
  /** Present if other nodes may hold records, and can examine them. */
  readonly holders?: Holders | undefined;
  /** Returns about `limit` rows. */
  scan(range: ViewRange, limit: number): Promise<StoredPage>;
  /** Returns up to `limit` rows from one pass over several ranges; undefined if each range needs a scan of its own. */
  scanRanges?(list: RangeList, limit: number): Promise<RangesPage | undefined>;
  /** Prepares the reading of rows. They come as a list, so that one request, or one wait for the disk, serves many. */
  locate(places: readonly ByteRange[]): Promise<RowCursor>;
  /** Reports whether a deadline may keep some record of the snapshot from counting. A step must then read the records that it passes over. */
  needsDeadlines(): boolean;
  /** Reports whether the step has used up the time of its slice. */
  isLate?(): boolean;
  /** Lets other work run. */
  pause?(): Promise<void> | undefined;
}

export function stepViewOf(view: RowView, layout: Layout): StepView {
  return {
    isWritable: view.isWritable === true,
    hides: (row) => view.hides?.(row) === true,
    // A transaction that has read an expired record runs again.
    needsDeadlines: () => view.isWritable === true || view.hides !== undefined,
    async scan(range, limit) {
      const { rows, after } = await view.scan(range, limit);
      return { rows: rows.map(storedRowOf), after };
    },
    locate: async (places) => cursorOverRows(await view.read(places.map((place) => keyOfPlace(layout, place)))),
  };
}

export function storedRowOf(row: Row): StoredRow {
  return new PlainRow(row);
}

export function cursorOverRows(rows: readonly (Row | undefined)[]): RowCursor {
  let at = 0;
  const next = (): StoredRow | undefined => {
    const row = rows[at++];
    return row && storedRowOf(row);
  };
  return { length: rows.length, next, close: () => undefined };
}

/** Returns the rows at all places. */
export async function readPlaces(view: StepView, places: readonly ByteRange[]): Promise<(Row | undefined)[]> {
  const rows: (Row | undefined)[] = [];
  while (rows.length < places.length) rows.push(...(await keepRows(await view.locate(places.slice(rows.length)))));
  return rows;
}

/**
 * Returns the rows of a cursor, and closes it.
 * @param admit called with each row; it may throw, or return a promise to let other work run
 */
export async function keepRows(
  cursor: RowCursor,
  admit?: (row: Row) => Promise<void> | undefined,
): Promise<(Row | undefined)[]> {
  const rows: (Row | undefined)[] = [];
  try {
    while (rows.length < cursor.length) {
      const row = cursor.next();
      if (row instanceof Promise) {
        await row;
        continue;
      }
      const kept = row?.keep();
      rows.push(kept);
      const wait = kept && admit?.(kept);
      if (wait !== undefined) await wait;
    }
    return rows;
  } finally {
    cursor.close();
  }
}

export function placeInKey({ prefix }: Layout, key: Buffer): ByteRange {
  return { bytes: key, start: prefix.length, end: key.length };
}

export function keyOfPlace({ prefix }: Pick<Layout, 'prefix'>, { bytes, start, end }: ByteRange): Buffer {
  const key = Buffer.allocUnsafe(prefix.length + end - start);
  key.set(prefix);
  for (let from = start, to = prefix.length; from < end; from++, to++) key[to] = bytes[from] as number;
  return key;
}

class PlainRow implements StoredRow {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly version: Row['version'];
  readonly deadline: Row['deadline'];
  readonly bytes: Buffer;
  readonly start = 0;
  readonly end: number;

  constructor(private readonly row: Row) {
    ({ key: this.key, value: this.value, version: this.version, deadline: this.deadline } = row);
    this.bytes = row.value;
    this.end = row.value.length;
  }

  keep(): Row {
    return this.row;
  }
}
