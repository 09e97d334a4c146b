import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';
import { filesOf } from './inputs';
import { type Runner, secondsOf } from './race';

export const PROGRAMS = path.resolve(__dirname, '../../../tools/bench/programs');
/** Path of Debian's Python interpreter, which can import Dask from the package python3-distributed. */
const PYTHON = '/usr/bin/python3';
const execute = promisify(execFile);

/** SQL queries over the table `words (word, filename)`. */
const QUERIES = {
  wordcount: 'SELECT word, count(*) FROM words GROUP BY word',
  index: `SELECT word, array_to_string(list_sort(list(parse_filename(filename))), ',')
          FROM (SELECT DISTINCT word, filename FROM words) GROUP BY word`,
};

/** Line with a space for each other character that ends a word in Synod. Of the ways to write that, this is DuckDB's quickest. */
const SPACED_LINE = `CASE WHEN ${[9, 11, 12, 13].map((code) => `contains(line, chr(${code}))`).join(' OR ')}
  THEN regexp_replace(line, '[\\t-\\r]', ' ', 'g') ELSE line END`;

/** Types for the parts of `@duckdb/node-api` that the benchmark uses. The package is large, so the workspace does not depend on it. */
interface DuckDb {
  readonly DuckDBInstance: {
    create(
      file: string,
      options: Record<string, string>,
    ): Promise<{ connect(): Promise<{ run(sql: string): Promise<unknown>; closeSync(): void }>; closeSync(): void }>;
  };
}

/** Other systems that compute the same outputs. Each method returns an empty list if its system is not installed. */
export class Peers {
  constructor(private readonly say: (text: string) => void) {}

  plainNode(input: string): Runner[] {
    const script = path.join(PROGRAMS, 'wordcount-node.mjs');
    const runner = intoFile('plain Node', (file) => secondsOf(() => execute(process.execPath, [script, input, file])));
    return [{ ...runner, once: true }];
  }

  async dask(input: string): Promise<Runner[]> {
    if ((await outputOf(PYTHON, ['-c', 'import distributed'])) === undefined) return this.missing('Dask');
    const script = path.join(PROGRAMS, 'wordcount-dask.py');
    const runner = intoFile('Dask', async (file) => Number((await execute(PYTHON, [script, input, file])).stdout));
    return [{ ...runner, once: true }];
  }

  async gnuSort(input: string): Promise<Runner[]> {
    if ((await outputOf('sort', ['--version']))?.includes('GNU') !== true) return this.missing('GNU sort');
    const command = ['LC_ALL=C', 'sort', '--parallel=2', '--buffer-size=25%', ...(await filesOf(input))];
    return [intoFile('GNU sort', (file) => secondsOf(() => execute('env', [...command, '-o', file])))];
  }

  duckDb(query: keyof typeof QUERIES, input: string): Runner[] {
    const lines = `read_csv('${input}/*', columns = {line: 'VARCHAR'}, header = false, auto_detect = false, filename = true)`;
    const words = `FROM (SELECT unnest(string_split(${SPACED_LINE}, ' ')) AS word, filename FROM ${lines}) WHERE word <> ''`;
    return this.duckDbRunner(`WITH words AS (${words}) ${QUERIES[query]}`, secondsOf);
  }

  /** Sums the cents of each city, or of each value of another expression, in a CSV or Parquet file. The runner measures processor time. */
  duckDbRevenue(file: string, key = 'city'): Runner[] {
    return this.duckDbRunner(`SELECT ${key}, sum(cents) FROM '${file}' GROUP BY 1`, processorSecondsOf);
  }

  /** Returns a runner that writes the rows of a query as JSON lines. */
  duckDbRows(query: string): Runner[] {
    const library = this.duckDbLibrary();
    if (library === undefined) return [];
    return [intoFile('DuckDB', (file) => runSql(library, `COPY (${query}) TO '${file}' (FORMAT json)`, secondsOf))];
  }

  /** Writes the rows of a query as Parquet, with DuckDB's default settings. Returns false if DuckDB is not installed. */
  async writeParquet(query: string, parquet: string): Promise<boolean> {
    const library = this.duckDbLibrary();
    if (library !== undefined) await runSql(library, `COPY (${query}) TO '${parquet}'`, secondsOf);
    return library !== undefined;
  }

  private duckDbRunner(query: string, measure: typeof secondsOf): Runner[] {
    const library = this.duckDbLibrary();
    if (library === undefined) return [];
    return [
      intoFile('DuckDB', (file) =>
        runSql(library, `COPY (${query}) TO '${file}' (DELIMITER '\t', HEADER false)`, measure),
      ),
    ];
  }

  private duckDbLibrary(): DuckDb | undefined {
    try {
      return createRequire(__filename)('@duckdb/node-api') as DuckDb;
    } catch {
      this.missing('DuckDB');
      return undefined;
    }
  }

  private missing(name: string): Runner[] {
    this.say(`  ${name} is not installed and is left out; see docs/reference/benchmarks.md`);
    return [];
  }
}

async function runSql(library: DuckDb, sql: string, measure: typeof secondsOf): Promise<number> {
  const database = await library.DuckDBInstance.create(':memory:', { threads: '2' });
  const connection = await database.connect();
  const seconds = await measure(() => connection.run(sql));
  connection.closeSync();
  database.closeSync();
  return seconds;
}

/** Returns the processor time that all threads of this process spend during some work. */
async function processorSecondsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}

/** Returns a runner for a competing system that writes a single file. */
function intoFile(name: string, write: (file: string) => Promise<number>): Runner {
  return {
    name,
    run: async (output) => {
      await mkdir(output);
      return write(path.join(output, 'part-0'));
    },
  };
}

/** Returns the standard output of a command; undefined if the command fails. */
function outputOf(command: string, args: readonly string[]): Promise<string | undefined> {
  return execute(command, args).then(
    ({ stdout }) => stdout,
    () => undefined,
  );
}
