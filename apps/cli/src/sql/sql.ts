import { Command, Option } from 'commander';
import { prepareQuery } from '@synod/engine';
import { SynodError, UNLIMITED } from '@synod/runtime';
import { type Client, type JobStatus, lastOf } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { resultText, statusText } from '../jobs/job-text';
import { repeated } from '../security/repeated';
import { type EndpointOptions, withClient, withNamespace } from '../session';
import { print, withProgress } from '../terminal';
import { parseSize } from '../units';
import { fetchRows, newPassage, removeRows, VIA } from './passage';
import { rowText } from './row-text';
import { placeOf, type QueryOutput, tablesOf, valuesOf } from './sql-arguments';

interface Options extends EndpointOptions {
  readonly table?: readonly string[];
  readonly read?: readonly string[];
  readonly param?: readonly string[];
  readonly json?: boolean;
  readonly csv?: boolean;
  readonly escapeFormulas: boolean;
  readonly output?: string;
  readonly format?: (typeof FORMATS)[number];
  readonly partitionBy?: readonly string[];
  readonly replace?: boolean;
  readonly merge?: boolean;
  readonly dropFields?: true;
  readonly raw?: true;
  readonly via?: string;
  readonly memory?: number;
}

const FORMATS = ['jsonl', 'csv', 'parquet'] as const;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];

const HELP = `
Repeat a table's name to give it more paths. A table from store:PREFIX has the columns key and value, parsed as JSON.
If an error asks for an option such as input.skipLines, pass it as --read NAME='{"skipLines":2}'.

With --json and --csv, times are ISO 8601 text, and bytes are base64.
A collection as --output must be empty or a table of the query, unless you add --merge or --replace.

Without --output, the rows wait at --via until they are printed. They stay there if the command is killed.
Name another place if you may not write there, or if the namespace is full.

Examples:
  synod sql 'SELECT status, count(*) AS n FROM orders GROUP BY status' --table orders
  synod sql 'FROM sales WHERE cents >= $min' --table sales='data/*.csv' --param min=100 --output large --format parquet
  synod sql 'DESCRIBE sales' --table sales=sales.csv --read sales='{"types":{"zip":"string?"}}'`;

export function sqlCommand(): Command {
  return withNamespace(new Command('sql'))
    .description('Run a query over collections and files, with DuckDB on one worker. Ctrl-C cancels it.')
    .argument('<query>', 'one SELECT statement')
    .option(
      '--table <table>',
      'a collection, or NAME=FILES, NAME=collection:OTHER or NAME=store:PREFIX; may be repeated',
      repeated,
    )
    .option(
      '--read <name=json>',
      `options for reading a table, as in a pipeline's read: NAME='{"delimiter":";"}'; may be repeated`,
      repeated,
    )
    .option(
      '--param <name=value>',
      'value of $name: a number, true, false, null, "text", or else text as it is; may be repeated',
      repeated,
    )
    .addOption(new Option('--json', 'one JSON object for each row').conflicts(['csv', 'output']))
    .addOption(new Option('--csv', 'CSV with a header').conflicts('output'))
    .option('--no-escape-formulas', 'in CSV, put no apostrophe before text that a spreadsheet would run')
    .option('--output <place>', 'a folder or collection:NAME, instead of printing the rows')
    .addOption(new Option('--format <format>', 'format of the files of --output (default: jsonl)').choices(FORMATS))
    .option('--partition-by <column>', 'a subfolder of --output for each value of a column; may be repeated', repeated)
    .addOption(new Option('--replace', 'replace an earlier output, and leave none of its rows').conflicts('merge'))
    .option('--merge', 'write into a collection that has records; rows replace the records with their keys')
    .option('--drop-fields', 'let rows erase fields of the records that they replace, in a table of the query')
    .option('--raw', "write rows that do not fit the collection's shape, or without its derive")
    .addOption(
      new Option(
        '--via <place>',
        `store:PREFIX or a shared folder, where the rows wait until they are printed (default: ${VIA})`,
      ).conflicts('output'),
    )
    .option('--memory <size>', "limits.memoryMb of the query, such as 8GiB (default: the worker's)", parseSize)
    .addHelpText('after', HELP)
    .action(run);
}

