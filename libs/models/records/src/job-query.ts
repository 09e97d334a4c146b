// A job divides a query at positions of its plan. Any ascending cuts give each match to exactly one part, so estimates only affect the
// parts' sizes.
import type { Row } from '@synod/messages';
import { CollectionReader } from './collection-reader';
import { parseCondition } from './conditions/condition-json';
import type { Definition } from './definition';
import { naming } from './field-error';
import type { Layout } from './layout';
import { type Choice, chosenPlan, planOf } from './plans/planner';
import { type Position, unsortedPosition } from './plans/positions';
import type { Query } from './plans/query';
import { runsOf } from './plans/runs';
import { Execution } from './queries/execution';
import type { RowView } from './row-view';
import { recordShapeOf } from './shape/record-shape';
import { ShapeCheck } from './shape/shape-check';

/** Matches of a plan that lie after one position, up to and including another. An empty position is no limit. */
export interface QueryPart {
  readonly choice: Choice;
  readonly after: Position;
  readonly through: Position;
}

/** Keys among which a plan reads. */
export interface QuerySpan {
  readonly start: Buffer;
  readonly end: Buffer;
  readonly isIndex: boolean;
  positionOf(key: Buffer): Position;
  /** Reports whether the plan scans any key from `start` up to `end`. */
  scans(start: Buffer, end: Buffer): boolean;
}

/** Number of ranges of a plan above which each source gets one span for all its ranges. */
const SPANS_MAX = 64;
const STEP_RECORDS = 1_000;

/**
 * Plans the query of a job. Returns its spans in the order of their positions, without look-ups of single records.
 * @param unchecked fields of the condition that the collection's shape does not check
 */
export function planJobQuery(
  layout: Layout,
  definition: Definition,
  condition: string,
  unchecked: readonly string[] = [],
): { readonly choice: Choice; readonly spans: QuerySpan[] } {
  const query = jobQuery(condition);
  const shape = recordShapeOf(definition);
  const remedy = (path: string): string =>
    `for records that do not fit the schema, give the input unchecked: [${JSON.stringify(path)}], or pass --unchecked`;
  if (shape !== undefined)
    naming(layout.name, () => new ShapeCheck(shape, remedy, unchecked).condition(query.condition));
  const plan = planOf(layout, definition, query);
  const runs = runsOf(layout, plan, { reverse: false, after: undefined });
  const spans = runs.flatMap(({ source, sourceNumber, ranges }) => {
    const scanned = ranges.filter(({ isPoint }) => !isPoint);
    const groups = scanned.length * runs.length > SPANS_MAX ? [scanned] : scanned.map((range) => [range]);
    return groups.map((group): QuerySpan => ({
      start: layout.keyAt(group[0]!.start),
      end: layout.keyAt(group.at(-1)!.end),
      isIndex: source.index !== undefined,
      positionOf: (key) => unsortedPosition(plan, sourceNumber, layout.placeOf(key)),
      scans(start, end) {
        const [low, high] = [layout.placeOf(start), layout.placeOf(end)];
        return group.some((range) => range.start < high && low < range.end);
      },
    }));
  });
  return { choice: plan.choice, spans };
}

/** Yields the records of a part, always in the same order. The nodes know no end of a part, so the last step may read beyond it. */
export async function* readQueryPart(
  view: RowView,
  layout: Layout,
  condition: string,
  { choice, after, through }: QueryPart,
): AsyncGenerator<Row[], void> {
  const plan = chosenPlan(await new CollectionReader(layout).definition(view), jobQuery(condition), choice);
  if (plan === undefined) throw layout.error('invalid-argument', "the master's plan does not fit the job's condition");
  const execution = new Execution({ view, layout }, plan, {
    output: 'records',
    reverse: false,
    after: after || undefined,
  });
  const isInside = (position: Position): boolean => through === '' || position <= through;
  for (;;) {
    const { matches, resume } = await execution.step(STEP_RECORDS);
    yield matches.filter(({ position }) => isInside(position)).map(({ row }) => row);
    // Without `sort`, each source is one run.
    if (resume === undefined || !isInside(unsortedPosition(plan, resume.run, resume.place))) return;
  }
}

function jobQuery(condition: string): Query {
  return { condition: parseCondition(condition), sort: [], scan: true };
}
