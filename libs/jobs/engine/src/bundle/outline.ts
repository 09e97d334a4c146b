// Rebuilds a program from the copies that its thread has sent. Each function becomes an empty stub of the same kind and name.
import { Operator, type OperatorName } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { PipelineContext } from '../api/pipeline';
import { AGGREGATORS, setOrigin } from '../pipeline/plan/builder';
import { Decimal } from '../values/decimal';
import { userSource } from '../values/errors';
import type { BuildCall, Copy, Loaded } from './loader';

/** Returns a copy of a program's default export. */
export function outlineOf({ definer, exported }: Loaded): unknown {
  return { ...(valueOf(exported, []) as object), ...(definer && { [Symbol.for(definer)]: true }) };
}

/**
 * Returns a function that repeats the calls of a pipeline's `build`.
 * The function throws a `SynodError` with the place of the call that is wrong.
 */
export function replayOf(calls: readonly BuildCall[]): (context: PipelineContext) => void {
  return (context) => {
    const results: unknown[] = [];
    for (const { on, method, values, stack } of calls) {
      const target = (on === undefined ? context : results[on]) as Partial<
        Record<string, (...values: unknown[]) => unknown>
      >;
      try {
        if (target[method] === undefined) {
          const remedy = method === 'sorted' ? 'call groupBy first' : 'call aggregate, top or sorted after groupBy';
          throw new SynodError('invalid-argument', `${method} cannot follow ${calls[on!]?.method}; ${remedy}`);
        }
        results.push(target[method](...values.map((value) => valueOf(value, results))));
        setOrigin(results.at(-1), stack);
      } catch (error) {
        const source = userSource(stack);
        throw error instanceof SynodError && source !== undefined
          ? new SynodError(error.kind, `${error.message} (${source})`)
          : error;
      }
    }
  };
}

/** @param results results of the calls that were repeated so far */
function valueOf(copy: Copy, results: readonly unknown[]): unknown {
  const all = (copies: readonly Copy[]): unknown[] => copies.map((each) => valueOf(each, results));
  switch (copy[0]) {
    case 'value':
      return copy[1];
    case 'text':
      return (copy[1] === 'Decimal' ? Decimal : Temporal[copy[1] as 'Instant']).from(copy[2]);
    case 'array':
      return all(copy[1]);
    case 'object':
      return Object.fromEntries(copy[1].map(([name, field]) => [name, valueOf(field, results)]));
    case 'function':
      return stubOf(copy[1], copy[2]);
    case 'operator':
      return new Operator(copy[1] as OperatorName, all(copy[2]));
    case 'result':
      return results[copy[1]];
    case 'returns':
      return () => valueOf(copy[1], results);
    case 'aggregator':
      return AGGREGATORS[copy[1] as keyof typeof AGGREGATORS](...all(copy[2]));
  }
}

function stubOf(kind: string, name: string): unknown {
  const stubs: Readonly<Record<string, object>> = {
    Function() {},
    async AsyncFunction() {},
    *GeneratorFunction() {},
    async *AsyncGeneratorFunction() {},
  };
  // A parameter is declared by the name of a function, such as `Number`.
  return stubs[kind] && Object.defineProperty(stubs[kind], 'name', { value: name });
}
