import { existsSync, statSync } from 'node:fs';
import { link, mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { prepareProgram } from '@synod/engine';
import type { JobRequest, JobStatus, Synod } from '@synod/sdk';
import { FILES, storeText, writeOrders, writeRecords, writeText } from './inputs';
import { type Peers, PROGRAMS } from './peers';
import type { Race } from './race';
import type { S3Input } from './s3-input';
import type { SynodJobs } from './synod-jobs';

export const S3_ROWS = ['text from S3, processor', 'CSV from S3, processor'];
const TINY_BYTES = 1_000;
const USER_WORD_COUNT = path.join(PROGRAMS, 'wordcount-job.mjs');
const USER_REVENUE = path.join(PROGRAMS, 'revenue-job.mjs');
const BATCH_REVENUE = path.join(PROGRAMS, 'revenue-batch-job.mjs');
const DAILY_REVENUE = path.join(PROGRAMS, 'revenue-by-day-job.mjs');
const REVENUE_COLUMNS = { columns: ['city', 'cents'] };

export interface Setup {
  readonly synod: Synod;
  readonly jobs: SynodJobs;
  readonly peers: Peers;
  /** S3 server, if its rows are wanted and can run. */
  readonly s3: S3Input | undefined;
  /** Folder for the generated inputs. */
  readonly folder: string;
  /** Size of each large input. */
  readonly bytes: number;
}

/** Returns one function for each row of the benchmark table, by row name. Each function generates the input for its row. */
export function jobRows({ synod, jobs, peers, folder, bytes, s3 }: Setup): Record<string, () => Promise<Race>> {
  const { generated, orders, parquetOrders } = inputsOf({ peers, folder, bytes });
  const text = (): Promise<string> => generated('text', (input) => writeText(input, bytes));

  const againstDuckDb = async (program: 'wordcount' | 'index'): Promise<Race> => {
    const input = await text();
    return { runners: [jobs.runner({ ...wordCount(input), program }), ...peers.duckDb(program, input)] };
  };
  const revenue = async (
    input: string | undefined,
    settings: JobRequest['settings'] = {},
    file = USER_REVENUE,
    key?: string,
  ): Promise<Race> => {
    if (input === undefined) return { runners: [] };
    const program = await prepareProgram(file);
    return { runners: [jobs.processorRunner({ program, input, settings }), ...peers.duckDbRevenue(input, key)] };
  };
  const tiny = async (tasks: number, repeats: number): Promise<Race> => {
    const input = await generated(`tiny-${tasks}`, (target) => writeText(target, tasks * TINY_BYTES, tasks));
    return { runners: [jobs.runner({ ...wordCount(input), splitBytes: TINY_BYTES })], repeats };
  };
  const killing = async (chooseVictim: (job: JobStatus) => string | undefined): Promise<Race> => {
    const request = { ...wordCount(await text()), splitBytes: Math.ceil(bytes / FILES) };
    return { runners: [jobs.killing(request, chooseVictim), jobs.runner(request, 'no fault')] };
  };
  const fromS3 = async (input: string, jobOver: typeof wordCount): Promise<Race> => {
    if (s3 === undefined) return { runners: [] };
    return {
      runners: [jobs.processorRunner(jobOver(await s3.upload(input))), jobs.processorRunner(jobOver(input), 'files')],
    };
  };
  const stored = new Set<string>();
  const fromStore = async (valueBytes: number, jobOver = wordCount): Promise<Race> => {
    const [input, prefix] = [await text(), `text-${valueBytes}/`];
    if (!stored.has(prefix)) await storeText(synod, input, prefix, valueBytes);
    stored.add(prefix);
    const runners = [jobs.runner(jobOver(`store:${prefix}`)), jobs.runner(jobOver(input), 'files')];
    return { runners: runners.map((runner) => jobs.settled(runner)) };
  };

  return {
    'word count, user function': async () => {
      const input = await text();
      const program = await prepareProgram(USER_WORD_COUNT);
      return { runners: [jobs.runner({ program, input }), ...peers.plainNode(input), ...(await peers.dask(input))] };
    },
    'word count, built in': () => againstDuckDb('wordcount'),
    sort: async () => {
      const input = await generated('records', (target) => writeRecords(target, bytes));
      return { runners: [jobs.runner({ program: 'sort', input }), ...(await peers.gnuSort(input))], ordered: true };
    },
    'inverted index': () => againstDuckDb('index'),
    'sum of CSV, processor': async () => revenue(await orders()),
    'sum of CSV, named columns, processor': async () => revenue(await orders(), REVENUE_COLUMNS),
    'sum of Parquet, named columns, processor': async () => revenue(await parquetOrders(), REVENUE_COLUMNS),
    'sum of Parquet, mapBatch, processor': async () => revenue(await parquetOrders(), REVENUE_COLUMNS, BATCH_REVENUE),
    'sum of Parquet, mapBatch, four tasks, processor': async () => {
      const input = await parquetOrders();
      if (input === undefined) return { runners: [] };
      const request = {
        program: await prepareProgram(BATCH_REVENUE),
        input,
        splitBytes: Math.ceil(statSync(input).size / 4),
      };
      return { runners: [jobs.processorRunner(request), ...peers.duckDbRevenue(input)] };
    },
    'sum of Parquet by day, processor': async () =>
      revenue(await parquetOrders(), { columns: ['placed', 'cents'] }, DAILY_REVENUE, 'placed::DATE'),
    'sum of Parquet, no columns named, processor': async () => {
      const input = await parquetOrders();
      if (input === undefined) return { runners: [] };
      const request = { program: await prepareProgram(USER_REVENUE), input };
      return {
        runners: [
          jobs.processorRunner(request),
          jobs.processorRunner({ ...request, settings: REVENUE_COLUMNS }, 'named'),
        ],
      };
    },
    'tiny job': () => tiny(1, 20),
    '1,000 tiny tasks': () => tiny(1_000, 1),
    'worker killed': () => killing(({ workers }) => workers.find((worker) => worker.unfetchedMapOutputs > 0)?.nodeId),
    'master killed': () => killing(({ master }) => master),
    'text from S3, processor': async () => fromS3(await text(), wordCount),
    'CSV from S3, processor': async () => {
      const program = await prepareProgram(USER_REVENUE);
      return fromS3(await orders(), (input) => ({ program, input }));
    },
    // These rows come last, because the store keeps compacting after a load.
    'store, 64 KB values': () => fromStore(64_000),
    'store, 1 KB values': () => fromStore(1_000),
    'store, 1 KB, user function': async () => {
      const program = await prepareProgram(USER_WORD_COUNT);
      return fromStore(1_000, (input) => ({ program, input }));
    },
  };
}

/** Returns the peak memory of an executor in bytes, by row name. Each job sums ten copies of the input of the rows `sum of …`. */
export function memoryRows({ jobs, peers, folder, bytes }: Setup): Record<string, () => Promise<number | undefined>> {
  const { orders, parquetOrders } = inputsOf({ peers, folder, bytes });
  const tenfold = async (file: string | undefined): Promise<number | undefined> => {
    if (file === undefined) return undefined;
    const [input, output] = [`${file}-copies`, `${file}-sums`];
    await mkdir(input);
    for (let copy = 0; copy < 10; copy++) await link(file, path.join(input, `${copy}-${path.basename(file)}`));
    const program = await prepareProgram(USER_REVENUE);
    const peak = await jobs.executorMemory({ program, input, output, settings: REVENUE_COLUMNS });
    await rm(output, { recursive: true });
    return peak;
  };
  return {
    'executor memory, CSV ten times': async () => tenfold(await orders()),
    'executor memory, Parquet ten times': async () => tenfold(await parquetOrders()),
  };
}

/** Returns functions that write an input on first use, and return its path. */
function inputsOf({ peers, folder, bytes }: Pick<Setup, 'peers' | 'folder' | 'bytes'>) {
  const generated = async (name: string, write: (input: string) => Promise<void>): Promise<string> => {
    const input = path.join(folder, name);
    if (!existsSync(input)) await write(input);
    return input;
  };
  const orders = (): Promise<string> => generated('orders.csv', (input) => writeOrders(input, bytes));
  /** Returns undefined if DuckDB is not installed. */
  const parquetOrders = async (): Promise<string | undefined> => {
    const input = path.join(folder, 'orders.parquet');
    return existsSync(input) || (await peers.writeParquet(`FROM '${await orders()}'`, input)) ? input : undefined;
  };
  return { generated, orders, parquetOrders };
}

function wordCount(input: string): JobRequest {
  return { program: 'wordcount', input, settings: { words: 'whitespace' } };
}
