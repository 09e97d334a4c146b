// The parts of `@duckdb/node-api` that queries use. The package is large, so Synod neither depends on it nor bundles it.
import { createRequire } from 'node:module';
import { badPath } from '../attempt/failure';

const PACKAGE = '@duckdb/node-api';
/** Release that the tests run. In any other, the sandbox may let a query write, and the rules of time zones may be old. */
const RELEASE = '2.0.1-r.2';
const REMEDY = `run "npm install ${PACKAGE}@${RELEASE}" where synod is installed, on every worker`;

export interface DuckDb {
  readonly DuckDBInstance: { create(path: string, settings: Record<string, string>): Promise<Instance> };
  /** Name of each `typeId`. */
  readonly DuckDBTypeId: Readonly<Record<number, string>>;
  readonly DuckDBVarCharVector: { readonly prototype: { getItem: (this: unknown, row: number) => string | null } };
  readonly DuckDBBlobVector: {
    readonly prototype: { getItem: (this: unknown, row: number) => { readonly bytes: Buffer } | null };
  };
  readonly TIME_NS: ValueType;
  readonly ResultReturnType: { readonly INVALID: number };
  version(): string;
  timeNSValue(nanos: bigint): object;
  timestampTZValue(micros: bigint): object;
  timestampTZNanosValue(nanos: bigint): object;
  timestampNanosValue(nanos: bigint): object;
}

export interface Instance {
  connect(): Promise<Connection>;
  closeSync(): void;
}

export interface Connection {
  runAndReadAll(sql: string, values?: readonly string[]): Promise<{ getRows(): unknown[][] }>;
  prepare(sql: string): Promise<Prepared>;
  closeSync(): void;
}

/** Prepared statement. Parameters count from 1. */
export interface Prepared {
  readonly parameterCount: number;
  parameterName(at: number): string;
  bindNull(at: number): void;
  bindBoolean(at: number, value: boolean): void;
  bindInteger(at: number, value: number): void;
  bindBigInt(at: number, value: bigint): void;
  bindHugeInt(at: number, value: bigint): void;
  bindDouble(at: number, value: number): void;
  bindVarchar(at: number, value: string): void;
  bindBlob(at: number, value: Uint8Array): void;
  bindDecimal(at: number, value: { readonly value: bigint; readonly width: number; readonly scale: number }): void;
  bindDate(at: number, value: { readonly days: number }): void;
  bindTime(at: number, value: { readonly micros: bigint }): void;
  bindTimestamp(at: number, value: { readonly micros: bigint }): void;
  /** Binds a value that a function of the library has made. */
  bindValue(at: number, value: object, type?: ValueType): void;
  run(): Promise<unknown>;
  stream(): Promise<Result>;
  destroySync(): void;
}

export interface Result {
  readonly returnType: number;
  columnNames(): string[];
  columnType(column: number): ValueType;
  fetchChunk(): Promise<Chunk | null>;
}

export interface Chunk {
  readonly rowCount: number;
  getColumnValues(column: number): unknown[];
}

/** Type of a value. Each of the other fields exists only in the kinds of type that need it. */
export interface ValueType {
  readonly typeId: number;
  readonly alias?: string | undefined;
  readonly width: number;
  readonly scale: number;
  readonly keyType: ValueType;
  readonly valueType: ValueType;
  readonly entryNames: readonly string[];
  readonly entryTypes: readonly ValueType[];
  readonly memberTags: readonly string[];
  readonly memberTypes: readonly ValueType[];
  /** Returns the type as SQL, without its alias. */
  toString(): string;
}

/**
 * Returns the path of DuckDB's package, without loading it. Node looks beside Synod's own package, and in `NODE_PATH`.
 * @throws {AttemptError} of the kind `path`, so that the task tries the other workers
 */
export function findDuckDb(from: string = __filename): string {
  try {
    return createRequire(from).resolve(PACKAGE);
  } catch {
    throw badPath(`SQL needs the package ${PACKAGE}; ${REMEDY}`);
  }
}

/** @throws {AttemptError} of the kind `path` if DuckDB is missing, is not the tested release, or has no binary for this machine */
export function loadDuckDb(from: string = __filename): DuckDb {
  const file = findDuckDb(from);
  let library: DuckDb;
  try {
    library = createRequire(from)(file) as DuckDb;
  } catch (error) {
    throw badPath(`${PACKAGE} does not load (${(error as Error).message.split('\n', 1)[0]}); ${REMEDY}`);
  }
  const version = library.version().replace(/^v/, '');
  if (version === RELEASE.replace(/-.*/, '')) return library;
  throw badPath(`Synod is not tested with DuckDB ${version}; ${REMEDY}`);
}

/** Returns the name of a type without its parts, such as `DECIMAL` or `LIST`. */
export function kindOf(library: DuckDb, type: ValueType): string {
  return type.alias === 'JSON' ? 'JSON' : (library.DuckDBTypeId[type.typeId] ?? '');
}
