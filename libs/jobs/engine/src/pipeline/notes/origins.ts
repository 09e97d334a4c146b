// Follows the rows of a query's table back through the steps of a pipeline.
import { namedFormat } from '../../settings/reading';
import type { CopiedCells } from '../../settings/table';
import type { Origin } from '../../sql/sources/table-types';
import type { Texts } from '../../sql/tables/shape';
import { keepsRows } from '../plan/known-columns';
import type { AggregateField, ReadStep, RowStep, Step } from '../plan/steps';

/** Returns the steps that have read or made the rows of a step. */
export function originsOf(step: Step): Origin[] {
  if (keepsRows(step)) return [...new Set(step.from)].flatMap(originsOf);
  if (step.kind === 'map' && step.types !== undefined) {
    const { types } = step;
    return originsOf(step.from[0]!).map((origin) => ({ ...origin, declared: { ...origin.declared, ...types } }));
  }
  if (step.kind === 'sql') return [{ step: step.id, declared: {} }];
  if (step.kind !== 'read') return [{ step: step.id, declared: {}, inputs: inputsOf(step) }];
  const { columns = [], optionalColumns: optional = [] } = step.reading;
  if (step.types !== undefined) return [{ step: step.id, declared: step.types, isFullyDeclared: true, optional }];
  const named = step.row === 'line' ? ['value'] : step.row === 'data' ? [...columns, ...optional] : ['key', 'value'];
  return [{ step: step.id, declared: {}, named, optional }];
}

/** Returns the inputs before a step, back to any query. Each has the types that any step on its way declares. */
export function inputsOf(step: Step): Origin[] {
  const before = [...stepsBefore(step)];
  const declaring = before.filter((each): each is ReadStep | RowStep => 'types' in each);
  return before
    .filter(({ kind }) => kind === 'read' || kind === 'sql')
    .map((input) => {
      const own = declaring.filter((each) => stepsBefore(each).has(input));
      return { step: input.id, declared: Object.fromEntries(own.flatMap(({ types = {} }) => Object.entries(types))) };
    });
}

/** Returns a step and those that lead to it, back to any query. */
function stepsBefore(last: Step): ReadonlySet<Step> {
  const steps = new Set([last]);
  for (const step of steps) if (step.kind !== 'sql') for (const from of step.from) steps.add(from);
  return steps;
}

/** Returns the treatment of the texts in a step's rows. Only a file without declared columns has texts that may stand for other values. */
export function textsOf(step: Step): Texts {
  const isUntyped = (each: Step): boolean => each.kind === 'read' && 'files' in each.place && each.types === undefined;
  return [...stepsBefore(step)].some(isUntyped) ? 'spelled' : 'plain';
}

/** Returns the mark for JSON lines that get the rows of a step; undefined if none of its inputs can have undeclared cells. */
export function copiedCellsOf(step: Step): CopiedCells | undefined {
  if (![...stepsBefore(step)].some(mayHaveCells)) return undefined;
  return { except: [...new Set(inputsOf(step).flatMap(({ declared }) => Object.keys(declared)))] };
}

/** A folder or a glob can hold any format, and a part of JSON lines can hold copied cells. */
function mayHaveCells(step: Step): boolean {
  if (step.kind !== 'read' || !('files' in step.place) || step.row !== 'data' || step.types !== undefined) return false;
  const format = step.reading.format ?? 'auto';
  return [step.place.files].flat().some((file) => namedFormat(file, { format }) !== 'parquet');
}

export function isOrdering({ kind }: AggregateField): boolean {
  return kind === 'min' || kind === 'max';
}

/** Reports whether a step orders rows whose texts may stand for other values. */
export function needsOrderCheck(step: Step): boolean {
  const orders = step.kind === 'aggregate' ? step.fields.some(([, field]) => isOrdering(field)) : 'by' in step;
  return orders && textsOf(step) === 'spelled';
}

/** Reports whether a step needs the notes about the sources of its rows. */
export function readsNotes(step: Step): boolean {
  return step.kind === 'sql' || needsOrderCheck(step);
}

/** Needs of the steps that read notes. */
export class NoteNeeds {
  /** Steps whose rows lead to such a step. */
  readonly before: ReadonlySet<Step>;
  /** Steps whose rows are a table, or a part of one, apart from the steps that drop rows or convert columns. */
  readonly origins: ReadonlySet<number>;

  constructor(steps: readonly Step[]) {
    const tables = steps.flatMap((step) => (step.kind === 'sql' ? step.from : []));
    this.before = new Set(
      steps.filter(readsNotes).flatMap(({ from }) => from.flatMap((rows) => [...stepsBefore(rows)])),
    );
    this.origins = new Set(tables.flatMap(originsOf).map(({ step }) => step));
  }
}
