import { folded, identifier, literal } from '../sql-text';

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
}

export interface View {
  readonly select: string;
  readonly columns: readonly string[];
  /** Error message for each column that the query cannot use. */
  readonly problems: ReadonlyMap<string, string>;
}

/** Type of a column without values. It fits wherever a value is expected. */
export const NULL_TYPE = '"NULL"';
/** Patterns for types that DuckDB widens to one another without a loss. A decimal keeps its scale. */
const FAMILIES: readonly (readonly [RegExp, string])[] = [
  [/^U?(TINYINT|SMALLINT|INTEGER|BIGINT)$|^HUGEINT$/, 'integer'],
  [/^(FLOAT|DOUBLE)$/, 'float'],
  [/^TIMESTAMP(_S|_MS|TZ| WITH TIME ZONE)?$/, 'timestamp'],
  [/^DECIMAL\(\d+,/, 'decimal'],
];

/** Unites the branches of a table. A column whose values have no common type fails only the queries that use it. */
export function viewOf(table: string, branches: readonly Branch[]): View {
  const parts = new Map<string, (Column & Pick<Branch, 'origin'>)[]>();
  for (const { columns, origin } of branches) {
    for (const column of columns) {
      const key = folded(column.name);
      if (!parts.has(key)) parts.set(key, []);
      parts.get(key)!.push({ ...column, origin });
    }
  }
  const problems = new Map<string, string>();
  const names = Array.from(parts.values(), (same) => {
    const { name } = same[0]!;
    const problem = problemOf(same);
    if (problem !== undefined)
      problems.set(name, `in the table ${table}, ${problem}; convert the column before the query, or leave it out`);
    return name;
  });
  const selects = branches.map(({ from, columns }) => {
    const values = new Map(columns.flatMap((it) => ('value' in it ? [[it.name, it.value] as const] : [])));
    const list = names.map((name) => {
      const problem = problems.get(name);
      // Without the cast, DuckDB would replace each function of this column with NULL.
      const value = problem === undefined ? (values.get(name) ?? 'NULL') : `error(${literal(problem)})::VARCHAR`;
      return `${value} AS ${identifier(name)}`;
    });
    // A view needs a column.
    return `SELECT ${list.join(', ') || 'NULL AS value'} FROM ${from}`;
  });
  return { select: selects.join(' UNION ALL '), columns: names, problems };
}

function problemOf(parts: readonly (Column & Pick<Branch, 'origin'>)[]): string | undefined {
  let first: { readonly type: string; readonly origin: string } | undefined;
  for (const part of parts) {
    if ('problem' in part) return part.problem;
    if (part.name !== parts[0]!.name) return `${parts[0]!.name} is also spelled ${part.name}`;
    if (part.type === NULL_TYPE) continue;
    first ??= part;
    if (familyOf(part.type) !== familyOf(first.type))
      return `${part.name} is ${first.type} in ${first.origin}, but ${part.type} in ${part.origin}`;
  }
  return undefined;
}

function familyOf(type: string): string {
  return FAMILIES.reduce((text, [pattern, family]) => text.replace(pattern, family), type);
}
