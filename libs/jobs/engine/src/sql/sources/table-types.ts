// Decides the type of each column of a table. The first of these that is known wins:
//   1. the type that the pipeline declares
//   2. the schema of the source: a Parquet file, the manifest of an output, or an earlier query
//   3. all cells of CSV and of the names of folders, also those of the rows that a filter has dropped
//   4. the values that have arrived
import type { InputColumnType } from '../../api/pipeline';
import type { StepId } from '../../settings/stages';
import { AS_TEXT, declaredType, OF_CELLS, type Spelling, typeOf, type Typing } from '../tables/column-types';
import { KIND, NUMBERS, TIMES } from '../tables/kinds';
import { Shape } from '../tables/shape';
import { NULL_TYPE, parseType, type SqlType, typeText } from '../types/sql-type';
import { unitedType } from '../types/united-type';
import type { Source, Sources } from './source-notes';

export type DeclaredTypes = Readonly<Record<string, InputColumnType>>;

/** Step from which some rows of a table come. The steps after it have only dropped rows, or converted declared columns. */
export interface Origin {
  readonly step: StepId;
  readonly declared: DeclaredTypes;
  /** True if the rows have no columns but the declared ones. */
  readonly isFullyDeclared?: boolean;
  /** Columns that `read` names without types. */
  readonly named?: readonly string[];
  /** Columns that a file may lack. */
  readonly optional?: readonly string[];
  /** Inputs from which a step such as `map` has made the rows. */
  readonly inputs?: readonly Origin[];
}

/** Type of a column of rows. */
export type RowColumn = Typing & {
  readonly name: string;
  /** True if the column has cells of CSV that are empty text, and so are null in any type but text. */
  readonly hasEmptyCells: boolean;
};

/** Facts about one column, from all origins. */
class Facts {
  readonly types = new Set<string>();
  readonly cells = new Shape();
  /** True if some of the rows have no known type for the column. */
  isOpen = false;
  /** Kinds that the column's texts may spell: in JSON, and after a step such as `map`. */
  detected = 0;
  doubted = 0;
  /** Name of a file that lacks the column, although it is not optional. */
  lackedBy: string | undefined;

  addType(type: string | null | undefined): void {
    if (typeof type === 'string') this.types.add(type);
    else this.isOpen = true;
  }
}

/** Kinds of value that a declared column may have, although its type in SQL cannot hold them. */
const UNFIT: Readonly<Record<string, number>> = {
  VARCHAR: KIND.brokenText,
  BIGINT: KIND.int128 | KIND.hugeInteger,
  TIMESTAMP_NS: KIND.farTime,
  TIMESTAMPTZ_NS: KIND.farTime,
};

/**
 * Returns the columns of a table's rows.
 * @param values shape of the rows that have arrived; undefined if there are none
 */
export function rowColumns(origins: readonly Origin[], sources: Sources, values: Shape | undefined): RowColumn[] {
  const shape = values ?? new Shape();
  if (values === undefined) for (const { step } of origins) shape.merge(sources.of(step).firstRows.pack());
  const names = new Set([
    ...origins.flatMap((origin) => namesOf(origin, sources.of(origin.step))),
    ...shape.fields.keys(),
    ...origins.flatMap(({ declared, named = [] }) => [...named, ...Object.keys(declared)]),
  ]);
  return Array.from(names, (name) => {
    const facts = new Facts();
    for (const origin of origins) addFacts(facts, name, origin, sources);
    const hasEmptyCells = (facts.cells.spelled & KIND.empty) !== 0;
    const typing = typingOf(name, facts, shape.fields.get(name) ?? new Shape());
    // Rows that were dropped may mix types. That must not fail a query which gets none of them.
    const isMoot = values === undefined && 'problem' in typing && facts.lackedBy === undefined;
    return { name, hasEmptyCells, ...(isMoot ? { type: NULL_TYPE } : typing) };
  });
}

/** Reports whether the rows of an origin can have no other columns than those that are known without rows. */
export function isDescribed({ isFullyDeclared }: Origin, { schemas, lacksSchema }: Source): boolean {
  return isFullyDeclared === true || (schemas.length > 0 && !lacksSchema);
}

