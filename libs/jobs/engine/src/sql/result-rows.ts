import { types } from 'node:util';
import type { KeyPart } from '../api/pipeline';
import { badInput } from '../attempt/failure';
import type { Database } from './database';
import type { Prepared } from './duckdb';
import { refuseLostBigints } from './lost-bigints';
import { rowReader } from './result-values';
import type { Shape } from './tables/shape';

export type Values = Readonly<Record<string, KeyPart>>;

/**
 * Runs a query, and yields its rows in order, up to 2,048 at a time.
 * @param kept shapes of the tables whose bigints must stay bigints
 * @throws {AttemptError} if the query fails, which may be after its first rows
 */
export async function* resultRows(
  database: Database,
  query: string,
  values: Values,
  kept: readonly Shape[],
): AsyncGenerator<object[]> {
  const { library } = database;
  const result = await withPrepared(database, query, values, (prepared) => prepared.stream());
  const rowsOf = rowReader(library, result);
  refuseLostBigints(library, result, kept);
  for (let chunk; (chunk = await database.wait(result.fetchChunk()))?.rowCount;) yield rowsOf(chunk);
  // A stream that fails ends like one that is complete. Only the result's type tells them apart, and the bindings hide the message.
  if (result.returnType !== library.ResultReturnType.INVALID) return;
  // This runs the query again, and keeps no rows.
  await withPrepared(database, `EXPLAIN ANALYZE\n${query}`, values, (prepared) => prepared.run());
  throw badInput('the query failed after its first rows, but not when it ran again to get the message');
}

async function withPrepared<T>(
  database: Database,
  sql: string,
  values: Values,
  start: (prepared: Prepared) => Promise<T>,
): Promise<T> {
  const prepared = await database.wait(database.connection.prepare(sql));
  try {
    for (let at = 1; at <= prepared.parameterCount; at++) {
      const name = prepared.parameterName(at);
      if (!Object.hasOwn(values, name)) throw badInput(`the query has the parameter $${name}, but no value for it`);
      if (!bind(prepared, at, values[name]))
        throw badInput(`$${name} must be text, a number, a bigint of 128 bits, a boolean, a valid Date, bytes or null`);
    }
    return await database.wait(start(prepared));
  } finally {
    prepared.destroySync();
  }
}

/** Binds a value with the type that it would have as a literal. Returns false if it has none. */
function bind(prepared: Prepared, at: number, value: unknown): boolean {
  const integer = typeof value === 'bigint' || Number.isSafeInteger(value) ? BigInt(value as number) : undefined;
  const fits = (bits: number): boolean => integer !== undefined && BigInt.asIntN(bits, integer) === integer;
  if (value === null) prepared.bindNull(at);
  else if (fits(32)) prepared.bindInteger(at, Number(integer));
  else if (fits(64)) prepared.bindBigInt(at, integer!);
  else if (fits(128)) prepared.bindHugeInt(at, integer!);
  else if (typeof value === 'number') prepared.bindDouble(at, value);
  else if (typeof value === 'boolean') prepared.bindBoolean(at, value);
  else if (typeof value === 'string' && !/\p{Surrogate}/u.test(value)) prepared.bindVarchar(at, value);
  else if (types.isUint8Array(value)) prepared.bindBlob(at, value);
  else if (types.isDate(value) && !Number.isNaN(value.getTime()))
    prepared.bindTimestamp(at, { micros: BigInt(value.getTime()) * 1_000n });
  else return false;
  return true;
}
