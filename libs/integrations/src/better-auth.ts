// The module `synod/better-auth` of the package.
import { createAdapterFactory, type DBAdapter, type DBAdapterInstance } from 'better-auth/adapters';
import type { Synod } from 'synod';
import { checkArguments } from './arguments';
import { Database } from './auth/database';
import { operationsOf } from './auth/operations';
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
export function synodAdapter(synod: Synod, options: AuthAdapterOptions = {}): DBAdapterInstance {
  checkArguments('synodAdapter', synod, options, ['prefix', 'indexes']);
  const database = new Database(synod, options.prefix ?? 'auth.');
  return (authOptions) => {
    const hasSerialIds = authOptions.advanced?.database?.generateId === 'serial';
    // Only the factory knows the schema, and passes it to `adapter` at once.
    let tables: Tables;
    const transaction = async <R>(work: (adapter: DBAdapter) => Promise<R>): Promise<R> =>
      new Rows(database, tables).transaction((rows) => {
        const adapter = (): object => operationsOf(tables, rows, hasSerialIds);
        return work(createAdapterFactory({ config: { ...NAMES, transaction: false }, adapter })(authOptions));
      });
    return createAdapterFactory({
      config: { ...NAMES, transaction },
      adapter: ({ schema }) => {
        tables = tablesOf(schema as Schema, options.indexes);
        return operationsOf(tables, new Rows(database, tables), hasSerialIds);
      },
    })(authOptions);
  };
}