function namesOf({ isFullyDeclared, declared }: Origin, { schemas }: Source): string[] {
  if (isFullyDeclared === true) return Object.keys(declared);
  return schemas.flatMap(([, schema]) => schema.map(([name]) => name));
}

function addFacts(facts: Facts, name: string, origin: Origin, sources: Sources): void {
  const { declared, optional = [], inputs = [] } = origin;
  if (Object.hasOwn(declared, name)) return facts.addType(declaredType(declared[name]!));
  if (origin.isFullyDeclared === true) return;
  const source = sources.of(origin.step);
  const { schemas, cells, hasJson } = source;
  const entries = schemas.map(([, schema]) => schema.find(([own]) => own === name));
  for (const entry of entries) if (entry !== undefined) facts.addType(entry[1]);
  if (entries.some(Boolean) && !optional.includes(name))
    facts.lackedBy ??= schemas.find(([file], at) => file !== '' && entries[at] === undefined)?.[0];
  if (cells.fields.has(name)) facts.cells.merge(cells.fields.get(name)!.pack());
  if (!isDescribed(origin, source)) facts.isOpen = true;
  // JSON has numbers, but only text for times.
  if (hasJson) facts.detected |= TIMES;
  if (source.mayBeCopiedCell(name)) facts.doubted |= NUMBERS;
  facts.doubted |= doubtsAbout(name, inputs, sources);
}

/** Returns the kinds that a column may spell only because a function has passed on the text of a file. */
export function doubtsAbout(name: string, inputs: readonly Origin[], sources: Sources): number {
  let doubted = 0;
  let isText = false;
  for (const { step, declared } of inputs) {
    const source = sources.of(step);
    const { schemas, cells, hasJson } = source;
    const untyped = [...cells.fields.keys()].filter((own) => !Object.hasOwn(declared, own));
    if (untyped.includes(name)) return NUMBERS | TIMES;
    doubted |= untyped.length > 0 || source.mayBeCopiedCell(name) ? NUMBERS | TIMES : hasJson ? TIMES : 0;
    const isKnown = schemas.some(([, schema]) => schema.some(([own, type]) => own === name && type !== null));
    if (Object.hasOwn(declared, name) || isKnown) isText = true;
  }
  return isText ? 0 : doubted;
}

function typingOf(name: string, facts: Facts, values: Shape): Typing {
  const { types, cells, isOpen, lackedBy } = facts;
  // A spreadsheet exports empty columns without names, in some files more than in others.
  if (lackedBy !== undefined && (types.size > 0 || cells.kinds !== 0))
    return { problem: `${name} is missing in ${lackedBy}; to read it as null there, name it in optionalColumns` };
  const known = united([...types]);
  if (types.size === 1 && !isOpen && (values.kinds & (UNFIT[known!] ?? 0)) === 0) return { type: known! };
  const typing = typeOf(new Shape().merge(values.pack()).merge(cells.pack()), name, spellingOf(facts));
  if ('problem' in typing || known === undefined || (types.size === 1 && !isOpen)) return typing;
  const type = isOpen ? united([known, typing.type]) : known;
  const losesDigits = type?.includes('DOUBLE') === true && hasLargeIntegers(values);
  return type === undefined || losesDigits ? typing : { type };
}

function hasLargeIntegers({ kinds, fields, items }: Shape): boolean {
  const parts = [...fields.values(), ...(items === undefined ? [] : [items])];
  return (kinds & (KIND.int64 | KIND.int128)) !== 0 || parts.some(hasLargeIntegers);
}

function spellingOf({ types, cells, detected, doubted }: Facts): Spelling {
  if (types.has('VARCHAR')) return AS_TEXT;
  return cells.kinds === 0 ? { detected, doubted } : OF_CELLS;
}

/** Returns the type that holds the values of all given types; undefined if there is none. */
function united(types: readonly string[]): string | undefined {
  const [first, ...others] = types.filter((type) => type !== NULL_TYPE);
  if (others.length === 0) return first ?? types[0];
  let type: SqlType | undefined = parseType(first!);
  for (const other of others) type &&= unitedType(type, parseType(other));
  return type && typeText(type);
}
