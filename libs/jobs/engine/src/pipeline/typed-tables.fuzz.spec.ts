// DuckDB writes random tables, and judges what a pipeline makes of them: it reads the output, and computes the same step in SQL.
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { definePipeline, type KeyPart, type PipelineContext, type Rows } from '../api/pipeline';
import type { ColumnType } from '../cells/column-types';
import { runLocal } from '../local/run-local';
import { type Connection, type Instance, loadDuckDb } from '../sql/duckdb';
import { literal } from '../sql/sql-text';
import { folderForEachTest, whereDuckDbIs } from '../sql/testing/query-bench';

type Row = { id: number; k: KeyPart; v: KeyPart };
type Format = 'parquet' | 'csv' | 'jsonl';

interface Type {
  readonly own: ColumnType;
  readonly sql: string;
  /** Type that holds the same values in another unit or scale. */
  readonly wider?: readonly [own: ColumnType, sql: string];
  readonly text: fc.Arbitrary<string>;
}

const digits = (count: number) => fc.bigInt({ min: 0n, max: 10n ** BigInt(count) - 1n });
const fraction = (count: number) =>
  fc.oneof(fc.constant(0n), digits(count)).map((it) => String(it).padStart(count, '0'));
const joined = (...parts: (string | fc.Arbitrary<unknown>)[]) =>
  fc.tuple(...parts.map((part) => (typeof part === 'string' ? fc.constant(part) : part))).map((all) => all.join(''));
const decimal = (whole: number, scale: number) => joined(fc.constantFrom('', '-'), digits(whole), '.', fraction(scale));
const aSecond = fc
  .date({ min: new Date('1700-01-01'), max: new Date('2250-01-01'), noInvalidDate: true })
  .map((date) => date.toISOString().slice(0, 19));
const TEXTS = ['', ' ', 'a,b', 'say "hi"', 'two\nlines', '=1+1', "'=1", '+4755', '007', '1.10', 'NULL', 'Århus', '😀'];

const TYPES: readonly Type[] = [
  { own: 'string', sql: 'VARCHAR', text: fc.constantFrom(...TEXTS) },
  { own: 'boolean', sql: 'BOOLEAN', text: fc.boolean().map(String) },
  { own: 'integer', sql: 'INTEGER', wider: ['decimal(20,3)', 'DECIMAL(20,3)'], text: fc.integer().map(String) },
  { own: 'bigint', sql: 'BIGINT', wider: ['decimal(30,1)', 'DECIMAL(30,1)'], text: digits(17).map(String) },
  { own: 'number', sql: 'DOUBLE', text: fc.double({ min: 1e-9, max: 1e15, noNaN: true }).map(String) },
  { own: 'decimal(9,2)', sql: 'DECIMAL(9,2)', wider: ['decimal(38,18)', 'DECIMAL(38,18)'], text: decimal(7, 2) },
  { own: 'decimal(18,4)', sql: 'DECIMAL(18,4)', wider: ['decimal(20,6)', 'DECIMAL(20,6)'], text: decimal(14, 4) },
  { own: 'decimal(36,18)', sql: 'DECIMAL(36,18)', text: decimal(18, 18) },
  { own: 'date', sql: 'DATE', text: aSecond.map((text) => text.slice(0, 10)) },
  {
    own: 'timestamp',
    sql: 'TIMESTAMPTZ',
    wider: ['timestamp-micros', 'TIMESTAMPTZ'],
    text: joined(aSecond, '.', fraction(3), 'Z'),
  },
  { own: 'timestamp-micros', sql: 'TIMESTAMPTZ', text: joined(aSecond, '.', fraction(6), 'Z') },
  {
    own: 'local-timestamp-micros',
    sql: 'TIMESTAMP',
    wider: ['local-timestamp-nanos', 'TIMESTAMP_NS'],
    text: joined(aSecond, '.', fraction(6)),
  },
  { own: 'local-timestamp-nanos', sql: 'TIMESTAMP_NS', text: joined(aSecond, '.', fraction(9)) },
  {
    own: 'time-micros',
    sql: 'TIME',
    text: joined(
      aSecond.map((text) => text.slice(11)),
      '.',
      fraction(6),
    ),
  },
];

interface Step {
  /** Query over the tables `a` and `b`. The table `b` has its keys in the wider type. */
  readonly twin: string;
  readonly run: (a: Rows<Row>, b: Rows<Row>, sql: PipelineContext['sql']) => Rows<unknown>;
}

