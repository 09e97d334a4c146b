// Slow and obvious twin of a pipeline: every step works on an array.
import { isDeepStrictEqual } from 'node:util';
import Big from 'big.js';
import { type Decimal, isDecimal } from '../../values/decimal';
import { timeKindOf } from '../../values/times';
import { encodeRow } from '../rows/row-json';

type RowFunction = (row: never) => unknown;
type Aggregator = (value?: RowFunction) => (rows: unknown[]) => unknown;

const RANKS = ['null', 'boolean', 'number', 'day', 'local time', 'instant', 'time of day', 'string', 'bytes', 'tuple'];

function rankOf(key: unknown): number {
  if (key === null) return 0;
  if (typeof key === 'bigint' || isDecimal(key)) return RANKS.indexOf('number');
  if (typeof key !== 'object') return RANKS.indexOf(typeof key);
  return RANKS.indexOf(Array.isArray(key) ? 'tuple' : (timeKindOf(key) ?? 'bytes'));
}

function compareNumbers(a: number | bigint | Decimal, b: number | bigint | Decimal): number {
  const bigOf = (value: typeof a): Big =>
    new Big(String(Number.isInteger(value) ? BigInt(value as number) : value).replace('Infinity', '1e999'));
  return bigOf(a).cmp(bigOf(b));
}

/** Compares two keys by the rules of the manual. */
export function compareModelKeys(a: unknown, b: unknown): number {
  if (rankOf(a) !== rankOf(b)) return rankOf(a) - rankOf(b);
  if (Array.isArray(a) && Array.isArray(b)) {
    const orders = a.slice(0, b.length).map((part, at) => compareModelKeys(part, b[at]));
    return orders.find((order) => order !== 0) ?? a.length - b.length;
  }
  if (typeof a === 'string' || ArrayBuffer.isView(a)) return Buffer.from(a as string).compare(Buffer.from(b as string));
  if (isDecimal(a) || isDecimal(b)) return compareNumbers(a as Decimal, b as Decimal);
  if (a instanceof Temporal.PlainDate) return Temporal.PlainDate.compare(a, b as typeof a);
  if (a instanceof Temporal.PlainDateTime) return Temporal.PlainDateTime.compare(a, b as typeof a);
  if (a instanceof Temporal.PlainTime) return Temporal.PlainTime.compare(a, b as typeof a);
  if (a instanceof Temporal.Instant || b instanceof Temporal.Instant)
    return Temporal.Instant.compare((a as Date).toJSON(), (b as Date).toJSON());
  return Number((a as number) > (b as number)) - Number((a as number) < (b as number));
}

const valuesOf = (rows: unknown[], value: RowFunction = () => 1): unknown[] =>
  rows.map((row) => value(row as never)).filter((each) => each !== null);
const sumOf = (values: unknown[]): number => (values as number[]).reduce((sum, each) => sum + each, 0);

const AGGREGATORS: Record<string, Aggregator> = {
  count: (value) => (rows) => valuesOf(rows, value).length,
  sum: (value) => (rows) => sumOf(valuesOf(rows, value)),
  avg: (value) => (rows) =>
    valuesOf(rows, value).length === 0 ? null : sumOf(valuesOf(rows, value)) / valuesOf(rows, value).length,
  min: (value) => (rows) => valuesOf(rows, value).sort(compareModelKeys)[0] ?? null,
  max: (value) => (rows) => valuesOf(rows, value).sort(compareModelKeys).at(-1) ?? null,
};

type Choose = (aggregators: typeof AGGREGATORS) => Record<string, ReturnType<Aggregator>>;

function aggregated(rows: unknown[], choose: Choose): object {
  return Object.fromEntries(Object.entries(choose(AGGREGATORS)).map(([name, field]) => [name, field(rows)]));
}

function ordered(rows: unknown[], by: RowFunction): unknown[] {
  return rows.toSorted(
    (a, b) => compareModelKeys(by(a as never), by(b as never)) || compareModelKeys(encodeRow(a), encodeRow(b)),
  );
}

export class ModelRows {
  constructor(
    readonly rows: unknown[],
    private readonly outputs: Record<string, unknown[]>,
  ) {}

  map(convert: RowFunction): ModelRows {
    return this.with(this.rows.map((row) => convert(row as never)));
  }

  filter(keeps: RowFunction): ModelRows {
    return this.with(this.rows.filter((row) => keeps(row as never)));
  }

  flatMap(expand: RowFunction): ModelRows {
    return this.with(this.rows.flatMap((row) => [...(expand(row as never) as Iterable<unknown>)]));
  }

  aggregate(choose: Choose): ModelRows {
    return this.with([aggregated(this.rows, choose)]);
  }

  top(count: number, by: RowFunction): ModelRows {
    return this.with(ordered(this.rows, by).slice(0, count));
  }

  groupBy(keyOf: RowFunction): object {
    const keys = this.rows.map((row) => keyOf(row as never));
    const groups = keys
      .filter((key, at) => keys.findIndex((other) => compareModelKeys(key, other) === 0) === at)
      .map((key) => ({ key, rows: this.rows.filter((_, at) => compareModelKeys(key, keys[at]) === 0) }));
    return {
      aggregate: (choose: Choose) => this.with(groups.map(({ key, rows }) => ({ key, ...aggregated(rows, choose) }))),
      top: (count: number, by: RowFunction) =>
        this.with(groups.flatMap(({ rows }) => ordered(rows, by).slice(0, count))),
      sorted: (by: RowFunction, process: (rows: unknown[], key: unknown) => Iterable<unknown>) =>
        this.with(groups.flatMap(({ key, rows }) => [...process(ordered(rows, by), key)])),
    };
  }

  join(right: ModelRows, leftKey: RowFunction, rightKey: RowFunction): ModelRows {
    return this.leftJoin(right, leftKey, rightKey).filter(([, match]: unknown[]) => match !== null);
  }

  leftJoin(right: ModelRows, leftKey: RowFunction, rightKey: RowFunction): ModelRows {
    return this.flatMap((left: never) => {
      const key = leftKey(left);
      const isMatch = (row: unknown): boolean =>
        ![key].flat().includes(null) && compareModelKeys(key, rightKey(row as never)) === 0;
      const matches = right.rows.filter(isMatch);
      return (matches.length === 0 ? [null] : matches).map((match) => [left, match]);
    });
  }

  union(...others: ModelRows[]): ModelRows {
    return this.with([this, ...others].flatMap(({ rows }) => rows));
  }

  distinct(): ModelRows {
    return this.with(
      this.rows.filter((row, at) => this.rows.findIndex((other) => isDeepStrictEqual(row, other)) === at),
    );
  }

  write({ folder }: { folder: string }): void {
    this.outputs[folder] = this.rows;
  }

  private with(rows: unknown[]): ModelRows {
    return new ModelRows(rows, this.outputs);
  }
}
