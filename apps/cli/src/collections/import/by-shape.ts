// Reads the values of a file by the shape of their collection. A value that has no reading stays as it is, and the shape then refuses it.
import { type Fields, type ShapeNode } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { isJson } from './json-fields';
import { fieldError, type FieldType, type Literal } from './literal';
import { readScalar, type ScalarRules, shown } from './scalars';

const NUMERIC = ['number', 'bigint'] as const;
const SCALARS = [...NUMERIC, 'boolean', 'date', 'bytes'] as const;

/** Returns the type that a shape gives a value of JSON or Parquet; undefined if the value keeps its own. */
export function typeOfValue(
  literal: Literal,
  field: string,
  node: ShapeNode,
  rules: ScalarRules,
): FieldType | undefined {
  if (literal.type === 'string')
    return node.allowsText(literal.text) ? undefined : typeOfText(literal.text, field, node, rules);
  const numeric = NUMERIC.filter((type) => node.types?.has(type));
  return numeric.length === 1 && ['integer', ...NUMERIC].includes(literal.type) ? numeric[0] : undefined;
}

/**
 * Returns the type that a shape gives a text, such as a cell of CSV; undefined if it stays a text.
 * @throws {SynodError} `invalid-argument` if the text can be read as several of the allowed types
 */
export function typeOfText(text: string, field: string, node: ShapeNode, rules: ScalarRules): FieldType | undefined {
  const { types } = node;
  if (types === undefined) return undefined;
  const others: Exclude<FieldType, 'string'>[] = SCALARS.filter((type) => types.has(type));
  if (types.has('object') || types.has('array')) others.push('json');
  if (others.length === 0) return undefined;
  // The only type gets any text, so that the error says what is wrong with it.
  if (others.length === 1 && !types.has('string')) return others[0];
  const readings: FieldType[] = others.filter((type) => text.trim() !== '' && canRead(text, type, rules));
  if (node.allowsText(text)) readings.push('string');
  if (readings.length <= 1) return readings[0];
  const advice = `choose one, as in --types ${field}:${readings[0]}`;
  throw fieldError(field, `is ${shown(text)}, which the shape allows as ${readings.join(' and as ')}; ${advice}`);
}

/** A text counts also if its reading needs a flag, as a time without a zone does. */
function canRead(text: string, type: Exclude<FieldType, 'string'>, { decimal }: ScalarRules): boolean {
  if (type === 'json') return /^\s*[[{]/.test(text) && isJson(text);
  try {
    readScalar(text, type, '', { utc: true, allowRounding: true, decimal: decimal === ',' ? ',' : '.' });
    return true;
  } catch (error) {
    if (error instanceof SynodError) return false;
    throw error;
  }
}

/**
 * Moves the cells of columns such as `address.city` into the objects that a shape declares. An object whose cells are all empty is missing,
 * if the shape allows that.
 */
export function nested(row: Fields, node: ShapeNode, prefix = ''): Fields {
  const fields = new Map<string, unknown>();
  const groups = new Map<string, [string, unknown][]>();
  for (const [column, cell] of Object.entries(row)) {
    const name = column.slice(0, Math.max(0, column.indexOf('.')));
    if (name === '' || node.declares(column) || !node.declares(name) || !node.field(name).types?.has('object'))
      fields.set(column, cell);
    else groups.getOrInsert(name, []).push([column.slice(name.length + 1), cell]);
  }
  for (const [name, cells] of groups) {
    const [inner, path] = [node.field(name), prefix + name];
    if (fields.has(name)) throw fieldError(path, 'has a column of its own, and also columns for its fields');
    const isEmpty = cells.every(([, cell]) => (cell ?? '') === '');
    if (isEmpty && inner.types?.has('null')) fields.set(name, null);
    else if (!isEmpty || node.requires(name)) fields.set(name, nested(Object.fromEntries(cells), inner, `${path}.`));
  }
  return groups.size === 0 ? row : Object.fromEntries(fields);
}
