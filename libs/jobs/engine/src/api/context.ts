/** Values of a job's parameters, by name. */
export type Params = Readonly<Record<string, Param>>;

/**
 * Value of a parameter. An object or an array holds JSON data, Dates, bigints and bytes; the command line writes a Date in it as
 * `{"$date":"2026-01-01T00:00:00Z"}`. A parameter itself is never a Date, and text in a condition matches no Date, so write
 * `new Date(params.since)`.
 */
export type Param = string | number | bigint | boolean | object;

/**
 * Declarations of parameters. A value is a default, and sets the type. `String`, `Number`, `BigInt` or `Boolean` makes a parameter required.
 * An unknown name or a wrong type is refused before the job starts. Parameters and conditions together may have about 16,000 characters.
 */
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
  /** Contents as bytes. */
  readonly bytes: Uint8Array;
  /** Contents as text. The file must be UTF-8, or have a byte order mark. */
  readonly text: string;
  /**
   * Returns the `data` of each record, as if the file were an input.
   * @example
   * ```ts
   * import { writeFileSync } from 'node:fs';
   *
   * writeFileSync('rates.csv', 'code,rate\nCHF,1.5\nUSD,0.9\n');
   * const job = defineJob({
   *   sideFiles: { rates: 'rates.csv' },
   *   map: ({ sideFiles, emit }) => emit('rates', sideFiles.rates!.records().length),
   * });
   * console.log((await runLocal(job, ['a line'])).pairs); // [ [ 'rates', '2' ] ]
   * ```
   */
  records<Data = Record<string, string>>(): readonly Data[];
  /**
   * Returns the records by the text of one field. Throws if a record lacks the field, or if two records have the same value.
   * @example
   * ```ts
   * import { writeFileSync } from 'node:fs';
   *
   * writeFileSync('rates.csv', 'code,rate\nCHF,1.5\n');
   * const job = defineJob({
   *   sideFiles: { rates: 'rates.csv' },
   *   map: ({ value, sideFiles, emit }) => emit(value, sideFiles.rates!.by('code').get(value)?.rate ?? 'unknown'),
   * });
   * console.log((await runLocal(job, ['CHF'])).pairs); // [ [ 'CHF', '1.5' ] ]
   * ```
   */
  by<Data = Record<string, string>>(field: string): ReadonlyMap<string, Data>;
}

/** Data that is the same for all calls of a job's functions. */
export interface JobContext<P = Params> {
  /** Values of the job's parameters. */
  readonly params: ParamValues<P>;
  /** Side files, by the names that the job has given them. */
  readonly sideFiles: Readonly<Record<string, SideFile>>;
}

/**
 * Store as it was when the job was submitted, with the permissions of the submitter. Concurrent reads are batched, and each task caches
 * 32 MiB of values. A fault of the store repeats the task, and a forbidden key fails the job; neither can be caught or skipped.
 */
export interface JobStore {
  /**
   * Returns a value as text; undefined if the key does not exist.
   * @example
   * ```ts
   * const job = defineJob({ lookups: true, map: async ({ value, store, emit }) => emit(value, (await store.get(`names/${value}`)) ?? '') });
   * console.log((await runLocal(job, ['7'], { store: { 'names/7': 'Ada' } })).pairs); // [ [ '7', 'Ada' ] ]
   * ```
   */
  get(key: string | Uint8Array): Promise<string | undefined>;
  /**
   * Returns a value as bytes; undefined if the key does not exist.
   * @example
   * ```ts
   * const job = defineJob({ lookups: true, map: async ({ value, store, emit }) => emit(value, (await store.getBytes(value))?.length ?? 0) });
   * console.log((await runLocal(job, ['logo'], { store: { logo: new Uint8Array(3) } })).pairs); // [ [ 'logo', '3' ] ]
   * ```
   */
  getBytes(key: string | Uint8Array): Promise<Uint8Array | undefined>;
  /**
   * Returns a value parsed as JSON; undefined if the key does not exist.
   * @example
   * ```ts
   * const job = defineJob({
   *   lookups: true,
   *   map: async ({ value, store, emit }) => emit(value, (await store.getJson<{ age: number }>(value))?.age ?? 0),
   * });
   * console.log((await runLocal(job, ['ada'], { store: { ada: { age: 36 } } })).pairs); // [ [ 'ada', '36' ] ]
   * ```
   */
  getJson<T = unknown>(key: string | Uint8Array): Promise<T | undefined>;
  /**
   * Yields the keys that begin with a prefix, in byte order, with their values as text.
   * @example
   * ```ts
   * const job = defineJob({
   *   lookups: true,
   *   async map({ value, store, emit }) {
   *     for await (const entry of store.entries(`tags/${value}/`)) emit(value, entry.value);
   *   },
   * });
   * console.log((await runLocal(job, ['7'], { store: { 'tags/7/a': 'new' } })).pairs); // [ [ '7', 'new' ] ]
   * ```
   */
  entries(prefix: string | Uint8Array): AsyncIterable<{
    /** Whole key, with the prefix. */
    readonly key: string;
    /** Value as text. */
    readonly value: string;
  }>;
}
