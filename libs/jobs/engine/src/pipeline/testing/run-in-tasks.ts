import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { localFiles } from '@synod/files';
import type { Pipeline } from '../../api/pipeline';
import type { Finished } from '../../attempt/orders';
import type { StorePort } from '../../attempt/store-port';
import { writeFiles } from '../../input/local-input';
import { inTemporaryFolder, runTasks } from '../../local/local-tasks';
import type { JobSettings } from '../../settings/settings';
import { sharedSettings, stepsOf } from '../plan/definition';
import { planStages, type StageDescription } from '../plan/planner';
import type { ReadStep, WriteStep } from '../plan/steps';
import { decodeRow, encodeRow } from '../rows/row-json';
import { stageProgram } from '../stage/stage-program';

/** Division of each stage into tasks. */
export interface Division {
  readonly rowsPerSplit: number;
  readonly partitions: number;
  /** Size at which tables spill to disk. */
  readonly memoryBytes?: number | undefined;
  /** Whether each record has a call of its own, as after a crash. */
  readonly careful?: boolean;
}

/**
 * Runs a pipeline with many tasks in each stage. Returns the rows of each output, and the reports of all tasks.
 * @param stages by default those of the present planner
 */
export function runInTasks(
  pipeline: Pipeline,
  inputs: Readonly<Record<string, readonly unknown[]>>,
  { rowsPerSplit, partitions, memoryBytes, careful = false }: Division,
  stages: readonly StageDescription[] = planStages(stepsOf(pipeline, {}, 0), sharedSettings(pipeline), 0),
): Promise<{ outputs: Record<string, unknown[]>; reports: Finished[] }> {
  const steps = stepsOf(pipeline, {}, 0);
  const reads = new Set(steps.filter(({ kind }) => kind === 'read').map(({ id }) => id));
  return inTemporaryFolder(async (root) => {
    const linesByStage = new Map<string, string[]>();
    const result = { outputs: {} as Record<string, unknown[]>, reports: [] as Finished[] };
    for (const { name, inputs: places, settings: own, reducers } of stages) {
      const [folder, stage] = [path.join(root, name), own.stage!];
      mkdirSync(folder);
      const splits = Object.entries(places).flatMap(([source, place]) => {
        const lines =
          'stage' in place
            ? linesByStage.get(place.stage)!
            : inputs[(steps[stage.feeds[source]!.read!] as ReadStep).name]!.map(encodeRow);
        return Array.from({ length: Math.ceil(lines.length / rowsPerSplit) }, (_, at) => {
          const text = lines.slice(at * rowsPerSplit, (at + 1) * rowsPerSplit).join('\n');
          return { ...writeFiles(path.join(folder, source), [[`rows-${at}`, Buffer.from(text)]]), source };
        });
      });
      const asText = Object.fromEntries(Object.keys(places).map((source) => [source, { format: 'text' }]));
      const settings = {
        ...own,
        inputs: asText,
        outputFormat: 'text',
        outputTable: undefined,
      } as unknown as JobSettings;
      const parts: string[] = [];
      const plan = {
        ...{ settings, splits, folder, partitions: reducers ?? partitions },
        program: stageProgram(steps, stage, { reads, output: 'scratch' }),
        placeFile: careful ? path.join(folder, 'place') : undefined,
        outputOf: (at: number) => ({ kind: 'file', path: (parts[at] = path.join(folder, `part-${at}`)) }) as const,
      };
      result.reports.push(
        ...(await runTasks(plan, { store: {} as StorePort, fileSystem: localFiles, report() {}, memoryBytes })),
      );
      const lines = parts.flatMap((part) => readFileSync(part, 'utf8').split('\n').slice(0, -1));
      linesByStage.set(name, lines);
      if (stage.write !== undefined) result.outputs[(steps[stage.write] as WriteStep).name] = lines.map(decodeRow);
    }
    return result;
  });
}
