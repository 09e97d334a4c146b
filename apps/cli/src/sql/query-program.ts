import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isDecimal } from '@synod/engine';
import { PRIVATE_FILE, SynodError } from '@synod/runtime';
import { type JobRequest, loadProgram } from '@synod/sdk';
import type { TableInput, Value } from './sql-arguments';

/** Argument of a pipeline's `write`. */
export type QueryOutput =
  | { readonly collection: string; readonly dropFields?: true; readonly raw?: true }
  | { readonly store: string }
  | FolderOutput;

interface FolderOutput {
  readonly folder: string;
  readonly format: 'jsonl' | 'csv' | 'parquet' | 'text';
  readonly partitionBy?: readonly string[];
  readonly escapeFormulas?: false;
}

export interface QueryRequest {
  readonly text: string;
  readonly tables: ReadonlyMap<string, TableInput>;
  readonly values: ReadonlyMap<string, Value>;
  readonly output: QueryOutput;
  readonly memoryMb?: number | undefined;
  /** Whether the output gets lines of JSON: the names of the columns, and then the rows. */
  readonly isPrinted: boolean;
}

/** Value by which a query asks the engine for lines to print. */
const PRINTED_VALUE = 'synod.printed';
/** Step that gives each line a key in the query's order. It runs in the query's own task. */
const NUMBERING = ".map((value) => ({ key: String(count++).padStart(16, '0'), value }))";

/** Returns a pipeline that runs one query. */
export async function queryProgram(request: QueryRequest): Promise<JobRequest['program']> {
  const folder = await mkdtemp(path.join(tmpdir(), 'synod-sql-'));
  const file = path.join(folder, 'sql.js');
  try {
    await writeFile(file, sourceOf(request), PRIVATE_FILE);
    return await loadProgram(file);
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    // The user has not written this file.
    const message = error.message.replace(`${file}: `, '').replace(/ \([^()]*sql\.js:\d+:\d+\)$/, '');
    throw new SynodError(error.kind, message, { cause: error });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function sourceOf({ text, tables, values, output, memoryMb, isPrinted }: QueryRequest): string {
  const reads = Array.from(tables, ([name, input]) => `[${code(name)}]: read(${code(input)})`);
  const given = Array.from(
    [...values, [PRINTED_VALUE, isPrinted]],
    ([name, value]) => `[${code(name)}]: ${code(value)}`,
  );
  return `import { Decimal, definePipeline } from 'synod/jobs';
export default definePipeline(${code({ limits: { memoryMb } })}, ({ read, sql }) => {
  let count = 0;
  sql({ ${reads.join()} }, ${code(text)}, { ${given.join()} })${'store' in output ? NUMBERING : ''}.write(${code(output)});
});
`;
}

/** Returns a value as JavaScript. The user's text enters the program only in this form. */
function code(value: unknown): string {
  if (isDecimal(value)) return `Decimal.from(${code(value.toString())})`;
  return typeof value === 'bigint' ? `${value}n` : JSON.stringify(value);
}
