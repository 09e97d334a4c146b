import { shown } from '../../values/shown';
import { type RowStep, type Step, stepError } from '../plan/steps';

/** Receiver of rows. */
export type Take = (row: unknown) => void;

/** Returns a function that passes a row through some steps, and the resulting rows to `last`. No row is stored between the steps. */
export function fused(steps: readonly RowStep[], last: Take): Take {
  return steps.reduceRight((next, step) => takeOf(step, next), last);
}

function takeOf(step: RowStep, next: Take): Take {
  const { run } = step;
  switch (step.kind) {
    case 'map':
      return (row) => {
        const result = run(row);
        if (result === undefined)
          throw stepError(step, 'the function returned undefined; return a row, or drop rows with filter');
        if (result instanceof Promise) throw promiseError(step, result);
        next(result);
      };
    case 'filter':
      return (row) => {
        const keeps = run(row);
        if (keeps instanceof Promise) throw promiseError(step, keeps);
        if (keeps) next(row);
        else if (keeps === undefined)
          throw stepError(
            step,
            'the function returned undefined; return true or false, and write Boolean(row.field) for a field that may be missing',
          );
      };
    case 'flatMap':
      return (row) => takeAll(step, run(row), next);
  }
}

/** Passes on the rows that a step's function has returned. */
export function takeAll(step: Step, rows: unknown, take: Take): void {
  if (rows instanceof Promise) throw promiseError(step, rows);
  // Text and bytes are iterable too, but the user has not meant their single characters.
  if (typeof rows !== 'object' || rows === null || !(Symbol.iterator in rows) || ArrayBuffer.isView(rows))
    throw stepError(step, `the function returned ${shown(rows)}; return an array of rows, or write a generator`);
  for (const row of rows as Iterable<unknown>) {
    if (row === undefined) throw stepError(step, 'one of the returned rows is undefined');
    take(row);
  }
}

function promiseError(step: Step, promise: Promise<unknown>): Error {
  // A later rejection must not kill the process before the attempt has reported the real mistake.
  promise.catch(() => undefined);
  return stepError(step, 'the function returned a promise; to call a service for each record, use defineJob');
}
