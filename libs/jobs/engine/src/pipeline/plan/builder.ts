// Implements the objects that a pipeline's `build` calls. They check their arguments and add steps; they touch no row.
import { types } from 'node:util';
import { isPlain } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Params } from '../../api/context';
import type { Aggregators, Groups, KeyPart, PipelineContext, Rows } from '../../api/pipeline';
import { aFunction, anObject, rule, wholeNumber } from '../../settings/rules';
import { asJson } from '../../values/encoding';
import { lostFieldOf } from '../../values/unfit-parts';
import { isKeyPart } from '../rows/keys';
import { typedRows } from '../rows/typed-columns';
import { checkedTypes, readStep, writeStep } from './places';
import {
  type AggregateField,
  type AggregateStep,
  type RowFunction,
  type SortedStep,
  type Step,
  stepError,
} from './steps';

/** Maximum number of steps. It ends an endless loop in `build`, and keeps the settings of a stage small. */
export const STEPS_MAX = 2_000;

/**
 * Value by which `synod sql` asks for lines to print: the column names as a JSON array, and then each row as in a file of JSON lines. Rows
 * alone cannot show the columns: there may be no row, and an object lists the names that are numbers first. The name has a dot, so it is no
 * parameter.
 */
export const PRINTED_VALUE = 'synod.printed';

/** Step without the fields that `Graph.add` fills in. */
type NewStep = { [S in Step as S['kind']]: Omit<S, 'id' | 'from' | 'origin' | 'unusedGroups'> }[Step['kind']];
/** Methods of a public interface, without their types. The arguments come from users, and may be anything. */
type Methods<T> = Record<keyof T, unknown>;

const aTopCount = wholeNumber(0, Number.MAX_SAFE_INTEGER);
const aQuery = rule('the text of a query', (it) => typeof it === 'string' && it.trim() !== '');
const aValue = rule('text, a number, a bigint, a boolean, a Date, bytes or null', isKeyPart);

/** Steps of one run of `build`. */
export class Graph {
  readonly steps: Step[] = [];
  readonly context: PipelineContext;
  private isOpen = true;

  constructor(
    params: Params,
    readonly timeMs: number,
  ) {
    const read = (input: unknown): StepRows => this.read(input);
    const sql = (tables: unknown, query: unknown, values: unknown = {}): StepRows => this.sql(tables, query, values);
    this.context = { read, sql, params, time: new Date(timeMs) } as PipelineContext;
  }

  add(parts: NewStep, from: readonly StepRows[]): StepRows {
    if (!this.isOpen) refuse(`${parts.kind} was called inside a function that gets rows; use a join instead`);
    if (this.steps.length === STEPS_MAX) refuse(`a pipeline may have at most ${STEPS_MAX} steps; end the loop sooner`);
    const links = { from: from.map((rows) => rows.step), unusedGroups: new Set<Error>() };
    const step = { ...parts, ...links, id: this.steps.length, origin: new Error() };
    this.steps.push(step);
    return new StepRows(this, step);
  }

  close(): void {
    this.isOpen = false;
  }

  private read(input: unknown): StepRows {
    if (!isPlain(input) || input['types'] === undefined) return this.add(readStep(input), []);
    const { types: given, ...others } = input;
    const someTypes = checkedTypes(given, 'input.types');
    const step = readStep(others);
    if (step.types !== undefined || step.row === 'line')
      refuse(
        "input.types is for rows with further columns; drop it, or the types in input.columns, or the format 'text'",
      );
    return this.add({ ...step, someTypes }, []).typed(someTypes);
  }