const GROUPS = 'SELECT count(v) AS id, k, max(v) AS v FROM a GROUP BY k';
const JOIN = 'SELECT a.id, a.k, b.v FROM a JOIN b ON a.k = b.k';
const keyOf = (row: Row) => row.k;

const STEPS: Record<string, Step> = {
  map: { twin: 'FROM a', run: (a) => a.map((row) => ({ ...row })) },
  filter: { twin: 'FROM a WHERE k IS NOT NULL', run: (a) => a.filter((row) => row.k !== null) },
  flatMap: { twin: 'FROM a UNION ALL FROM a', run: (a) => a.flatMap((row) => [row, row]) },
  'union and distinct': {
    twin: 'SELECT 0 AS id, k, NULL AS v FROM (SELECT k FROM a UNION SELECT k FROM b)',
    run: (a, b) =>
      a
        .union(b)
        .map(({ k }) => ({ id: 0, k, v: null }))
        .distinct(),
  },
  top: { twin: 'FROM a ORDER BY k NULLS FIRST, id LIMIT 3', run: (a) => a.top(3, (row) => [row.k, row.id]) },
  sorted: {
    twin: 'SELECT row_number() OVER (PARTITION BY k ORDER BY v NULLS FIRST, id) AS id, k, v FROM a',
    run: (a) =>
      a.groupBy(keyOf).sorted(
        (row) => [row.v, row.id],
        (rows, k) => [...rows].map(({ v }, at) => ({ id: at + 1, k, v })),
      ),
  },
  aggregate: {
    twin: GROUPS,
    run: (a) =>
      a
        .groupBy(keyOf)
        .aggregate(({ count, max }) => ({ id: count((row) => (row.v === null ? null : 1)), v: max((row) => row.v) }))
        .map(({ key, ...row }) => ({ ...row, k: key })),
  },
  join: { twin: JOIN, run: (a, b) => a.join(b, keyOf, keyOf).map(([left, right]) => ({ ...left, v: right.v })) },
  leftJoin: {
    twin: JOIN.replace('JOIN', 'LEFT JOIN'),
    run: (a, b) => a.leftJoin(b, keyOf, keyOf).map(([left, right]) => ({ ...left, v: right?.v ?? null })),
  },
  sql: { twin: JOIN, run: (a, b, sql) => sql({ a, b }, JOIN) },
  'sql behind a filter': { twin: GROUPS, run: (a, _, sql) => sql({ a: a.filter(() => true) }, GROUPS) },
  'sql behind a map': {
    twin: JOIN,
    run: (a, b, sql) => sql({ a: a.map((row) => ({ ...row })), b: b.map((row) => ({ ...row })) }, JOIN),
  },
  'sql behind sql': { twin: GROUPS, run: (a, _, sql) => sql({ a: sql({ a }, 'FROM a') }, GROUPS) },
};

/** Number of random tables for each kind of step. They are small, and shrinking one would take minutes. */
const RUNS = { numRuns: 20, endOnFailure: true };

const aFormat = fc.constantFrom<Format>('parquet', 'csv', 'jsonl');
const aColumn = (types: readonly Type[]) =>
  fc.constantFrom(...types).chain(({ own, sql, wider, text }) =>
    // Few different values give many equal keys.
    fc.array(text, { minLength: 1, maxLength: 4 }).map((values) => ({ own, sql, wider, values: [...values, null] })),
  );
const someRows = fc.array(fc.tuple(fc.nat(4), fc.nat(4)), { minLength: 1, maxLength: 10 });
const aCase = (types: readonly Type[]) =>
  fc.record({
    k: aColumn(TYPES),
    v: aColumn(types),
    rows: fc.tuple(someRows, someRows),
    inputs: fc.tuple(aFormat, aFormat),
    output: aFormat,
    declaresParquet: fc.boolean(),
  });
type Case = ReturnType<typeof aCase> extends fc.Arbitrary<infer Value> ? Value : never;

