import { badInput } from '../../attempt/failure';
import type { Database } from '../database';
import type { Shape } from '../tables/shape';
import { refuseLostBigints } from './lost-bigints';
import { type Values, withPrepared } from './parameters';
import { type ResultColumn, resultColumn } from './result-columns';
import { rowReader } from './result-values';

export interface Query {
  readonly text: string;
  readonly values: Values;
  /** Whether the rows of the result become records as they are. */
  readonly writesRecords?: boolean;
  /** Receiver of the result's columns, in the query's order. It is called once before any row, also if there is none. */
  readonly announce?: (columns: readonly ResultColumn[]) => void;
}

/**
 * Runs a query, and yields its rows in order, up to 2,048 at a time.
 * @param tables shapes of the rows of the query's tables
 * @throws {AttemptError} if the query fails, which may be after its first rows
 */
export async function* resultRows(
  database: Database,
  { text, values, writesRecords = false, announce }: Query,
  tables: readonly Shape[],
): AsyncGenerator<object[]> {
  const { library } = database;
  const result = await withPrepared(database, text, values, (prepared) => prepared.stream());
  const rowsOf = rowReader(library, result, writesRecords ? 'records' : 'rows');
  if (writesRecords) refuseLostBigints(library, result, tables);
  announce?.(result.columnNames().map((name, at) => resultColumn(library, name, result.columnType(at))));
  for (let chunk; (chunk = await database.wait(result.fetchChunk()))?.rowCount;) yield rowsOf(chunk);
  // A stream that fails ends like one that is complete. Only the result's type tells them apart, and the bindings hide the message.
  if (result.returnType !== library.ResultReturnType.INVALID) return;
  // This runs the query again, and keeps no rows.
  await withPrepared(database, `EXPLAIN ANALYZE\n${text}`, values, (prepared) => prepared.run());
  throw badInput('the query failed after its first rows, but not when it ran again to get the message');
}
