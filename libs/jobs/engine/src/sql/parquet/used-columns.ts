// The columns that a query may read. The answer may name too many, but never too few.
import { folded } from '../sql-text';
import type { Statement } from '../statement';

/** Parts of a node of DuckDB's syntax tree by which a query reaches columns. */
interface Reach {
  readonly class?: string;
  readonly type?: unknown;
  readonly ref_type?: string;
  readonly alias?: string;
  readonly table_name?: string;
  readonly column_name_alias?: readonly string[];
  readonly column_names?: readonly string[];
  readonly using_columns?: readonly string[];
  /** Names before a function, as in `city.upper()`. */
  readonly qualified_name?: { readonly path?: readonly string[] };
}

/** Returns a test for the name of a column in any table. */
export function usedColumns(statement: Statement): (name: string) => boolean {
  const nodes: readonly Reach[] = statement.nodes;
  const paths = nodes.map(pathOf);
  const tables = nodes.filter(({ type }) => type === 'BASE_TABLE');
  const labels = new Set(tables.flatMap(({ table_name = '', alias }) => [table_name, alias || table_name].map(folded)));
  // The name of a table stands for its whole row.
  if (nodes.some(usesUnnamedColumns) || paths.some((path) => labels.has(path.at(-1)!))) return () => true;
  const names = new Set([...paths.flat(), ...nodes.flatMap(({ using_columns = [] }) => using_columns.map(folded))]);
  return (name) => names.has(folded(name));
}

function pathOf({ class: kind, column_names: names = [], qualified_name: qualified }: Reach): string[] {
  return (kind === 'FUNCTION' || kind === 'WINDOW' ? (qualified?.path?.slice(0, -1) ?? []) : names).map(folded);
}

function usesUnnamedColumns({ class: kind, type, ref_type: join, column_name_alias: renamed = [] }: Reach): boolean {
  if (kind === 'STAR' || kind === 'POSITIONAL_REFERENCE' || join === 'NATURAL') return true;
  return type === 'PIVOT' || type === 'SHOW_REF' || (renamed.length > 0 && type !== 'TABLE_FUNCTION');
}
