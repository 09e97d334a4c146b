// The built-in pipeline of `synod sql`. Its bundle is not code but the description of one query, so nothing is compiled, and an executor
// that runs it holds no code of a user.
import type { Pipeline, PipelineContext, Rows } from '../../api/pipeline';
import { decodeRow, encodeRow } from '../rows/row-json';
import { PRINTED_VALUE } from './builder';

/** Query with its inputs and its output. The pipeline's `read`, `sql` and `write` check the parts. */
export interface SingleQuery {
  readonly text: string;
  /** Argument of `read` for each table. */
  readonly tables: ReadonlyMap<string, object>;
  readonly values: ReadonlyMap<string, unknown>;
  /** Argument of `write`. */
  readonly output: object;
  /** Whether the output gets lines of JSON: the names of the columns, and then the rows. */
  readonly isPrinted: boolean;
}

/** A query in `FORMATS.singleQuery`. Each value has the text of a row, which keeps bigints and decimals. */
interface QueryJson extends Omit<SingleQuery, 'tables' | 'values'> {
  readonly tables: readonly [name: string, input: object][];
  readonly values: readonly [name: string, text: string][];
}

const KEY_DIGITS = 16;

export function encodeQuery({ text, tables, values, output, isPrinted }: SingleQuery): Buffer {
  const texts = Array.from(values, ([name, value]): [string, string] => [name, encodeRow(value)]);
  return Buffer.from(
    JSON.stringify({ text, tables: [...tables], values: texts, output, isPrinted } satisfies QueryJson),
  );
}

/** Returns the function that describes the steps of an encoded query. */
export function queryBuild(encoded: Buffer): Pipeline['build'] {
  return ({ read, sql }: PipelineContext) => {
    const { text, tables, values, output, isPrinted } = JSON.parse(encoded.toString()) as QueryJson;
    const inputs = Object.fromEntries(tables.map(([name, input]) => [name, read(input as never)]));
    const given = Object.fromEntries(values.map(([name, value]) => [name, decodeRow(value) as never]));
    const rows: Rows<unknown> = sql(inputs, text, { ...given, [PRINTED_VALUE]: isPrinted });
    ('store' in output ? numbered(rows) : rows).write(output as never);
  };
}

/** Gives each row a key in the query's order. The step runs in the query's own task. */
function numbered(rows: Rows<unknown>): Rows<{ key: string; value: unknown }> {
  let count = 0;
  return rows.map((value) => ({ key: String(count++).padStart(KEY_DIGITS, '0'), value }));
}
