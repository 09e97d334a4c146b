// Parts of the peer dependencies that this library uses. The workspace does not install them. The package's declarations import the real
// types, and tools/package/e2e compiles programs against those.

declare module 'express-session' {
  import type { EventEmitter } from 'node:events';

  namespace session {
    interface SessionData {
      cookie: { expires?: Date | null | undefined };
    }
    class Store extends EventEmitter {
      createSession(request: unknown, data: SessionData): SessionData;
    }
  }
  export = session;
}

declare module 'better-auth/adapters' {
  /** Adapter with the conversions of fields and the joins that the factory adds. */
  export interface DBAdapter {
    readonly id: string;
  }
  export type DBAdapterInstance = (options: {
    readonly advanced?: { readonly database?: { readonly generateId?: unknown } };
  }) => DBAdapter;

  export function createAdapterFactory(parts: {
    readonly config: {
      readonly adapterId: string;
      readonly adapterName: string;
      readonly transaction: false | (<R>(work: (adapter: DBAdapter) => Promise<R>) => Promise<R>);
    };
    readonly adapter: (context: { readonly schema: unknown }) => object;
  }): DBAdapterInstance;
}
