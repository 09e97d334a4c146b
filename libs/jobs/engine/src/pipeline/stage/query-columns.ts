// The columns of a query reach a `write` that names none. If the write has a stage of its own, they travel in the manifest of the scratch
// data, which every task of that stage can read, even if the query has found no row.
import type { Attempt } from '../../attempt/attempt';
import { badInput } from '../../attempt/failure';
import { areColumns, readManifest } from '../../manifest/output-manifest';
import type { Results } from '../../output/results';
import type { StageSettings } from '../../settings/stages';
import { checkPartitions, type Column } from '../../settings/table';
import { hasQueryColumns } from '../plan/known-columns';
import type { Step, WriteStep } from '../plan/steps';

/** Reports whether the results of a stage must carry the columns of a query. */
export function carriesColumns(steps: readonly Step[], stage: StageSettings): boolean {
  if (stage.write !== undefined) return waitsForColumns(steps[stage.write]!);
  const [feed, ...others] = Object.values(stage.feeds);
  const mapped = others.length === 0 ? feed!.steps.at(-1) : undefined;
  const last = stage.shuffle === undefined ? mapped : (stage.steps.at(-1) ?? stage.shuffle);
  return last !== undefined && hasQueryColumns(steps[last]!) && steps.some(waitsForColumns);
}

/** Returns the columns that the stage before has announced for the split of a map attempt. */
export async function inheritedColumns({ split, fileSystem }: Attempt): Promise<readonly Column[] | undefined> {
  return split?.kind === 'files'
    ? (await readManifest(fileSystem, Buffer.from(split.folder)))?.queryColumns
    : undefined;
}

/** Checks the columns of a query, and gives them to the results of a stage. */
export function announceTo(
  results: Results,
  write: WriteStep | undefined,
  columns: readonly Column[] | undefined,
): void {
  const table = write?.writing.outputTable;
  if (columns === undefined || !areColumns(columns)) {
    if (table?.fromQuery !== true) return;
    throw badInput(`the columns of the query cannot be those of ${write!.name}; give each a name of its own with AS`);
  }
  try {
    if (table !== undefined) checkPartitions(table, columns);
  } catch (error) {
    throw badInput(`in the output ${write!.name}, ${(error as Error).message}`);
  }
  results.announce(columns);
}

function waitsForColumns(step: Step): boolean {
  const table = step.kind === 'write' ? step.writing.outputTable : undefined;
  return table !== undefined && table.columns === undefined && hasQueryColumns(step.from[0]!);
}