whereDuckDbIs('typed tables against DuckDB', () => {
  const root = folderForEachTest();
  let instance: Instance;
  let judge: Connection;
  beforeAll(async () => {
    const settings = { autoinstall_known_extensions: 'false', autoload_known_extensions: 'false', threads: '1' };
    instance = await loadDuckDb().DuckDBInstance.create(':memory:', settings);
    judge = await instance.connect();
    await ask("SET TimeZone = 'UTC'");
  });
  afterAll(() => {
    judge.closeSync();
    instance.closeSync();
  });
  const ask = async (sql: string) => (await judge.runAndReadAll(sql)).getRows();

  /** Creates a table in the judge and as a file, and returns the argument of `read`. */
  async function input(folder: string, side: 0 | 1, { k, v, rows, inputs, declaresParquet }: Case) {
    const [keyType, keySql] = (side === 1 && k.wider) || [k.own, k.sql];
    const cell = ({ values, sql }: Case['k'], at: number) => {
      const text = values[at % values.length]!;
      return `${text === null ? 'NULL' : literal(text)}::${sql}`;
    };
    const values = rows[side].map(([key, value], id) => `(${id}, ${cell(k, key)}::${keySql}, ${cell(v, value)})`);
    const [name, format] = ['ab'[side]!, inputs[side]];
    const files = path.join(folder, `${name}.${format}`);
    await ask(`CREATE OR REPLACE TABLE ${name} AS FROM (VALUES ${values.join()}) t(id, k, v)`);
    if (format === 'jsonl') {
      // DuckDB's writer of JSON would turn each decimal into a double.
      const json = (column: string, sql: string) =>
        `coalesce(${sql.startsWith('DECIMAL') ? column : `to_json(${column})`}::VARCHAR, 'null')`;
      const line = `concat('{"id":', id, ',"k":', ${json('k', keySql)}, ',"v":', ${json('v', v.sql)}, '}')`;
      writeFileSync(files, (await ask(`SELECT ${line} FROM ${name}`)).join('\n'));
    } else await ask(`COPY ${name} TO ${literal(files)} (FORMAT ${format})`);
    const columns = { id: 'integer', k: `${keyType}?`, v: `${v.own}?` };
    return (format === 'parquet' && !declaresParquet ? { files } : { files, columns }) as { files: string };
  }

  async function check({ twin, run }: Step, given: Case, [valueType, valueSql] = [given.v.own, given.v.sql]) {
    const folder = mkdtempSync(path.join(root(), 'case-'));
    const [a, b] = [await input(folder, 0, given), await input(folder, 1, given)];
    const [out, format] = [path.join(folder, 'out'), given.output];
    const columns = { id: 'integer', k: given.k.own, v: valueType };
    const options = { folder: out, format, columns, ...(format === 'csv' && { escapeFormulas: false }) };
    await runLocal(
      definePipeline({ allowUnusedSteps: true }, ({ read, sql }) =>
        run(read<Row>(a), read<Row>(b), sql).write(options as never),
      ),
    );
    const parts = literal(`${out}/part-*`);
    const asText = "columns = {id: 'VARCHAR', k: 'VARCHAR', v: 'VARCHAR'}";
    const written = {
      parquet: `read_parquet(${parts})`,
      csv: `read_csv(${parts}, header = true, auto_detect = false, allow_quoted_nulls = false, ${asText})`,
      // DuckDB would read each number of JSON as a double, so the numbers get quotes.
      jsonl: String.raw`(SELECT line->>'id' AS id, line->>'k' AS k, line->>'v' AS v FROM (
        SELECT regexp_replace(unnest(string_split(trim(content, chr(10)), chr(10))), '("[kv]":)(-?\d[^,}]*)', '\1"\2"', 'g') AS line
        FROM read_text(${parts}) WHERE content <> ''))`,
    }[format];
    const rowsOf = (from: string) =>
      ask(`SELECT id::BIGINT, k::${given.k.sql}::VARCHAR, v::${valueSql}::VARCHAR FROM ${from} ORDER BY ALL`);
    expect(await rowsOf(written)).toEqual(await rowsOf(`(${twin})`));
  }

  it.each(Object.entries(STEPS))(
    '%s keeps each value, from any format to any format',
    async (_, step) => {
      await fc.assert(
        fc.asyncProperty(aCase(TYPES), (given) => check(step, given)),
        RUNS,
      );
    },
    120_000,
  );

  it('a sum of decimals or integers has all digits', async () => {
    const step: Step = {
      twin: 'SELECT 0 AS id, k, coalesce(sum(v), 0) AS v FROM a GROUP BY k',
      run: (a) =>
        a
          .groupBy(keyOf)
          .aggregate(({ sum }) => ({ v: sum((row) => row.v as number | null) }))
          .map(({ key, v }) => ({ id: 0, k: key, v })),
    };
    const exact = aCase(TYPES.filter(({ own }) => /decimal|integer|bigint/.test(own)));
    await fc.assert(
      fc.asyncProperty(exact, (given) => check(step, given, ['decimal(38,18)', 'DECIMAL(38,18)'])),
      RUNS,
    );
  }, 120_000);
});