  private sql(tables: unknown, query: unknown, values: unknown): StepRows {
    if (tables instanceof StepRows) refuse("sql needs a name for each table, as in sql({ orders }, 'SELECT …')");
    anObject(tables, 'the tables of sql');
    aQuery(query, 'the second argument of sql');
    anObject(values, 'the values of sql');
    for (const [name, value] of Object.entries(values as object)) {
      aValue(value, `the value ${name} of sql`);
      const lost = lostFieldOf(value);
      if (lost !== undefined)
        refuse(`the value ${name} of sql has the field ${JSON.stringify(lost)}, which would be lost`);
    }
    const from = Object.entries(tables as object).map(([name, rows]) => rowsIn(rows, `the table ${name} of sql`));
    if (from.length === 0) refuse('sql needs at least one table');
    const names = Object.keys(tables as object);
    const { [PRINTED_VALUE]: printed, ...parameters } = values as Record<string, KeyPart>;
    const isPrinted = printed === true;
    const rows = this.add(
      { kind: 'sql', tables: names, query: query as string, values: parameters, startsWithHeader: isPrinted },
      from,
    );
    return isPrinted ? rows.map(asJson) : rows;
  }
}

class StepRows implements Methods<Rows<unknown>> {
  constructor(
    readonly graph: Graph,
    readonly step: Step,
  ) {}

  map(convert: unknown): StepRows {
    return this.graph.add({ kind: 'map', run: functionIn(convert, 'map') }, [this]);
  }

  filter(keeps: unknown): StepRows {
    return this.graph.add({ kind: 'filter', run: functionIn(keeps, 'filter') }, [this]);
  }

  flatMap(expand: unknown): StepRows {
    return this.graph.add({ kind: 'flatMap', run: producerIn(expand, 'flatMap') }, [this]);
  }

  typed(given: unknown): StepRows {
    const columns = checkedTypes(given, 'the argument of typed');
    const convert = typedRows(columns);
    const run: RowFunction = (row) => {
      try {
        return { ...(row as object), ...convert(row) };
      } catch (error) {
        throw stepError({ kind: 'typed', origin: rows.step.origin }, (error as Error).message);
      }
    };
    const rows: StepRows = this.graph.add({ kind: 'map', run, types: columns }, [this]);
    return rows;
  }

  groupBy(key: unknown): StepGroups {
    return new StepGroups(this, functionIn(key, 'groupBy'));
  }

  aggregate(choose: unknown): StepRows {
    return this.graph.add({ kind: 'aggregate', key: undefined, fields: fieldsOf(choose) }, [this]);
  }

  top(count: unknown, by: unknown): StepRows {
    return this.graph.add({ kind: 'top', key: undefined, ...ranking(count, by) }, [this]);
  }

  join(right: unknown, leftKey: unknown, rightKey: unknown): StepRows {
    return this.joined('join', right, [leftKey, rightKey]);
  }

  leftJoin(right: unknown, leftKey: unknown, rightKey: unknown): StepRows {
    return this.joined('leftJoin', right, [leftKey, rightKey]);
  }

  union(...others: unknown[]): StepRows {
    return this.graph.add({ kind: 'union' }, [this, ...others.map((rows) => rowsIn(rows, 'each argument of union'))]);
  }

  distinct(...none: unknown[]): StepRows {
    if (none.length > 0) refuse('distinct compares whole rows; for one row of each key, use groupBy(key).top(1, by)');
    return this.graph.add({ kind: 'distinct' }, [this]);
  }

  write(output: unknown): void {
    this.graph.add(writeStep(output, this.step, new Date(this.graph.timeMs)), [this]);
  }

  private joined(kind: 'join' | 'leftJoin', right: unknown, [leftKey, rightKey]: unknown[]): StepRows {
    const from = [this, rowsIn(right, `the first argument of ${kind}`)];
    const keys = [
      functionIn(leftKey, `the left key of ${kind}`),
      functionIn(rightKey, `the right key of ${kind}`),
    ] as const;
    return this.graph.add({ kind, keys }, from);
  }
}

class StepGroups implements Methods<Groups<unknown, unknown>> {
  readonly origin = new Error();

  constructor(
    private readonly rows: StepRows,
    private readonly key: RowFunction,
  ) {
    rows.step.unusedGroups.add(this.origin);
  }

