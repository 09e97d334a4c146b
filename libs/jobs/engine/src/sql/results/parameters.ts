import { types } from 'node:util';
import type { KeyPart } from '../../api/pipeline';
import { badInput } from '../../attempt/failure';
import { Decimal, isDecimal } from '../../values/decimal';
import { daysOf, nanosOf, type Time, timeKindOf } from '../../values/times';
import type { Database } from '../database';
import type { DuckDb, Prepared } from '../duckdb';
import { SQL_DIGITS_MAX } from '../types/sql-type';

export type Values = Readonly<Record<string, KeyPart>>;

/** Most digits after the point with which a number is a decimal. A longer one is the result of a computation, and stays a double. */
const LITERAL_SCALE_MAX = 9;
const BINDABLE =
  'text, a number, a bigint of 128 bits, a Decimal of 38 digits, a boolean, a valid Date, a day or time of Temporal, bytes or null';

/** Prepares a statement with its parameters, and starts it. */
export async function withPrepared<T>(
  database: Database,
  sql: string,
  values: Values,
  start: (prepared: Prepared) => Promise<T>,
): Promise<T> {
  const prepared = await database.wait(database.connection.prepare(sql));
  try {
    bindAll(database.library, prepared, values);
    return await database.wait(start(prepared));
  } finally {
    prepared.destroySync();
  }
}

/** @throws {AttemptError} if a parameter has no value, or one that SQL cannot hold */
function bindAll(library: DuckDb, prepared: Prepared, values: Values): void {
  for (let at = 1; at <= prepared.parameterCount; at++) {
    const name = prepared.parameterName(at);
    if (!Object.hasOwn(values, name)) throw badInput(`the query has the parameter $${name}, but no value for it`);
    const value: unknown = values[name];
    if (timeKindOf(value) === undefined) bindOther(prepared, at, asLiteral(value));
    else bindTime(library, prepared, at, value as Time);
  }
}

/** Returns a rate such as 0.19 as the decimal that it is in a query's text. As a double, it would make a product of money inexact. */
function asLiteral(value: unknown): unknown {
  if (!Number.isFinite(value) || Number.isInteger(value)) return value;
  const decimal = Decimal.from(value as number);
  return decimal.scale <= LITERAL_SCALE_MAX ? decimal : value;
}

/** Binds a value with the type that it would have as a literal. */
function bindOther(prepared: Prepared, at: number, value: unknown): void {
  const integer = typeof value === 'bigint' || Number.isSafeInteger(value) ? BigInt(value as number) : undefined;
  const fits = (bits: number): boolean => integer !== undefined && BigInt.asIntN(bits, integer) === integer;
  if (value === null) prepared.bindNull(at);
  else if (fits(32)) prepared.bindInteger(at, Number(integer));
  else if (fits(64)) prepared.bindBigInt(at, integer!);
  else if (fits(128)) prepared.bindHugeInt(at, integer!);
  else if (typeof value === 'number') prepared.bindDouble(at, value);
  else if (typeof value === 'boolean') prepared.bindBoolean(at, value);
  else if (typeof value === 'string' && value.isWellFormed()) prepared.bindVarchar(at, value);
  else if (types.isUint8Array(value)) prepared.bindBlob(at, value);
  else if (isDecimal(value) && widthOf(value) <= SQL_DIGITS_MAX)
    prepared.bindDecimal(at, { value: BigInt(value.units), width: widthOf(value), scale: value.scale });
  else throw badInput(`$${prepared.parameterName(at)} must be ${BINDABLE}`);
}

function widthOf(value: Decimal): number {
  return Math.max(String(value.abs().units).length, value.scale);
}

/** Binds a time in microseconds, unless it has finer digits. */
function bindTime(library: DuckDb, prepared: Prepared, at: number, time: Time): void {
  const kind = timeKindOf(time);
  const nanos = nanosOf(time);
  const micros = nanos / 1_000n;
  if (kind === 'day') prepared.bindDate(at, { days: daysOf(time as Temporal.PlainDate) });
  else if (nanos % 1_000n === 0n) {
    if (kind === 'instant') prepared.bindValue(at, library.timestampTZValue(micros));
    else if (kind === 'local time') prepared.bindTimestamp(at, { micros });
    else prepared.bindTime(at, { micros });
  } else if (BigInt.asIntN(64, nanos) !== nanos)
    throw badInput(
      `$${prepared.parameterName(at)} has nanoseconds, which SQL holds only from 1678 to 2261; round it to microseconds`,
    );
  else if (kind === 'instant') prepared.bindValue(at, library.timestampTZNanosValue(nanos));
  else if (kind === 'local time') prepared.bindValue(at, library.timestampNanosValue(nanos));
  else prepared.bindValue(at, library.timeNSValue(nanos), library.TIME_NS);
}