async function run(text: string, options: Options): Promise<void> {
  const { table = [], read, param = [], memory, merge, replace } = options;
  const output = outputOf(options);
  const program = prepareQuery(
    { text, tables: tablesOf(table, read), values: valuesOf(param), output, isPrinted: options.output === undefined },
    memory === undefined ? {} : { memoryMb: Math.ceil(memory / 2 ** 20) },
  );
  if (options.output !== undefined) {
    const job = await withClient(options, (client) =>
      untilSignal(async (signal) => endOf(client, await client.masters.submit({ program, merge, replace }), signal)),
    );
    process.stdout.write(resultText(job));
    return;
  }
  const { rows, leftover } = await withClient(options, (client) =>
    untilSignal(async (signal) => {
      const jobId = await client.masters.submit({ program }).catch(adviseVia);
      try {
        const fetched = await fetchRows(client, await endOf(client, jobId, signal).catch(adviseVia), output, signal);
        return { rows: fetched, leftover: await removeRows(client, output) };
      } catch (cause) {
        const failure = await removeRows(client, output);
        throw failure === undefined ? cause : new Error(`${(cause as Error).message}; ${failure.message}`, { cause });
      }
    }),
  );
  const csv = options.escapeFormulas ? 'csv' : 'raw-csv';
  const format = options.json === true ? 'json' : options.csv === true ? csv : 'table';
  for await (const page of rowText(rows, format)) await print(page);
  if (leftover !== undefined) throw leftover;
}

/** Runs `work` with a signal that Ctrl-C aborts, so that the work can clean up. */
async function untilSignal<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const stop = new AbortController();
  const abort = (): void => stop.abort(new Error('the query was cancelled'));
  for (const name of SIGNALS) process.once(name, abort);
  try {
    return await work(stop.signal);
  } finally {
    for (const name of SIGNALS) process.off(name, abort);
  }
}

/** Adds advice to a refusal. A user who only wants to read does not expect that printed rows are written first. */
function adviseVia(cause: unknown): never {
  // The failure of a job has no details.
  const isRefusal = ({ kind, message }: SynodError): boolean =>
    kind === 'permission-denied' || message.includes('has used up its quota');
  if (!(cause instanceof SynodError) || !isRefusal(cause)) throw cause;
  const advice =
    'printed rows pass through the place of --via, so that must be a prefix or a folder that you may write';
  throw new SynodError(cause.kind, `${cause.message}; ${advice}`, { ...cause.details, cause });
}

/** Returns the place to which the query writes. Refuses an option that would have no effect there. */
function outputOf(options: Options): QueryOutput {
  const { output: place, format, partitionBy, replace, merge, dropFields, raw, escapeFormulas } = options;
  const stored = place === undefined ? undefined : placeOf(place);
  if (place === '' || (stored && 'store' in stored)) throw new UsageError('--output takes a folder or collection:NAME');
  if (stored === undefined) refuseFlags({ merge, 'drop-fields': dropFields, raw }, '--output collection:NAME');
  if (place === undefined || stored !== undefined)
    refuseFlags({ format, 'partition-by': partitionBy }, '--output FOLDER');
  if (place === undefined) {
    refuseFlags({ replace }, '--output');
    return newPassage(options.via);
  }
  if (stored !== undefined) return { ...stored, ...(dropFields && { dropFields }), ...(raw && { raw }) };
  return {
    folder: place,
    format: format ?? 'jsonl',
    ...(partitionBy && { partitionBy }),
    ...(format === 'csv' && !escapeFormulas && { escapeFormulas }),
  };
}

function refuseFlags(flags: Readonly<Record<string, unknown>>, needed: string): void {
  for (const [flag, value] of Object.entries(flags))
    if (value !== undefined) throw new UsageError(`--${flag} is only for ${needed}`);
}

/** Waits until a job has succeeded. A signal cancels the job, and the wait goes on until it has ended. */
function endOf({ masters }: Client, jobId: string, signal: AbortSignal): Promise<JobStatus> {
  const lost = new AbortController();
  const cancel = (): void =>
    void masters
      .cancel(jobId)
      .catch((error: Error) => lost.abort(new Error(`job ${jobId} may still be running; ${error.message}`)));
  if (signal.aborted) cancel();
  signal.addEventListener('abort', cancel);
  return withProgress('starting', (update) =>
    lastOf(masters.watch(jobId, { ...UNLIMITED, signal: lost.signal }), (job) => update(job.progress, statusText(job))),
  ).finally(() => signal.removeEventListener('abort', cancel));
}
