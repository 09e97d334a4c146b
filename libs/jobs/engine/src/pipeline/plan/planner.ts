// Divides the steps of a pipeline into stages. Source: Chambers et al., "FlumeJava", PLDI 2010, §4.
//
//   read ─ filter ─┐                                 stage 1: filter runs in the map tasks,
//                  join ─ map ─ aggregate ─ write             and map in the reduce tasks
//   read ──────────┘                                 stage 2: reads the scratch data of stage 1, and writes the output
//
// Each shuffle is one stage. Rows that several steps take are written once, and read by each.
import { FORMATS, SynodError } from '@synod/runtime';
import type { JobDescription } from '../../settings/definition';
import type { JobSettings } from '../../settings/settings';
import type { Feed, StepId } from '../../settings/stages';
import { checkPlaces } from './places';
import {
  graphHash,
  isRowStep,
  isShuffle,
  type ReadStep,
  type ShuffleStep,
  type Step,
  usesOf,
  type WriteStep,
} from './steps';

export const STAGES_MAX = 100;
/** Maximum number of inputs of a job, and so of a stage. */
const FEEDS_MAX = 32;

/** One stage of a pipeline: a job that shares the pipeline's program. Paths appear exactly as the user wrote them. */
export interface StageDescription {
  /** Name that is unique in the pipeline, such as `2-join`. */
  readonly name: string;
  /** Settings without those that the submitter adds to any job: `params`, `namespace` and `outputCollection`. */
  readonly settings: JobSettings;
  readonly inputs: Readonly<Record<string, NonNullable<JobDescription['input']> | { readonly stage: string }>>;
  /** Absent if the rows go to later stages. */
  readonly output?: NonNullable<JobDescription['output']>;
  /** Number of reduce tasks, if the stage needs a certain number. It overrides the submitter's choice. */
  readonly reducers?: number;
}

/** Rows on their way into a stage: their source, and the steps that run on each. */
interface Path {
  /** Step that reads an input, or the name of an earlier stage. */
  readonly source: ReadStep | string;
  readonly steps: readonly StepId[];
}

/** Shuffle, with the steps that run in its reduce tasks. */
interface Reduction {
  readonly shuffle: ShuffleStep;
  readonly steps: readonly StepId[];
}

/**
 * Returns the stages of a pipeline, each after those that it reads. Leaves out the steps that lead to no output.
 * @param settings settings that all stages share
 * @throws {SynodError} `invalid-argument` if the pipeline has no output, a cycle or too many stages
 */
export function planStages(steps: readonly Step[], settings: JobSettings, timeMs: number): StageDescription[] {
  const writes = steps.filter((step) => step.kind === 'write');
  if (writes.length === 0) refuse('the pipeline has no output; call write on some rows');
  checkPlaces(steps);
  const planner = new Planner(steps, settings, timeMs);
  for (const write of writes) planner.output(write);
  const { stages } = planner;
  if (stages.length > STAGES_MAX)
    refuse(
      `the pipeline needs ${stages.length} stages, more than ${STAGES_MAX}; each aggregate, top, sorted, distinct, join and sql is one, so run fewer rounds`,
    );
  return stages;
}

class Planner {
  readonly stages: StageDescription[] = [];
  private readonly graph: string;
  /** Number of uses of each step that leads to an output. */
  private readonly uses: ReadonlyMap<Step, number>;
  /** Name of the stage that writes a step's rows as scratch data. */
  private readonly scratch = new Map<Step, string>();

  constructor(
    steps: readonly Step[],
    private readonly settings: JobSettings,
    private readonly timeMs: number,
  ) {
    this.graph = graphHash(steps);
    this.uses = usesOf(steps);
  }

  output(write: WriteStep): void {
    const rows = write.from[0]!;
    // Writes into the store are visible at once. They therefore wait until the shuffle has succeeded for all keys.
    const reduction = 'folder' in write.place && this.canFuse(rows) ? this.reductionOf(rows) : undefined;
    if (reduction === undefined) this.addStage([this.pathsOf(rows)], undefined, write);
    else this.addShuffle(reduction, write);
  }

