/** Values of a job's parameters, by name. */
export type Params = Readonly<Record<string, Param>>;

/** Value of a parameter. An object or an array holds JSON data, Dates, bigints and bytes. */
export type Param = string | number | bigint | boolean | object;

/** Declarations of parameters. A value is a default, and sets the type. `String`, `Number`, `BigInt` or `Boolean` makes a parameter required. */
export type ParamDeclarations<P> = { readonly [Name in keyof P]: P[Name] | ParamType<P[Name]> };

type ParamType<T> = T extends string
  ? StringConstructor
  : T extends number
    ? NumberConstructor
    : T extends bigint
      ? BigIntConstructor
      : T extends boolean
        ? BooleanConstructor
        : never;

/** Parameters as a job's functions receive them. */
export type ParamValues<P> = {
  readonly [Name in keyof P]: P[Name] extends (value: never) => infer Value ? Value : P[Name];
};

/** Small file that was read when the job was submitted. Each form is computed once, and shared by all calls; do not change it. */
export interface SideFile {
  readonly bytes: Uint8Array;
  /** Contents as text. The file must be UTF-8, or have a byte order mark. */
  readonly text: string;
  /** Returns the `data` of each record, as if the file were an input. */
  records<Data = Record<string, string>>(): readonly Data[];
  /** Returns the records by the text of one field. Throws if a record lacks the field, or if two records have the same value. */
  by<Data = Record<string, string>>(field: string): ReadonlyMap<string, Data>;
}

/** Data that is the same for all calls of a job's functions. */
export interface JobContext<P = Params> {
  readonly params: ParamValues<P>;
  /** Side files, by the names that the job has given them. */
  readonly sideFiles: Readonly<Record<string, SideFile>>;
}

/**
 * Store as it was when the job was submitted, with the rights of the submitter. Concurrent reads are batched, and recent values are cached.
 * A failed read ends the attempt, even if the job catches the error or skips bad records.
 */
export interface JobStore {
  /** Returns a value as text; undefined if the key does not exist. */
  get(key: string | Uint8Array): Promise<string | undefined>;
  getBytes(key: string | Uint8Array): Promise<Uint8Array | undefined>;
  getJson<T = unknown>(key: string | Uint8Array): Promise<T | undefined>;
  /** Yields the keys that begin with a prefix, in byte order, with their values as text. */
  entries(prefix: string | Uint8Array): AsyncIterable<{ readonly key: string; readonly value: string }>;
}
