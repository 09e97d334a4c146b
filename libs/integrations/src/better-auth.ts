// The module `synod/better-auth` of the package.
import { createAdapterFactory, type CustomAdapter, type DBAdapter, type DBAdapterInstance } from 'better-auth/adapters';
import { APIError } from 'better-auth/api';
import type { Synod } from 'synod';
import { connectionOf } from './arguments';
import { Database } from './auth/database';
import { operationsOf, withErrors } from './auth/operations';
import { Rows } from './auth/rows';
import { type Schema, type Tables, tablesOf } from './auth/tables';

/** Options of `synodAdapter`. */
export interface AuthAdapterOptions {
  /** Beginning of the name of each collection; `auth.` by default. */
  readonly prefix?: string | undefined;
  /** Further indexes, by model. Each lists its fields, as in `{ user: [['createdAt']] }`. */
  readonly indexes?: Readonly<Record<string, readonly (readonly string[])[]>> | undefined;
}

const NAMES = { adapterId: 'synod', adapterName: 'Synod' } as const;

/** Returns the `database` of Better Auth. Each model is a collection, which the first request declares with its indexes. */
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
