import { folded, identifier, literal } from '../sql-text';
import { converted } from '../types/conversion';
import { NULL_TYPE, parseType, type SqlType, typeText } from '../types/sql-type';
import { unitedType } from '../types/united-type';

/** Column of a branch: an expression with its type, or the reason why it has no type. */
export type Column = { readonly name: string } & (
  { readonly value: string; readonly type: string } | { readonly problem: string }
);

/** Some rows of a table that have the same columns: the rows that map tasks have sent, or Parquet files with one schema. */
export interface Branch {
  /** Source of the rows, as it stands after FROM. */
  readonly from: string;
  /** Name of the source in error messages. */
  readonly origin: string;
  readonly columns: readonly Column[];
  /** Whether the branch has no rows. Its columns then count only if no other branch has rows. */
  readonly isEmpty?: boolean;
}

export interface View {
  readonly select: string;
  readonly columns: readonly string[];
  /** Error message for each column that the query cannot use. */
  readonly problems: ReadonlyMap<string, string>;
}

/** Column of a view, with its part in each branch that has it. */
interface UnitedColumn {
  readonly name: string;
  readonly parts: Map<Branch, Column>;
}

type Outcome = { readonly type: SqlType } | { readonly problem: string };

const CONVERT = 'convert the column before the query, or leave it out';

/**
 * Unites the branches of a table. A column that a branch lacks, or whose values have no common type, fails only the queries that use it.
 * @param optionalColumns columns that are null in a branch that lacks them
 */
export function viewOf(table: string, all: readonly Branch[], optionalColumns: readonly string[] = []): View {
  const branches = all.every(({ isEmpty }) => isEmpty) ? all : all.filter(({ isEmpty }) => !isEmpty);
  const problems = new Map<string, string>();
  const united = unitedColumns(branches);
  const columns = united.map((column) => {
    const { name, parts } = column;
    const outcome = outcomeOf(column, optionalColumns.includes(name) ? [] : branches);
    if ('type' in outcome) return (branch: Branch) => `${valueIn(branch, parts, outcome.type)} AS ${identifier(name)}`;
    const problem = `in the table ${table}, ${outcome.problem}`;
    problems.set(name, problem);
    // Without the cast, DuckDB would replace each function of this column with NULL.
    return () => `error(${literal(problem)})::VARCHAR AS ${identifier(name)}`;
  });
  // A view needs a column.
  const selects = branches.map(
    (branch) => `SELECT ${columns.map((column) => column(branch)).join(', ') || 'NULL AS value'} FROM ${branch.from}`,
  );
  return { select: selects.join(' UNION ALL '), columns: united.map(({ name }) => name), problems };
}

function unitedColumns(branches: readonly Branch[]): UnitedColumn[] {
  const united = new Map<string, UnitedColumn>();
  for (const branch of branches) {
    for (const column of branch.columns) {
      const { name, parts } = united.getOrInsertComputed(folded(column.name), () => ({
        name: column.name,
        parts: new Map(),
      }));
      const problem = `${name} is also spelled ${column.name}`;
      parts.set(branch, column.name === name ? column : { name, problem });
    }
  }
  return [...united.values()];
}

/** @param needed branches that must have the column */
function outcomeOf({ name, parts }: UnitedColumn, needed: readonly Branch[]): Outcome {
  let type: SqlType = NULL_TYPE;
  const earlier: { readonly type: SqlType; readonly origin: string }[] = [];
  for (const [{ origin }, part] of parts) {
    if ('problem' in part) return { problem: `${part.problem}; ${CONVERT}` };
    const own = parseType(part.type);
    const united = unitedType(type, own);
    if (united === undefined) {
      const other = earlier.find((it) => unitedType(it.type, own) === undefined) ?? { type, origin: 'other files' };
      const types = `${typeText(other.type)} in ${other.origin}, but ${typeText(own)} in ${origin}`;
      return { problem: `${name} is ${types}; ${CONVERT}` };
    }
    type = united;
    earlier.push({ type: own, origin });
  }
  const lacking = needed.find((branch) => !parts.has(branch));
  if (lacking === undefined) return { type };
  return { problem: `${name} is missing in ${lacking.origin}; to read it as null there, name it in optionalColumns` };
}

function valueIn(branch: Branch, parts: UnitedColumn['parts'], type: SqlType): string {
  const part = parts.get(branch);
  if (part === undefined || 'problem' in part) return `NULL::${typeText(type)}`;
  return converted(part.value, parseType(part.type), type, `${part.name} of ${branch.origin}`);
}
