// Follows the rows of a query's table back through the steps of a pipeline.
import type { Origin } from '../../sql/sources/table-types';
import type { Texts } from '../../sql/tables/shape';
import { keepsRows } from '../plan/known-columns';
import type { Step } from '../plan/steps';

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

/** Returns the inputs before a step, back to any query. Each has the types that any step on the way declares. */
function inputsOf(step: Step): Origin[] {
  const before = [...stepsBefore(step)];
  const types = before.flatMap((each) => ('types' in each ? Object.entries(each.types ?? {}) : []));
  const declared = Object.fromEntries(types);
  return before.filter(({ kind }) => kind === 'read' || kind === 'sql').map(({ id }) => ({ step: id, declared }));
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

/** Needs of the queries of a pipeline. */
export class QueryNeeds {
  /** Steps whose rows lead to a query. */
  readonly before: ReadonlySet<Step>;
  /** Steps whose rows are a table, or a part of one, apart from the steps that drop rows or convert columns. */
  readonly origins: ReadonlySet<number>;

  constructor(steps: readonly Step[]) {
    const tables = steps.flatMap((step) => (step.kind === 'sql' ? step.from : []));
    this.before = new Set(tables.flatMap((table) => [...stepsBefore(table)]));
    this.origins = new Set(tables.flatMap(originsOf).map(({ step }) => step));
  }
}
