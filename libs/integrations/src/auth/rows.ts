import {
  allOf,
  type AnyRecord,
  type Collection,
  oneOf,
  type RecordReads,
  type RecordWrites,
  type Sortable,
  SynodError,
  type Transaction,
} from 'synod';
import type { Condition } from './conditions';
import type { Database } from './database';
import type { Reference, Table, Tables } from './tables';

type Records = RecordReads<AnyRecord, readonly string[], Record<string, never>> &
  RecordWrites<AnyRecord, readonly string[], AnyRecord>;

/** Change of rows that match, which runs in a transaction and returns the rows as its caller wants them. */
type Change = (inside: Rows, rows: readonly AnyRecord[]) => Promise<readonly AnyRecord[]>;

/** Result of a change. */
export interface Changed {
  readonly count: number;
  readonly first: AnyRecord | undefined;
}

/** Part of the matches of a query. */
export interface Slice {
  readonly limit: number;
  readonly offset?: number | undefined;
  readonly sort?: Readonly<Record<string, 'asc' | 'desc'>> | undefined;
  readonly select?: readonly string[] | undefined;
}

/** Rows in one transaction of a bulk change. With the 64 indexes that a collection may have, they still fit. */
const BATCH_ROWS = 100;
const PAGE_ROWS_MAX = 10_000;
/** Plugins and administrators search by fields without an index. A database of SQL would be slow then, but would answer. */
const SCAN = { scan: true } as const;

/** Reads and writes the rows of tables, inside one transaction or outside any. */
export class Rows {
  /** Ids that this transaction has written, by table. */
  private readonly written = new Map<Table, Set<unknown>>();

  constructor(
    readonly database: Database,
    private readonly tables: Tables,
    private readonly tx?: Transaction,
  ) {}

  /** Runs `work` in the present transaction, or in a new one. After a conflict, a new one runs `work` again. */
  async transaction<T>(work: (inside: Rows) => Promise<T>): Promise<T> {
    if (this.tx !== undefined) return work(this);
    const { database, tables } = this;
    // A collection that is declared after the start of a transaction would make it run again.
    await Promise.all([...tables.values()].map((table) => database.open(table)));
    return database.synod.transaction((tx) => work(new Rows(database, tables, tx)));
  }

  async insert(table: Table, row: AnyRecord): Promise<AnyRecord> {
    this.noteWrite(table, row);
    return (await this.recordsOf(table)).insert(row);
  }

  async find(table: Table, condition: Condition, { limit, offset = 0, sort, select }: Slice): Promise<AnyRecord[]> {
    const query = (await this.recordsOf(table)).find(condition, { ...SCAN, sort, select });
    const found: AnyRecord[] = [];
    let [skipped, after]: [number, string | undefined] = [0, undefined];
    while (found.length < limit) {
      const wanted = Math.min(offset - skipped + limit - found.length, PAGE_ROWS_MAX);
      const { records, cursor } = await query.page({ limit: wanted, after });
      const skipping = Math.min(offset - skipped, records.length);
      found.push(...records.slice(skipping));
      [skipped, after] = [skipped + skipping, cursor];
      if (after === undefined) break;
    }
    return found;
  }

  async count(table: Table, condition: Condition): Promise<number> {
    return (await this.recordsOf(table)).find(condition, SCAN).count();
  }

  /** Gives up to `limit` matching rows the values that `valuesOf` returns. The result has the first row as it is stored. */
  update(
    table: Table,
    condition: Condition,
    valuesOf: (row: AnyRecord) => AnyRecord,
    limit = Infinity,
  ): Promise<Changed> {
    return this.change(table, condition, { limit, batchRows: BATCH_ROWS }, (inside, rows) =>
      Promise.all(rows.map((row) => inside.rewrite(table, row, valuesOf(row)))),
    );
  }

  /** Deletes up to `limit` matching rows, each in one transaction with the rows that refer to it. */
  delete(table: Table, condition: Condition, limit = Infinity): Promise<Changed> {
    const batchRows = table.referrers.length > 0 ? 1 : BATCH_ROWS;
    return this.change(table, condition, { limit, batchRows }, (inside, rows) => inside.remove(table, rows));
  }

