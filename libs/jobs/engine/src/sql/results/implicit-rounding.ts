// DuckDB gives the branches of a CASE, a UNION or a list one type of at most 38 digits, and drops digits after the point to fit. A sum has
// 38 digits, so this is common. A recursive query and `lag` round to the type of their first part. Only the plan shows these casts.
import { badInput } from '../../attempt/failure';
import type { Database } from '../database';
import { folded, identifier } from '../sql-text';
import { type Node, nodesOf, parseTree, type Statement } from '../statement';
import { type Values, withPrepared } from './parameters';

/** Data type in DuckDB's plan. Each field of `type_info` exists only in the kinds of type that need it. */
interface PlannedType {
  readonly id: string;
  readonly type_info?: {
    readonly width?: number;
    readonly scale?: number;
    readonly child_type?: PlannedType;
    readonly child_types?: readonly { readonly first: string; readonly second: PlannedType }[];
  } | null;
}

/** Node of DuckDB's plan. Each field exists only in some kinds of node. */
interface Planned extends Pick<Node, 'type' | 'query_location' | 'query_location_length'> {
  readonly return_type?: PlannedType;
  readonly children?: readonly Planned[];
  /** Value of a constant. A decimal has its digits without the point. */
  readonly value?: { readonly type: PlannedType; readonly is_null: boolean; readonly value?: unknown };
  readonly limit_val?: unknown;
  readonly offset_val?: unknown;
}

type Rounding = readonly [from: PlannedType, to: PlannedType];

const INTEGER = /^U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)$/;
const FLOAT = /^(DOUBLE|FLOAT)$/;
/** Digits after the point of a `DECIMAL` without arguments. */
const DEFAULT_SCALE = 3;

/**
 * Refuses a query in which DuckDB would round a number, although the query has no cast there.
 * @param views names of the query's tables
 * @throws {AttemptError}
 */
export async function refuseImplicitRounding(
  database: Database,
  statement: Statement,
  views: readonly string[],
  values: Values,
): Promise<void> {
  const nodes = nodesOf<Planned>(await planOf(database, statement, views, values));
  // A number of rows is whole by its nature.
  const counts = new Set(nodes.flatMap(({ limit_val: limit, offset_val: offset }) => nodesOf([limit, offset])));
  for (const cast of nodes) {
    const operand = cast.children?.[0];
    if (cast.type !== 'OPERATOR_CAST' || operand === undefined || counts.has(cast)) continue;
    const rounding = roundingOf(operand.value?.type ?? operand.return_type!, cast.return_type!);
    if (rounding === undefined || isExact(operand, rounding) || isWritten(cast, rounding, statement)) continue;
    const [from, to] = rounding;
    const text = statement.textAt(cast);
    // DuckDB rounds doubles in its own expansions of INTERVAL and SUMMARIZE, which have no place in the text.
    if (text === '' && FLOAT.test(from.id)) continue;
    const wide = FLOAT.test(from.id) ? from.id : `DECIMAL(38,${scaleOf(from)})`;
    throw badInput(
      `the query would round ${text === '' ? 'a value' : JSON.stringify(text)} from ${nameOf(from)} to ${nameOf(to)}, the type of the values that it is combined with; cast those to ${wide}, or cast this one to ${nameOf(to)} to round it`,
    );
  }
}

/** Returns the plan of a query, or an object without nodes if the query is wrong. Its run then reports the error. */
async function planOf(
  database: Database,
  statement: Statement,
  views: readonly string[],
  values: Values,
): Promise<unknown> {
  // The planner takes no parameters, but reads a variable of the same name.
  for (const name of statement.parameters) {
    const sql = `SET VARIABLE ${identifier(name)} = $${/^\d+$/.test(name) ? name : identifier(name)}`;
    if (Object.hasOwn(values, name)) await withPrepared(database, sql, values, (prepared) => prepared.run());
  }
  // DuckDB cannot print a plan that reads files, so empty tables stand in for the views.
  await database.run('BEGIN');
  for (const view of views.map(identifier)) {
    await database.run(
      `CREATE TEMP TABLE ${view} AS FROM memory.${view} LIMIT 0; DROP VIEW memory.${view}; CREATE TABLE memory.${view} AS FROM temp.${view}`,
    );
  }
  const printing = 'SELECT json_serialize_plan($1::VARCHAR, optimize := false)';
  const [[plan]] = (await database.run(printing, [statement.text])) as [[string]];
  await database.run('ROLLBACK');
  return parseTree(plan);
}

/** Returns the first pair of numeric types within a cast that loses digits after the point. */
function roundingOf(from: PlannedType, to: PlannedType): Rounding | undefined {
  const [source, target] = [from.type_info, to.type_info];
  if (source?.child_type && target?.child_type) return roundingOf(source.child_type, target.child_type);
  for (const [at, { first: name, second: type }] of source?.child_types?.entries() ?? []) {
    const fields = target?.child_types ?? [];
    const field = name === '' ? fields[at] : fields.find(({ first }) => folded(first) === folded(name));
    const rounding = field && roundingOf(type, field.second);
    if (rounding !== undefined) return rounding;
  }
  return scaleOf(from) > scaleOf(to) ? [from, to] : undefined;
}

/** Returns the digits after the point that a type holds, or NaN if it is no number. */
function scaleOf({ id, type_info: details }: PlannedType): number {
  if (id === 'DECIMAL') return details!.scale!;
  if (FLOAT.test(id)) return Infinity;
  return INTEGER.test(id) ? 0 : NaN;
}

/** Reports whether an operand is a constant that loses only zeros, such as 0.000. */
function isExact({ value: constant }: Planned, [from, to]: Rounding): boolean {
  if (constant === undefined) return false;
  const { is_null: isNull, value: digits } = constant;
  const unit = from.id === 'DECIMAL' ? 10 ** (scaleOf(from) - scaleOf(to)) : 1;
  return isNull || (Number.isSafeInteger(digits) && (digits as number) % unit === 0);
}

/** Reports whether the query asks for a rounding. An implicit cast around a written one has the same place, but fewer digits. */
function isWritten(cast: Planned, [, to]: Rounding, statement: Statement): boolean {
  if (statement.textAt(cast) === '') return false;
  return statement.nodes.some(
    ({ type_expr: type, query_location: start, query_location_length: length }) =>
      type !== undefined &&
      start === cast.query_location &&
      length === cast.query_location_length &&
      writtenScale(type) <= scaleOf(to),
  );
}

function writtenScale({ type_name: name = '', children: [width, scale] = [] }: Node): number {
  if (name === 'DECIMAL') return width === undefined ? DEFAULT_SCALE : Number(scale?.literal?.text ?? 0);
  return FLOAT.test(name) ? Infinity : 0;
}

function nameOf({ id, type_info: details }: PlannedType): string {
  return id === 'DECIMAL' ? `DECIMAL(${details!.width},${details!.scale})` : id;
}
