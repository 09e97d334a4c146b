import type { Params } from './context';
import type { Combine, JobBatch, JobDefinition, JobRecord, NamedInputsDefinition, Reduce, ReducerName } from './job';

/** Functions of a job as a unit test calls them: with a record alone, without parameters, side files or a store. */
interface DirectCalls<Data> {
  readonly map?: (record: JobRecord<Data>) => unknown;
  readonly mapBatch?: (batch: JobBatch) => void;
  readonly combine?: Combine;
  readonly reduce?: ReducerName | Reduce;
}

/**
 * Defines a job with several inputs. `Sources` gives the type of the records for the name of each input.
 * @example
 * ```ts
 * export default defineJob<{ orders: { customer: string }; visits: { user: string } }>({
 *   inputs: { orders: { store: 'orders/' }, visits: { files: 'visits.csv' } },
 *   map: ({ source, data, emit }) => emit(source === 'orders' ? data.customer : data.user, source),
 *   reduce: 'distinct',
 * });
 * ```
 */
export function defineJob<Sources = Record<string, unknown>, P = Params>(
  job: NamedInputsDefinition<Sources, P>,
): NamedInputsDefinition<Sources, P>;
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
export function defineJob<Data = unknown, P = Params>(
  job: JobDefinition<Data, P>,
): JobDefinition<Data, P> & DirectCalls<Data>;
export function defineJob(job: object): object {
  return { ...job, [Symbol.for('synod.job')]: true };
}
