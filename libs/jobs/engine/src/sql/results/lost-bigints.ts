// SQL has one kind of integer, and a small one comes back as a number. In a collection, 5 and 5n are different values and different keys.
import { badInput } from '../../attempt/failure';
import { type DuckDb, kindOf, type Result, type ValueType } from '../duckdb';
import { folded } from '../sql-text';
import { KIND } from '../tables/kinds';
import type { Shape } from '../tables/shape';

/**
 * Refuses a result in which a column of the same name would turn the bigints of a table into numbers.
 * @param tables shapes of the rows of the query's tables
 * @throws {AttemptError}
 */
export function refuseLostBigints(library: DuckDb, result: Result, tables: readonly Shape[]): void {
  const checkField = (parent: Shape, name: string, type: ValueType, place: string): void => {
    for (const [own, field] of parent.fields) if (folded(own) === folded(name)) check(field, type, place);
  };
  const check = (shape: Shape, type: ValueType, place: string): void => {
    const kind = kindOf(library, type);
    if (kind === 'STRUCT')
      type.entryNames.forEach((name, at) => checkField(shape, name, type.entryTypes[at]!, `${place}.${name}`));
    if (kind === 'LIST' && shape.items !== undefined) check(shape.items, type.valueType, `${place}[]`);
    if ((kind === 'BIGINT' || kind === 'HUGEINT') && shape.kinds & KIND.smallBigint)
      throw badInput(
        `${place} has bigints in a table, and the result would store the small ones as numbers; cast it to BIGNUM for bigints, or to DOUBLE for numbers`,
      );
  };
  for (const [at, name] of result.columnNames().entries())
    for (const table of tables) checkField(table, name, result.columnType(at), name);
}
