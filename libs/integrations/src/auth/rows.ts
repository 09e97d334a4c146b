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
import type { Condition, Selection } from './conditions';
import type { Database } from './database';
import { References } from './references';
import type { Table, Tables } from './tables';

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

/** Change of the rows of one table. */
interface Task {
  readonly table: Table;
  readonly condition: Condition;
  readonly change: Change;
  /** Number of rows that share a transaction. */
  readonly batchRows: number;
}

/** Rows in one transaction of a bulk change that runs outside any. */
const BATCH_ROWS = 100;
const PAGE_ROWS_MAX = 10_000;
/** Plugins and administrators search by fields without an index. A database of SQL would be slow then, but would answer. */
const SCAN = { scan: true } as const;

/** Reads and writes the rows of tables, inside one transaction or outside any. */
export class Rows {
  /** Error of a change that may have buffered only a part of its writes. The transaction then never commits. */
  private failure: { readonly error: unknown } | undefined;
  private readonly references: References;

  constructor(
    readonly database: Database,
    private readonly tables: Tables,
    private readonly tx?: Transaction,
  ) {
    this.references = new References(database, {
      find: (table, condition, limit) => this.find(table, condition, { limit }),
      set: (table, condition, valuesOf) => this.update(table, { condition }, valuesOf),
      delete: async (table, id) => (await this.recordsOf(table)).delete({ id }),
    });
  }

  /** Runs `work` in the present transaction, or in a new one. After a conflict, a new one runs `work` again. */
  async transaction<T>(work: (inside: Rows) => Promise<T>): Promise<T> {
    if (this.tx !== undefined) return work(this);
    const { database, tables } = this;
    // A collection that is declared after the start of a transaction would make it run again.
    await Promise.all([...tables.values()].map((table) => database.open(table)));
    const synod = await database.connection;
    return synod.transaction(async (tx) => {
      const inside = new Rows(database, tables, tx);
      // Better Auth and its plugins also write to their secondary storage here, and the application cannot change their code.
      const result = await tx.outside(() => work(inside));
      // A hook may have caught the error.
      if (inside.failure !== undefined) throw inside.failure.error;
      return result;
    });
  }

  async insert(table: Table, row: AnyRecord): Promise<AnyRecord> {
    const references = await this.references.unkept(table.references);
    if (references.length === 0) return (await this.recordsOf(table)).insert(row);
    return this.transaction(async (inside) => {
      await inside.references.checkParents(references, row);
      return (await inside.recordsOf(table)).insert(row);
    });
  }

  async find(table: Table, condition: Condition, { limit, offset = 0, sort, select }: Slice): Promise<AnyRecord[]> {
    const query = (await this.recordsOf(table)).find(condition, { ...SCAN, sort, ...(select && { select }) });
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
  async update(
    table: Table,
    { condition, id }: Selection,
    valuesOf: (row: AnyRecord) => AnyRecord,
    limit = Infinity,
  ): Promise<Changed> {
    if (this.tx === undefined && id !== undefined && !(await this.references.concernUpdatesOf(table)))
      return this.updateAlone(table, { condition, id }, valuesOf);
    const change: Change = (inside, rows) => inside.rewrite(table, rows, valuesOf);
    return this.change({ table, condition, change, batchRows: BATCH_ROWS }, id, limit);
  }

  /** Deletes up to `limit` matching rows, each in one transaction with the rows that refer to it. */
  delete(table: Table, { condition, id }: Selection, limit = Infinity): Promise<Changed> {
    const batchRows = table.referrers.length > 0 ? 1 : BATCH_ROWS;
    return this.change(
      {
        table,
        condition,
        change: (inside, rows) => inside.whole(() => inside.references.remove(table, rows)),
        batchRows,
      },
      id,
      limit,
    );
  }

  /** Updates one row without a transaction, so that concurrent updates of a busy row share their requests. */
  private async updateAlone(
    table: Table,
    { condition, id }: Selection,
    valuesOf: (row: AnyRecord) => AnyRecord,
  ): Promise<Changed> {
    const collection = await this.database.open(table);
    try {
      return {
        count: 1,
        first: await collection.update({ id }, (row) => ({ ...row, ...valuesOf(row) }), { if: condition }),
      };
    } catch (error) {
      const reason = error instanceof SynodError ? error.details.reason : undefined;
      if (reason === 'record-not-found' || reason === 'condition-failed') return { count: 0, first: undefined };
      throw error;
    }
  }

  /** Changes rows that match. Outside a transaction it lists their ids first, and a transaction tests each row again. */
  private async change(task: Task, id: Selection['id'], limit: number): Promise<Changed> {
    const { table, condition, change, batchRows } = task;
    if (this.tx === undefined) {
      const collection = await this.database.open(table);
      return this.inBatches(
        task,
        id === undefined ? idsOf(collection, condition, Math.min(limit, batchRows)) : [[id]],
        limit,
      );
    }
    const matches = id === undefined ? this.find(table, condition, { limit }) : this.among(table, [id], condition);
    const rows = await change(this, await matches);
    return { count: rows.length, first: rows[0] };
  }

  private async inBatches(
    { table, condition, change }: Task,
    batches: Iterable<unknown[]> | AsyncIterable<unknown[]>,
    limit: number,
  ): Promise<Changed> {
    let [count, first]: [number, AnyRecord | undefined] = [0, undefined];
    try {
      for await (const ids of batches) {
        const rows = await this.transaction(async (inside) =>
          change(inside, await inside.among(table, ids, condition)),
        );
        [count, first] = [count + rows.length, first ?? rows[0]];
        if (count >= limit) break;
      }
    } catch (error) {
      throw count === 0 ? error : afterEffect(error, `${count} rows were changed before`);
    }
    return { count, first };
  }

  /** Returns the rows that have one of the ids, and match. */
  private async among(table: Table, ids: readonly unknown[], condition: Condition): Promise<AnyRecord[]> {
    if (ids.length === 0) return [];
    return (await this.recordsOf(table)).find(narrowed(ids, condition), { ...SCAN, index: 'key' }).toArray();
  }

  /** Runs a change of several writes. If it fails, so does the transaction. */
  private async whole<T>(change: () => Promise<T>): Promise<T> {
    try {
      return await change();
    } catch (error) {
      this.failure ??= { error };
      throw error;
    }
  }

  private async rewrite(
    table: Table,
    rows: readonly AnyRecord[],
    valuesOf: (row: AnyRecord) => AnyRecord,
  ): Promise<AnyRecord[]> {
    const records = await this.recordsOf(table);
    const update = async (row: AnyRecord): Promise<AnyRecord> => {
      const values = valuesOf(row);
      await this.references.checkUpdate(table, row, values);
      return records.update({ id: row['id'] }, values);
    };
    const updateAll = (): Promise<AnyRecord[]> => Promise.all(rows.map(update));
    return rows.length > 1 ? this.whole(updateAll) : updateAll();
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

function narrowed(ids: readonly unknown[], condition: Condition): Condition {
  return allOf({ id: oneOf(ids as Sortable[]) }, condition) as Condition;
}

/** Returns the error for a call that has had a part of its effect. The other kinds promise that it had none. */
function afterEffect(error: unknown, effect: string): unknown {
  return error instanceof SynodError
    ? new SynodError('outcome-unknown', `${error.message}; ${effect}`, { cause: error })
    : error;
}
