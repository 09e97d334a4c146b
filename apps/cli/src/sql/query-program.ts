import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PRIVATE_FILE, SynodError } from '@synod/runtime';
import { type JobRequest, loadProgram } from '@synod/sdk';
import type { TableInput, Value } from './sql-arguments';

/** Argument of a pipeline's `write`. */
export type QueryOutput =
  | { readonly collection: string; readonly dropFields?: true; readonly raw?: true }
  | { readonly store: string }
  | { readonly folder: string; readonly format: 'jsonl' };

export interface QueryRequest {
  readonly text: string;
  readonly tables: ReadonlyMap<string, TableInput>;
  readonly values: ReadonlyMap<string, Value>;
  readonly output: QueryOutput;
  readonly memoryMb?: number | undefined;
  readonly detectNumbers: boolean;
}

/** Value by which a query asks the engine to find the numbers in CSV files. */
const CSV_NUMBERS = 'synod.csvNumbers';
/** Step that gives each row a key in the query's order. It runs in the query's own task. */
const NUMBERING = ".map((value) => ({ key: String(count++).padStart(16, '0'), value: printed(value) }))";
/** Function that gives Dates, bytes and small bigints the form that they have in a file. A key of the store refuses them. */
const PRINTED = `function printed(value) {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(printed);
  if (ArrayBuffer.isView(value)) return Buffer.from(value).toString('base64');
  if (typeof value.toJSON === 'function') return value.toJSON();
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, printed(field)]));
}`;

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

function sourceOf({ text, tables, values, output, memoryMb, detectNumbers }: QueryRequest): string {
  const reads = Array.from(tables, ([name, input]) => `[${code(name)}]: read(${code(input)})`);
  const given = Array.from(
    [...values, [CSV_NUMBERS, detectNumbers]],
    ([name, value]) => `[${code(name)}]: ${code(value)}`,
  );
  return `import { definePipeline } from 'synod/jobs';
${PRINTED}
export default definePipeline(${code({ limits: { memoryMb } })}, ({ read, sql }) => {
  let count = 0;
  sql({ ${reads.join()} }, ${code(text)}, { ${given.join()} })${'store' in output ? NUMBERING : ''}.write(${code(output)});
});
`;
}

/** Returns a value as JavaScript. The user's text enters the program only in this form. */
function code(value: unknown): string {
  return typeof value === 'bigint' ? `${value}n` : JSON.stringify(value);
}
