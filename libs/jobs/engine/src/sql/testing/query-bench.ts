import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { where } from '@synod/harness';
import type { JobLimits } from '../../api/job';
import type { ExecutorReport } from '../../attempt/orders';
import { Progress } from '../../attempt/progress';
import { findDuckDb, loadDuckDb } from '../duckdb';
import { runQuery } from '../query';
import type { Values } from '../results/parameters';
import type { ResultColumn } from '../results/result-columns';
import { literal } from '../sql-text';
import { prepareRow, RowSender } from '../tables/messages';
import type { DeclaredTypes } from '../sources/table-types';
import type { TableSpec } from '../tables/table';

/** Table of a test: its rows, or the rows of each map task. */
export type TestTable =
  readonly unknown[] | { readonly declared?: DeclaredTypes; readonly tasks: readonly (readonly unknown[])[] };

export interface BenchOptions {
  readonly values?: Values;
  readonly limits?: JobLimits;
  readonly writesRecords?: boolean;
  readonly report?: (report: ExecutorReport) => void;
  readonly announce?: (columns: readonly ResultColumn[]) => void;
  /** Runs after each batch of the result. */
  readonly onRows?: () => void;
}

/** Declares tests that need DuckDB. If it is missing, prints that they are skipped. */
export function whereDuckDbIs(what: string, tests: () => void): void {
  let isFound = true;
  try {
    findDuckDb();
  } catch {
    isFound = false;
  }
  where(isFound, '@duckdb/node-api in NODE_PATH', what, tests);
}

/** Returns a function that gives the folder of the running test. */
export function folderForEachTest(): () => string {
  let folder = '';
  beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-sql-'))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));
  return () => folder;
}

/** Runs a query without a shuffle, and checks that it leaves no file. */
export async function query(
  text: string,
  tables: Readonly<Record<string, TestTable>> = {},
  {
    values = {},
    limits = {},
    writesRecords = false,
    report = () => undefined,
    announce = () => undefined,
    onRows,
  }: BenchOptions = {},
): Promise<Record<string, unknown>[]> {
  const messages: [number, Buffer][] = [];
  const specs: TableSpec[] = [];
  for (const [name, table] of Object.entries(tables)) {
    const { tasks, declared = {} } = 'tasks' in table ? table : { tasks: [table] };
    for (const task of tasks) {
      const sender = new RowSender((message) => messages.push([specs.length, Buffer.from(message)]), 'plain');
      for (const row of task) sender.add(prepareRow(row));
      sender.flush();
    }
    specs.push({ name, origins: [{ step: specs.length, declared }] });
  }
  // A worker's folder may have any name.
  const scratch = mkdtempSync(path.join(tmpdir(), "synod-sql-[1]*'a=b-"));
  const context = { folder: path.join(scratch, 'sql'), fileSystem: localFiles, limits, progress: new Progress(report) };
  const result: object[] = [];
  try {
    for await (const rows of runQuery({ text, values, tables: specs, writesRecords, announce }, messages, context)) {
      result.push(...rows);
      onRows?.();
    }
    return result as Record<string, unknown>[];
  } finally {
    const left = readdirSync(scratch);
    rmSync(scratch, { recursive: true });
    expect(left).toEqual([]);
  }
}

/** Writes the result of a query into a Parquet file, with a DuckDB that is not locked. */
export async function writeParquet(file: string, select: string, options = ''): Promise<void> {
  const settings = { autoinstall_known_extensions: 'false', autoload_known_extensions: 'false' };
  const instance = await loadDuckDb().DuckDBInstance.create(':memory:', settings);
  const connection = await instance.connect();
  await connection.runAndReadAll(`COPY (${select}) TO ${literal(file)} (FORMAT parquet${options})`);
  connection.closeSync();
  instance.closeSync();
}

/** Returns the failure of an attempt as `kind: message`. */
export async function failureOf(run: Promise<unknown>): Promise<string> {
  const error = (await run.then(
    (rows) => Promise.reject(new Error(`no failure, but ${String(JSON.stringify(rows)).slice(0, 200)}`)),
    (thrown: unknown) => thrown,
  )) as Error & { failure?: { kind: string } };
  return `${error.failure?.kind}: ${error.message}`;
}