  aggregate(choose: unknown): StepRows {
    const fields = fieldsOf(choose);
    if (fields.some(([name]) => name === 'key'))
      refuse("the field key of aggregate holds the group's key; choose another name");
    return this.add({ kind: 'aggregate', key: this.key, fields });
  }

  top(count: unknown, by: unknown): StepRows {
    return this.add({ kind: 'top', key: this.key, ...ranking(count, by) });
  }

  sorted(by: unknown, process: unknown): StepRows {
    const order = functionIn(by, 'the order of sorted');
    const run: SortedStep['process'] = producerIn(process, 'the second argument of sorted');
    return this.add({ kind: 'sorted', key: this.key, by: order, process: run });
  }

  private add(parts: NewStep): StepRows {
    this.rows.step.unusedGroups.delete(this.origin);
    return this.rows.graph.add(parts, [this.rows]);
  }
}

/** Gives rows or groups the stack of the user's call. Needed if that call was made in another thread, and only repeated here. */
export function setOrigin(result: unknown, stack: string): void {
  if (result instanceof StepRows) result.step.origin.stack = stack;
  else if (result instanceof StepGroups) result.origin.stack = stack;
}

/** Names of the methods of rows and of groups. */
export const METHOD_NAMES: readonly string[] = [
  ...['map', 'filter', 'flatMap', 'groupBy', 'aggregate', 'top', 'join', 'leftJoin', 'union', 'distinct', 'write'],
  ...['sorted', 'typed'],
];

class Field implements AggregateField {
  readonly value: RowFunction | undefined;

  constructor(
    readonly kind: AggregateField['kind'],
    value: unknown,
  ) {
    this.value = kind === 'count' && value === undefined ? undefined : functionIn(value, kind);
  }
}

export const AGGREGATORS: Readonly<Record<keyof Aggregators<unknown>, (value?: unknown) => AggregateField>> = {
  count: (value) => new Field('count', value),
  sum: (value) => new Field('sum', value),
  avg: (value) => new Field('avg', value),
  min: (value) => new Field('min', value),
  max: (value) => new Field('max', value),
};

function fieldsOf(choose: unknown): AggregateStep['fields'] {
  const chosen = functionIn(choose, 'aggregate')(AGGREGATORS);
  const example = 'as in aggregate(({ count }) => ({ rows: count() }))';
  if (typeof chosen !== 'object' || chosen === null || chosen instanceof Field || Array.isArray(chosen))
    refuse(`the function of aggregate must return an object of fields, ${example}`);
  return Object.entries(chosen).map(([name, field]) => {
    if (field instanceof Field) return [name, field];
    return refuse(
      `the field ${name} of aggregate must be a result of count, sum, avg, min or max; compute other fields in a later map`,
    );
  });
}

function ranking(count: unknown, by: unknown): { count: number; by: RowFunction } {
  aTopCount(count, 'the count of top');
  return { count: count as number, by: functionIn(by, 'the order of top') };
}

function rowsIn(value: unknown, role: string): StepRows {
  if (value instanceof StepGroups) refuse(`${role} must be rows, not groups; call aggregate, top or sorted first`);
  rule('rows of the pipeline, such as a result of read', (it) => it instanceof StepRows)(value, role);
  return value as StepRows;
}

/** Checks a function that returns many rows, and so may be a generator. */
function producerIn(value: unknown, role: string): RowFunction {
  aFunction(value, role.includes(' ') ? role : `the argument of ${role}`);
  if (types.isAsyncFunction(value)) refuse(`${role} cannot be async; to call a service for each record, use defineJob`);
  return value as RowFunction;
}

function functionIn(value: unknown, role: string): RowFunction {
  if (types.isGeneratorFunction(value)) refuse(`${role} cannot be a generator; only flatMap and sorted yield rows`);
  return producerIn(value, role);
}

function refuse(message: string): never {
  throw new SynodError('invalid-argument', message);
}
