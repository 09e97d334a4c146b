import type { JobDefinition } from './job';

/**
 * Defines a job. Make the result the default export of a file, and run the file with `synod mr run`.
 * @example
 * ```ts
 * export default defineJob<{ customer: string; total: number }>({
 *   input: { store: 'orders/' },
 *   map: ({ data, emit }) => emit(data.customer, data.total),
 *   reduce: 'sum',
 *   output: { store: 'totals/' },
 * });
 * ```
 */
export function defineJob<Data = unknown>(job: JobDefinition<Data>): JobDefinition<Data> {
  return { ...job, [Symbol.for('synod.job')]: true };
}
