// Converts the cells of an input to the types that `read` names. A cell that its type cannot hold exactly is a bad record.
import type { InputColumnType } from '../../api/pipeline';
import type { ColumnType } from '../../cells/column-types';
import { converterOf } from '../../cells/converter';
import { rowMaker } from '../../input/table';
import { shown } from '../../values/shown';

type Convert = (cell: unknown) => unknown;
type Types = Readonly<Record<string, InputColumnType>>;

/** Advice for a text such as `1,50` or `n/a`. */
const OWN_CONVERSION = "; to convert such text yourself, declare 'string', and use map";

/** Returns a function that makes a row with exactly the given columns from a parsed record. */
export function typedRows(columns: Types): (record: unknown) => object {
  const entries = Object.entries(columns);
  const converters = entries.flatMap(([name, type]) => [converterOf(baseOf(type)).convert, fallbackOf(name, type)]);
  const cell = (name: string): string => {
    const text = JSON.stringify(name);
    return name in {} ? `Object.hasOwn(values, ${text}) ? values[${text}] : undefined` : `values[${text}]`;
  };
  // Each column has its own calls in the code, so that V8 can inline its conversion.
  const make = rowMaker<object, Convert[]>(
    entries.map(([name], at) => [name, `at[${2 * at}](${cell(name)}) ?? at[${2 * at + 1}](${cell(name)})`]),
  );
  return (record) => {
    if (typeof record === 'object' && record !== null) return make(record, converters);
    throw new TypeError(`the input has columns, so each record must be an object, not ${shown(record)}`);
  };
}

/** Returns the type of a column's values that are not null. */
export function baseOf(type: InputColumnType): ColumnType {
  return type.replace(/\?$/, '') as ColumnType;
}

/** Returns the function for a cell that a column's type has not taken. It returns null for an allowed empty cell, or else throws. */
function fallbackOf(name: string, type: InputColumnType): Convert {
  const { expected } = converterOf(baseOf(type));
  return (cell) => {
    if (cell !== undefined && cell !== null && (typeof cell !== 'string' || cell.trim() !== ''))
      throw new TypeError(
        `the column ${shown(name)} needs ${expected}, not ${shown(cell)}${typeof cell === 'string' ? OWN_CONVERSION : ''}`,
      );
    if (type.endsWith('?')) return null;
    throw new TypeError(`the column ${shown(name)} has no value; if that is right, give it the type '${type}?'`);
  };
}
