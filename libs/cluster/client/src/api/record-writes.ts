import type { ExpiryOptions } from './transactions';

/** Key fields of a record. A whole record serves too. */
export type RecordKey<T, K extends readonly string[]> = { readonly [F in K[number]]: T[F & keyof T] };

/** Condition of a write. */
export interface VersionOptions {
  /** Version that the record must have, from `getEntry`. Otherwise the write fails with `failed-precondition`. */
  readonly ifVersion?: bigint | undefined;
}

/** Writes of a collection. Each changes the record and its index entries together, and fails with `already-exists` for a unique value in use. */
export interface RecordWrites<T, K extends readonly string[], Input, Options = unknown> {
  /**
   * Adds a record, and returns it as stored.
   * @throws {SynodError} `already-exists` if its key is in use
   */
  insert(record: Input, options?: ExpiryOptions & Options): Promise<T>;
  /** Adds a record, or replaces the one with its key, including the deadline. Returns it as stored. */
  put(record: Input, options?: ExpiryOptions & VersionOptions & Options): Promise<T>;
  /**
   * Changes a record, and returns it as stored. The deadline stays, unless the options give a new one. The schema takes the changed values
   * as input, and does not transform the others again.
   * @param change fields to replace, or a function that returns the new record. The function runs again after a concurrent write.
   * @throws {SynodError} `not-found`
   */
  update(
    key: RecordKey<T, K>,
    change: Partial<Input> | ((record: T) => Input),
    options?: ExpiryOptions & VersionOptions & Options,
  ): Promise<T>;
  /** Deletes a record, and reports whether it existed. */
  delete(key: RecordKey<T, K>, options?: VersionOptions & Options): Promise<boolean>;
}
