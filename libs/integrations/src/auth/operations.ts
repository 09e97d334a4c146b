import { type AnyRecord, sortableId, SynodError } from 'synod';
import { invalid } from '../arguments';
import { type Clause, conditionOf, selectionOf } from './conditions';
import type { Changed, Rows } from './rows';
import { columnOf, type Table, type Tables } from './tables';

/** Rows that a call concerns. `model` is the stored name of their table. */
interface Target {
  readonly model: string;
  readonly where?: readonly Clause[] | undefined;
}

interface Search extends Target {
  readonly limit: number;
  readonly offset?: number | undefined;
  readonly sortBy?: { readonly field: string; readonly direction: 'asc' | 'desc' } | undefined;
  readonly select?: readonly string[] | undefined;
}

/** Calls that Better Auth's factory needs of a database. The factory converts the fields, and joins models with further calls. */
export interface Operations {
  create(call: { readonly model: string; readonly data: AnyRecord }): Promise<AnyRecord>;
  findOne(call: Target): Promise<AnyRecord | null>;
  findMany(call: Search): Promise<AnyRecord[]>;
  count(call: Target): Promise<number>;
  update(call: Target & { readonly update: AnyRecord }): Promise<AnyRecord | null>;
  updateMany(call: Target & { readonly update: AnyRecord }): Promise<number>;
  incrementOne(
    call: Target & { readonly increment: Readonly<Record<string, number>>; readonly set?: AnyRecord | undefined },
  ): Promise<AnyRecord | null>;
  delete(call: Target): Promise<void>;
  deleteMany(call: Target): Promise<number>;
  consumeOne(call: Target): Promise<AnyRecord | null>;
}

/** @param hasSerialIds whether a row without an id gets a number, and not a UUID */
export function operationsOf(tables: Tables, rows: Rows, hasSerialIds: boolean): Operations {
  const tableOf = (model: string): Table => {
    const table = tables.get(model);
    if (table === undefined) throw invalid(`the schema has no model ${JSON.stringify(model)}`);
    return table;
  };
  const update = (
    { model, where }: Target,
    valuesOf: (row: AnyRecord) => AnyRecord,
    limit?: number,
  ): Promise<Changed> => rows.update(tableOf(model), selectionOf(tableOf(model), where), valuesOf, limit);
  const remove = ({ model, where }: Target, limit?: number): Promise<Changed> =>
    rows.delete(tableOf(model), selectionOf(tableOf(model), where), limit);
  const firstOf = ({ model }: Target, { first }: Changed): AnyRecord | null =>
    first ? withNulls(tableOf(model), first) : null;

  const findMany = async ({ model, where, limit, offset = 0, sortBy, select }: Search): Promise<AnyRecord[]> => {
    const table = tableOf(model);
    for (const [name, count] of Object.entries({ limit, offset }))
      if (!(Number.isInteger(count) || count === Infinity) || count < 0)
        throw invalid(`${name} is ${count}: pass a count of rows`);
    const columns = select?.length ? select.map((field) => columnOf(table, field)) : undefined;
    const sort = sortBy && { [columnOf(table, sortBy.field)]: sortBy.direction };
    const found = await rows.find(table, conditionOf(table, where), { limit, offset, sort, select: columns });
    return found.map((row) => withNulls(table, row, columns));
  };

  return {
    async create({ model, data }) {
      const table = tableOf(model);
      const id = data['id'] ?? (hasSerialIds ? await rows.database.nextSerial(table) : sortableId());
      return withNulls(table, await rows.insert(table, { ...data, id }));
    },
    findOne: async ({ model, where }) => (await findMany({ model, where, limit: 1 }))[0] ?? null,
    findMany,
    count: async ({ model, where }) => rows.count(tableOf(model), conditionOf(tableOf(model), where)),
    // Better Auth updates and deletes a verification by its identifier, which several rows may have. So these two change all matches.
    update: async (call) => firstOf(call, await update(call, () => call.update)),
    async delete(call) {
      if (call.where?.length) await remove(call);
    },
    updateMany: async (call) => (await update(call, () => call.update)).count,
    deleteMany: async (call) => (await remove(call)).count,
    incrementOne: async (call) =>
      firstOf(call, await update(call, (row) => ({ ...sumsOf(row, call.increment), ...call.set }), 1)),
    consumeOne: async (call) => firstOf(call, await remove(call, 1)),
  };
}

/** Returns operations whose calls of one model throw what `convert` makes of their errors. A mistake of the caller stays as it is. */
export function withErrors(
  operations: Operations,
  model: string | undefined,
  convert: (error: unknown) => Error,
): Operations {
  const calls = Object.entries(operations) as [string, (call: Target) => Promise<unknown>][];
  const converted = calls.map(([name, run]) => [
    name,
    (call: Target) =>
      run(call).catch((error: unknown) => {
        throw call.model === model && !isMistake(error) ? convert(error) : error;
      }),
  ]);
  return Object.fromEntries(converted) as Operations;
}

function isMistake(error: unknown): boolean {
  if (!(error instanceof SynodError)) return false;
  const { kind, details } = error;
  const breaksReference = details.reason === 'parent-missing' || details.reason === 'record-referenced';
  return breaksReference || kind === 'invalid-argument' || kind === 'already-exists';
}

/** Fills in the columns that a record lacks, as a table of SQL does. */
function withNulls(table: Table, row: AnyRecord, columns: Iterable<string> = table.columns.values()): AnyRecord {
  return Object.fromEntries([...columns].map((column) => [column, row[column] ?? null]));
}

function sumsOf(row: AnyRecord, amounts: Readonly<Record<string, number>>): AnyRecord {
  const sums: AnyRecord = {};
  for (const [column, amount] of Object.entries(amounts)) {
    const before = row[column] ?? 0;
    if (typeof amount !== 'number') throw invalid(`the amount for ${column} is no number`);
    if (typeof before !== 'number') throw new SynodError('failed-precondition', `the field ${column} is no number`);
    sums[column] = before + amount;
  }
  return sums;
}
