// The module `synod/better-auth` of the package.
import { createAdapterFactory, type CustomAdapter, type DBAdapter, type DBAdapterInstance } from 'better-auth/adapters';
import { APIError } from 'better-auth/api';
import type { Synod } from 'synod';
import { connectionOf } from './arguments';
import { Database } from './auth/database';
import { operationsOf, withErrors } from './auth/operations';
import { Rows } from './auth/rows';
import { type Schema, type Tables, tablesOf } from './auth/tables';

/** Options of {@link synodAdapter}. */
export interface AuthAdapterOptions {
  /** Beginning of the name of each collection; `auth.` by default. */
  readonly prefix?: string | undefined;
  /** Further indexes, by model. Each lists its fields, as in `{ user: [['createdAt']] }`. A request waits while a new index is built. */
  readonly indexes?: Readonly<Record<string, readonly (readonly string[])[]>> | undefined;
}

const NAMES = { adapterId: 'synod', adapterName: 'Synod' } as const;

/**
 * Returns the `database` of Better Auth. Each model is a collection with the key `id`, which the first request declares with its indexes.
 * With `generateId: 'serial'`, the counters are in `auth._serials`.
 *
 * - **Changes of the schema.** A new field is null in older rows. No index is dropped: if a field is no longer unique, use
 *   `synod collection drop-index`.
 * - **Failures.** If a change of several rows fails, so does its transaction, even if a hook catches the error. If the store fails, the
 *   calls of the API key plugin, except `verifyApiKey`, throw an `APIError` with status 503.
 * - **Many rows.** A transaction has room for 10,000 rows and 8 MiB. To delete a larger organization, first delete its members with
 *   `deleteMany`. Outside a transaction, `updateMany` and `deleteMany` commit up to 100 rows at a time. If a later batch fails, the error is
 *   `outcome-unknown`.
 * - **Order and case.** A list without `sortBy` has no promised order, not even that of creation. `contains`, `starts_with` and `ends_with`
 *   are case-sensitive, unless the call asks for `mode: 'insensitive'`.
 * - **Values.** Arrays and JSON fields are stored as JSON text. `ne` and `not_in` match null, unlike in SQL. An indexed value has at most
 *   about 1,000 bytes.
 * @param synod connection or its promise; a rejected promise never recovers
 * @example
 * ```ts no-run
 * import { betterAuth } from 'better-auth';
 * import { connectLazily } from 'synod';
 * import { synodAdapter } from 'synod/better-auth';
 *
 * export const auth = betterAuth({ database: synodAdapter(connectLazily()), emailAndPassword: { enabled: true } });
 * ```
 */
export function synodAdapter(synod: Synod | PromiseLike<Synod>, options: AuthAdapterOptions = {}): DBAdapterInstance {
  const connection = connectionOf('synodAdapter', synod, options, ['prefix', 'indexes']);
  const database = new Database(connection, options.prefix ?? 'auth.');
  return (authOptions) => {
    const hasSerialIds = authOptions.advanced?.database?.generateId === 'serial';
    // Only the factory knows the schema, and passes it to `adapter` at once.
    let tables: Tables;
    const transaction = async <R>(work: (adapter: DBAdapter) => Promise<R>): Promise<R> =>
      new Rows(database, tables).transaction((rows) => {
        const adapter = (): CustomAdapter => operationsOf(tables, rows, hasSerialIds) as CustomAdapter;
        return work(createAdapterFactory({ config: { ...NAMES, transaction: false }, adapter })(authOptions));
      });
    return createAdapterFactory({
      config: { ...NAMES, transaction },
      adapter: ({ schema }) => {
        tables = tablesOf(schema as Schema, options.indexes);
        const operations = operationsOf(tables, new Rows(database, tables), hasSerialIds);
        return withErrors(operations, schema['apikey']?.modelName, storeFailed) as CustomAdapter;
      },
    })(authOptions);
  };
}

/** Returns the error for a failed call about API keys. Their plugin reports any other kind of error as an invalid key. */
function storeFailed(cause: unknown): Error {
  const body = { code: 'STORE_FAILED', message: 'The database of API keys has failed.' };
  return Object.assign(new APIError('SERVICE_UNAVAILABLE', body), { cause });
}
