import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { LINE_SEPARATORS } from '@synod/mapreduce';
import type { JobDefinition } from '../api/job';
import type { PackedFile } from './packed-files';
import type { Demand } from '../input/projection';
import type { Program } from '../programs/program';
import { checkedDefinition, foldsColumns } from '../settings/definition';
import { badInput } from '../attempt/failure';
import { AsyncMap } from './async-map';
import { describeThrown } from '../values/errors';
import { jobContext } from './job-context';
import { mapBatches, mapRecords, type MapRun } from './map';
import { resultOutbox, ShuffleOutbox } from './outboxes';
import { combinerOf, reduceAll } from './reduce';
import { Stage } from './stage';

/** Number of Parquet rows in a batch that is emitted by columns. The more rows share a key, the fewer pairs remain. */
const COLUMN_BATCH_ROWS = 65_536;

/**
 * Converts a user's job into the form that the engine runs.
 * @param exported default export of the program
 * @throws {SynodError} `invalid-argument` if the export is not a valid job
 */
export function userProgram(exported: unknown, sideFiles: readonly PackedFile[] = []): Program {
  const job = checkedDefinition(exported);
  const { combine, reduce } = job;
  const context: NonNullable<Program['context']> = (order, ports) => jobContext(job, sideFiles, order, ports);
  const demand = (): Demand => ({ batchRows: foldsColumns(job) ? COLUMN_BATCH_ROWS : undefined });
  if (reduce === undefined) {
    return {
      context,
      demand,
      kind: 'map-only',
      separators: LINE_SEPARATORS,
      map: (input, results, attempt) =>
        mapAll(job, { input, results, stage: new Stage(attempt, resultOutbox(results)) }),
    };
  }
  const fold = typeof reduce === 'function' ? 'list' : reduce;
  return {
    context,
    demand,
    kind: 'map-reduce',
    separators: LINE_SEPARATORS,
    fold,
    combiner: (attempt) => combine && combinerOf(combine, attempt),
    map: (input, collector, attempt) =>
      mapAll(job, { input, stage: new Stage(attempt, new ShuffleOutbox(collector, fold, attempt.settings)) }),
    reduce: (sorter, results, attempt) => reduceAll(reduce, { sorter, results, attempt }),
  };
}

async function mapAll(job: JobDefinition, run: MapRun): Promise<void> {
  if (job.map === undefined) await mapBatches(job.mapBatch, run);
  else if (run.stage.attempt.settings.asynchronous) await new AsyncMap(job.map, run).run();
  else await mapRecords(job.map, run);
  run.stage.finish();
}

/** Runs the top-level code of a bundle, and returns the default export. */
export function loadBundle(path: string): unknown {
  try {
    const module = createRequire(__filename)(path) as { default?: unknown } | null;
    return module?.default ?? module;
  } catch (error) {
    // A bundle that cannot be read is a fault of the machine.
    if (!existsSync(path) || (error as NodeJS.ErrnoException | undefined)?.path === path) throw error;
    const { text, source } = describeThrown(error);
    throw badInput(`the program does not load: ${text}${source === undefined ? '' : ` (${source})`}`);
  }
}
