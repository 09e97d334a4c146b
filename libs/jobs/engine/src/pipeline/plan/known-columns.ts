// A `write` needs no columns if an earlier step has named them, and no step between can have changed them.
import type { Column } from '../../settings/table';
import { baseOf } from '../rows/typed-columns';
import type { Step } from './steps';

/** Reports whether each row of a step comes unchanged from one of its inputs. */
export function keepsRows({ kind }: Step): boolean {
  return kind === 'filter' || kind === 'top' || kind === 'distinct' || kind === 'union';
}

/** Returns the columns of a step's rows, if all of them come from reads that declare the same columns. */
export function declaredColumns(step: Step): readonly Column[] | undefined {
  if (step.kind === 'read')
    return step.types && Object.entries(step.types).map(([name, type]) => ({ name, type: baseOf(type) }));
  if (!keepsRows(step)) return undefined;
  const [first, ...others] = step.from.map(declaredColumns);
  return others.every((other) => JSON.stringify(other) === JSON.stringify(first)) ? first : undefined;
}

/** Reports whether a step is a query, or follows one with only filters between. The query's columns then reach the step at run time. */
export function hasQueryColumns(step: Step): boolean {
  return step.kind === 'sql' || (step.kind === 'filter' && hasQueryColumns(step.from[0]!));
}
