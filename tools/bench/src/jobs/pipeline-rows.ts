import { link, mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { prepareProgram } from '@synod/engine';
import type { JobRequest } from '@synod/sdk';
import { PROGRAMS } from './peers';
import type { Race, Runner } from './race';
import type { Setup } from './rows';
import { overFiles, Q1, Q3, roundedValues, type Tables, tpchTables } from './tpch';

const EXAMPLES = path.join(PROGRAMS, '../../../examples/pipelines');

/** Returns the rows that compare pipelines with jobs by hand, and with DuckDB. */
export function pipelineRows({ jobs, peers, folder, bytes }: Setup): Record<string, () => Promise<Race>> {
  const race = (runnersOf: (tables: Tables) => Runner[]) => async (): Promise<Race> => {
    const tables = await tpchTables(peers, folder, bytes);
    return { runners: tables === undefined ? [] : runnersOf(tables), compared: roundedValues };
  };
  const example = (name: string, params: object): Runner => ({
    name: 'Synod',
    run: async (output) => jobs.processorSeconds([await pipeline(path.join(EXAMPLES, name), { ...params, output })]),
  });
  const bySql = (query: string, tables: Partial<Tables>): Runner => ({
    name: 'Synod',
    run: async (output) =>
      jobs.seconds(await pipeline(path.join(PROGRAMS, 'sql-pipeline.mjs'), { query, tables, output })),
  });
  const q1ByHand = ({ items }: Tables): Runner => ({
    name: 'map with combine',
    run: async (output) => jobs.processorSeconds([{ program: await program('q1-job.mjs'), input: items, output }]),
  });
  const q3ByHand = ({ customers, orders, items }: Tables): Runner => ({
    name: 'three jobs',
    async run(output) {
      const [open, revenues] = [`${output}-open`, `${output}-revenues`];
      const seconds = await jobs.processorSeconds([
        { program: await program('q3-orders-job.mjs'), inputs: { customers, orders }, output: open },
        { program: await program('q3-revenue-job.mjs'), inputs: { open, items }, output: revenues },
        { program: await program('q3-top-job.mjs'), input: revenues, output, reducers: 1 },
      ]);
      await Promise.all([open, revenues].map((each) => rm(each, { recursive: true })));
      return seconds;
    },
  });
  return {
    'Q1 as a pipeline, processor': race((tables) => [example('q1.ts', { items: tables.items }), q1ByHand(tables)]),
    'Q3 as a pipeline, processor': race((tables) => [example('q3.ts', tables), q3ByHand(tables)]),
    'Q1 by SQL': race((tables) => [bySql(Q1, { items: tables.items }), ...peers.duckDbRows(overFiles(Q1, tables))]),
    'Q3 by SQL': race((tables) => [bySql(Q3, tables), ...peers.duckDbRows(overFiles(Q3, tables))]),
  };
}

/** Returns the peak memory of an executor in a join where one key has 90 % of the items, by row name. */
export function joinMemoryRows({
  jobs,
  peers,
  folder,
  bytes,
}: Setup): Record<string, () => Promise<number | undefined>> {
  const peak = (copies: number, side: 'left' | 'right') => async (): Promise<number | undefined> => {
    const tables = await tpchTables(peers, folder, bytes);
    if (tables === undefined) return undefined;
    const [items, output] = [path.join(folder, 'item-copies'), path.join(folder, 'joined')];
    await mkdir(items);
    for (let copy = 0; copy < copies; copy++) await link(tables.items, path.join(items, `${copy}.parquet`));
    const params = { items, orders: tables.orders, side, output };
    const peakBytes = await jobs.executorMemory(
      await pipeline(path.join(PROGRAMS, 'skewed-join-pipeline.mjs'), params),
    );
    await Promise.all([items, output].map((each) => rm(each, { recursive: true })));
    return peakBytes;
  };
  return {
    'executor memory, skewed join': peak(1, 'left'),
    'executor memory, skewed join ten times': peak(10, 'left'),
    'executor memory, join skewed on the right': peak(1, 'right'),
    'executor memory, join skewed on the right ten times': peak(10, 'right'),
  };
}

function program(name: string): Promise<JobRequest['program']> {
  return prepareProgram(path.join(PROGRAMS, name));
}

async function pipeline(file: string, params: Record<string, unknown>): Promise<JobRequest> {
  return { program: await prepareProgram(file, { params }), params };
}
