// Checks a query with DuckDB's parser, before anything runs.
import { badInput } from '../attempt/failure';
import type { Database } from './database';
import { folded } from './sql-text';

/**
 * Kinds of node that only read, as DuckDB's syntax tree names them. All other kinds are refused, because a release of DuckDB may add one
 * that writes: DuckDB 2 takes COPY inside WITH, and the locked database lets it overwrite an input.
 */
const READING_KINDS: ReadonlySet<unknown> = new Set([
  // Queries.
  ...['SELECT_NODE', 'SET_OPERATION_NODE', 'RECURSIVE_CTE_NODE'],
  // Tables.
  ...['BASE_TABLE', 'SUBQUERY', 'JOIN', 'TABLE_FUNCTION', 'EXPRESSION_LIST', 'EMPTY', 'PIVOT', 'SHOW_REF'],
  // DISTINCT, LIMIT and ORDER BY.
  ...['DISTINCT_MODIFIER', 'LIMIT_MODIFIER', 'ORDER_MODIFIER', 'ORDER_DEFAULT', 'ASCENDING', 'DESCENDING'],
  // Classes of expressions.
  ...['BETWEEN', 'CASE', 'CAST', 'COLLATE', 'COLUMN_REF', 'COMPARISON', 'CONJUNCTION', 'CONSTANT', 'FUNCTION'],
  ...['LAMBDA', 'OPERATOR', 'PARAMETER', 'POSITIONAL_REFERENCE', 'STAR', 'TYPE', 'WINDOW'],
]);
/**
 * Table functions that only compute. Locking the database is not enough: `enable_logging` changes settings despite the lock, and `query`
 * runs text that this check has not seen.
 */
const TABLE_FUNCTIONS = ['range', 'generate_series', 'unnest', 'repeat', 'json_each', 'json_tree', 'pg_timezone_names'];
/** Scalar function that plans a statement from text. */
const PLANNER = 'json_serialize_plan';

/** Node of DuckDB's syntax tree. Each field exists only in some kinds of node. */
export interface Node {
  /** Kind of an expression, whose `type` names its operator. */
  readonly class?: string;
  /** Kind of any other node. In a constant, an object that describes its data type. */
  readonly type?: unknown;
  readonly alias?: string;
  readonly table_name?: string;
  readonly column_names?: readonly string[];
  readonly using_columns?: readonly string[];
  readonly function_name?: string;
  readonly function?: Node;
  /** Name of a parameter. */
  readonly identifier?: string;
  /** Type that a cast names. Its children are constants, such as the width and the scale. */
  readonly type_expr?: Node;
  readonly type_name?: string;
  readonly children?: readonly Node[];
  readonly literal?: { readonly text?: string };
  /** Offset in the bytes of the query. It lies beyond their end if the node has no text. */
  readonly query_location?: number;
  readonly query_location_length?: number;
}

interface Parsed {
  readonly error_type?: string;
  readonly statements?: readonly { readonly node?: Node }[];
}

/** One query that reads only tables. */
export class Statement {
  /** @throws {AttemptError} unless the text is such a query */
  static async parse(database: Database, text: string): Promise<Statement> {
    if (text.includes('\0') || /\p{Surrogate}/u.test(text))
      throw badInput('the query contains NUL or half of a character');
    const [[tree]] = (await database.run('SELECT json_serialize_sql($1::VARCHAR)', [text])) as [[string]];
    const { error_type: errorType, statements } = parseTree(tree) as Parsed;
    // Only this call shows the place of a syntax error.
    if (errorType === 'parser') (await database.wait(database.connection.prepare(text))).destroySync();
    if (statements?.length !== 1 || statements[0]!.node?.type === undefined)
      throw badInput('the query must be exactly one SELECT statement; a PIVOT must list its values with IN');
    const nodes = nodesOf(statements);
    for (const node of nodes) {
      checkKind(node);
      checkCall(node);
    }
    return new Statement(text, nodes);
  }

  private constructor(
    readonly text: string,
    readonly nodes: readonly Node[],
  ) {}

  get parameters(): Set<string> {
    return new Set(this.nodes.filter((node) => node.class === 'PARAMETER').map(({ identifier }) => identifier!));
  }

  /** Returns the part of the query from which a node stems, or an empty text. */
  textAt({
    query_location: start = 0,
    query_location_length: length = 0,
  }: Pick<Node, 'query_location' | 'query_location_length'>): string {
    return length === 0 ? '' : Buffer.from(this.text).toString('utf8', start, start + length);
  }

  /** Reports whether the query has a name, as a column or as a part of one. */
  mentions(name: string): boolean {
    return this.nodes.some((node) => namesIn(node).some((each) => folded(each) === folded(name)));
  }
}

function checkKind(node: Node): void {
  const kind = node.class ?? node.type;
  if (typeof kind !== 'string' || READING_KINDS.has(kind)) return;
  const name = kind.replace(/(_QUERY)?_NODE$/, '');
  throw badInput(`a query may only read, so it cannot contain ${name}; to store rows, write the result of a SELECT`);
}

function checkCall({ type, function: call, function_name: scalar = '' }: Node): void {
  const name = folded(type === 'TABLE_FUNCTION' ? (call?.function_name ?? '') : scalar);
  if (type === 'TABLE_FUNCTION' ? TABLE_FUNCTIONS.includes(name) : name !== PLANNER) return;
  throw badInput(
    `a query may not call ${JSON.stringify(name)}; it reads only its declared tables, and ${TABLE_FUNCTIONS.join(', ')}`,
  );
}

function namesIn({ column_names: parts = [], using_columns: shared = [] }: Node): readonly string[] {
  return [...parts, ...shared];
}

/** Parses a syntax tree or a plan. Both have the infinite constants of a query as bare words. */
export function parseTree(tree: string): unknown {
  return JSON.parse(
    tree.replaceAll(/"(?:[^"\\]|\\.)*"|-?Infinity|NaN/g, (token) => (token[0] === '"' ? token : 'null')),
  );
}

/** Returns all objects in a syntax tree or a plan. */
export function nodesOf<T extends object = Node>(tree: unknown, found: T[] = []): T[] {
  if (typeof tree !== 'object' || tree === null) return found;
  if (!Array.isArray(tree)) found.push(tree as T);
  for (const child of Object.values(tree)) nodesOf(child, found);
  return found;
}