  /**
   * Changes rows that match. Outside a transaction, it lists their ids first, and each batch tests its rows again. So a condition guards
   * its write, and the number of rows has no limit.
   */
  private async change(
    table: Table,
    condition: Condition,
    { limit, batchRows }: { readonly limit: number; readonly batchRows: number },
    change: Change,
  ): Promise<Changed> {
    if (this.tx !== undefined) {
      const rows = await change(this, await this.find(table, condition, { limit }));
      return { count: rows.length, first: rows[0] };
    }
    let [count, first]: [number, AnyRecord | undefined] = [0, undefined];
    try {
      for await (const ids of idsOf(await this.database.open(table), condition, Math.min(limit, batchRows))) {
        const rows = await this.transaction(async (inside) =>
          change(inside, await inside.among(table, ids, condition)),
        );
        [count, first] = [count + rows.length, first ?? rows[0]];
        if (count >= limit) break;
      }
    } catch (error) {
      // The other kinds promise that the call had no effect.
      if (count === 0 || !(error instanceof SynodError)) throw error;
      throw new SynodError('outcome-unknown', `${error.message}; ${count} rows were changed before`, { cause: error });
    }
    return { count, first };
  }

  /** Returns the rows that have one of the ids, and match. */
  private async among(table: Table, ids: readonly unknown[], condition: Condition): Promise<AnyRecord[]> {
    const narrowed = allOf({ id: oneOf(ids as Sortable[]) }, condition) as Condition;
    return (await this.recordsOf(table)).find(narrowed, { ...SCAN, index: 'key' }).toArray();
  }

  private async rewrite(table: Table, row: AnyRecord, values: AnyRecord): Promise<AnyRecord> {
    this.noteWrite(table, row);
    return (await this.recordsOf(table)).update({ id: row['id'] }, values);
  }

  private async remove(table: Table, rows: readonly AnyRecord[]): Promise<readonly AnyRecord[]> {
    if (rows.length === 0) return rows;
    const records = await this.recordsOf(table);
    await Promise.all(rows.map(({ id }) => records.delete({ id })));
    for (const reference of table.referrers) {
      const { table: other, column, onDelete } = reference;
      const referring = await this.referringTo(rows, reference);
      if (onDelete === 'cascade') await this.remove(other, referring);
      else if (onDelete === 'set null' || onDelete === 'set default')
        await Promise.all(referring.map((row) => this.rewrite(other, row, { [column]: null })));
      else if (referring.length > 0)
        throw new SynodError('failed-precondition', `${other.name}.${column} still refers to a row of ${table.name}`);
    }
    return rows;
  }

  /** Searches outside the transaction, which may have only 100 ranges, and would need one for each row and reference. */
  private async referringTo(rows: readonly AnyRecord[], { table, column, target }: Reference): Promise<AnyRecord[]> {
    const condition = { [column]: oneOf(rows.flatMap((row) => (row[target] ?? []) as Sortable)) } as Condition;
    const ids = new Set(this.written.get(table));
    for await (const some of idsOf(await this.database.open(table), condition, BATCH_ROWS))
      for (const id of some) ids.add(id);
    return ids.size === 0 ? [] : this.among(table, [...ids], condition);
  }

  private noteWrite(table: Table, { id }: AnyRecord): void {
    if (this.tx !== undefined) this.written.set(table, (this.written.get(table) ?? new Set()).add(id));
  }

  private async recordsOf(table: Table): Promise<Records> {
    const collection = await this.database.open(table);
    return this.tx === undefined ? collection : collection.in(this.tx);
  }
}

/** Yields the ids of the rows that match in one snapshot, `count` at a time. */
async function* idsOf(collection: Collection, condition: Condition, count: number): AsyncGenerator<unknown[]> {
  let ids: unknown[] = [];
  for await (const { id } of collection.find(condition, { ...SCAN, select: ['id'] })) {
    if (ids.push(id) < count) continue;
    yield ids;
    ids = [];
  }
  if (ids.length > 0) yield ids;
}