  /** Returns the ways on which the rows of a step reach a later step. */
  private pathsOf(step: Step): Path[] {
    if (step.kind === 'read') return [{ source: step, steps: [] }];
    const reduction = this.reductionOf(step);
    if (reduction === undefined && this.uses.get(step) === 1) return this.pathsThrough(step);
    if (!this.scratch.has(step))
      this.scratch.set(step, reduction ? this.addShuffle(reduction) : this.addStage([this.pathsThrough(step)]));
    return [{ source: this.scratch.get(step)!, steps: [] }];
  }

  /** Returns the ways into a union or a step on rows, continued through that step. */
  private pathsThrough(step: Step): Path[] {
    const paths = step.from.flatMap((from) => this.pathsOf(from));
    return isRowStep(step) ? paths.map(({ source, steps }) => ({ source, steps: [...steps, step.id] })) : paths;
  }

  /** Returns the shuffle in whose reduce tasks a step can run; undefined if there is none. */
  private reductionOf(last: Step): Reduction | undefined {
    const steps: StepId[] = [];
    let step = last;
    for (; isRowStep(step) && this.canFuse(step.from[0]!); step = step.from[0]!) steps.unshift(step.id);
    return isShuffle(step) ? { shuffle: step, steps } : undefined;
  }

  /** Reports whether the step after `step` may run in a reduce task. There, a bad row would be skipped with all rows of its key. */
  private canFuse(step: Step): boolean {
    return this.uses.get(step) === 1 && this.settings.skippedMax === 0;
  }

  private addShuffle(reduction: Reduction, write?: WriteStep): string {
    const sides = reduction.shuffle.from.map((from) => this.pathsOf(from));
    return this.addStage(sides, reduction, write);
  }

  private addStage(sides: readonly Path[][], reduction?: Reduction, write?: WriteStep): string {
    const { shuffle, steps = [] } = reduction ?? {};
    const paths = sides.flatMap((own, side) => own.map((path) => ({ ...path, side })));
    if (paths.length > FEEDS_MAX)
      refuse(`a step takes ${paths.length} inputs, more than ${FEEDS_MAX}; let one read name several files`);
    const byInput = <T>(convert: (path: (typeof paths)[number]) => T): Record<string, T> =>
      Object.fromEntries(paths.map((path, at) => [`input${at + 1}`, convert(path)]));
    const feeds = byInput(({ source, ...feed }): Feed =>
      typeof source === 'string' ? feed : { ...feed, read: source.id },
    );
    const ends = { ...(shuffle && { shuffle: shuffle.id }), ...(write && { write: write.id }) };
    const name = `${this.stages.length + 1}-${shuffle?.kind ?? write?.kind ?? 'map'}`;
    this.stages.push({
      name,
      inputs: byInput(({ source }) => (typeof source === 'string' ? { stage: source } : source.place)),
      ...(write && { output: write.place }),
      ...(shuffle && hasOneGroup(shuffle) && { reducers: 1 }),
      settings: {
        ...this.settings,
        ...write?.writing,
        inputs: byInput(({ source, side }) =>
          typeof source === 'string' ? { format: 'text' } : readingOf(source, shuffle, side),
        ),
        mapOnly: shuffle === undefined,
        stage: { format: FORMATS.pipelineStages, graph: this.graph, timeMs: this.timeMs, feeds, steps, ...ends },
      },
    });
    return name;
  }
}

function readingOf(read: ReadStep, shuffle: ShuffleStep | undefined, side: number): Partial<JobSettings> {
  const { reading, place, types } = read;
  const isTable = shuffle?.kind === 'sql' && shuffle.from[side] === read && 'files' in place;
  // Typed columns may need a conversion, for which the map tasks read the rows.
  return isTable && types === undefined && reading.invalidUtf8 !== 'replace'
    ? { ...reading, passesParquet: true }
    : reading;
}

function hasOneGroup(step: ShuffleStep): boolean {
  return step.kind === 'sql' || ('key' in step && step.key === undefined);
}

function refuse(message: string): never {
  throw new SynodError('invalid-argument', message);
}
