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
 * Defines a job with several inputs. `Sources` gives the type of the records for the name of each input. Records with the same key meet in
 * the reducer, which can join them. If one side is small, a side file or a lookup needs no reducer.
 * @example
 * ```ts
 * const join = defineJob<{ customers: { id: string; name: string }; orders: { customer: string; total: string } }>({
 *   inputs: { customers: { store: 'customers/' }, orders: { files: 'orders.csv' } },
 *   map({ source, data, emit }) {
 *     if (source === 'customers') emit(data.id, { name: data.name });
 *     else emit(data.customer, { total: data.total });
 *   },
 *   reduce(id, values, emit) {
 *     let name = '';
 *     // Values are sorted by their bytes, so the name comes first.
 *     for (const value of values.json<{ name: string } | { total: string }>()) {
 *       if ('name' in value) name = value.name;
 *       else emit(name, value.total);
 *     }
 *   },
 * });
 * const { pairs } = await runLocal(join, { customers: [{ id: '7', name: 'Ada' }], orders: ['customer,total', '7,5'] });
 * console.log(pairs); // [ [ 'Ada', '5' ] ]
 * ```
 */
export function defineJob<Sources = Record<string, unknown>, P = Params>(
  job: NamedInputsDefinition<Sources, P>,
): NamedInputsDefinition<Sources, P>;
/**
 * Defines a job. Make the result the default export of a file, and run the file with `synod mr run`.
 *
 * The file is bundled with its imports, into at most 8 MiB. `import.meta.url`, `dirname` and `filename` name each source file on the
 * submitter's machine, which a worker may not have; use a side file for data. By default, the code sees only the environment variables
 * `PATH`, `NODE_PATH`, `TZ`, `NODE_EXTRA_CA_CERTS` and the proxy settings.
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
