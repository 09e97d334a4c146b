import type { RecordCondition, Sortable } from './conditions';
import type { ExpiryOptions } from './transactions';

/** Key fields of a record. In a call, any other field is a condition: unless it matches, a read finds nothing, and a write fails. */
export type RecordKey<T, K extends readonly string[]> = { readonly [F in K[number]]: T[F & keyof T] };

/** Values that a record must have, besides its key. */
type FieldsBesideKey<T> = { readonly [F in keyof T]?: T[F] };

/** Key that a call takes. After `collection<User>(…)`, the compiler does not know the key's fields, and leaves that check to the call. */
export type KeyArgument<T, K extends readonly string[]> =
  | RecordKey<T, K>
  | (RecordKey<T, K> & FieldsBesideKey<T>)
  | (number extends K['length'] ? Partial<RecordKey<T, K>> : never);

/** Condition of a write. */
export interface VersionOptions {
  /** Version that the record must have, from `getEntry`. Otherwise the write fails with `failed-precondition`. `undefined` is refused. */
  readonly ifVersion?: bigint;
}

/** Condition on the fields of the record that a write changes. */
export interface ConditionOptions<T> {
  /**
   * Condition that the stored record must match. Otherwise the write fails with `failed-precondition`. `undefined` is refused.
   * @example
   * ```ts
   * const notes = await synod.collection('notes', { key: ['id'] });
   * await notes.put({ id: 1, owner: 'ada' });
   * await notes.delete({ id: 1 }, { if: { owner: 'ada' } });
   * ```
   */
  readonly if?: RecordCondition<T>;
}

/** Name of a field that can hold a value of the type `N`. Dots lead into nested objects, but not into arrays. */
export type NumberPath<T, N, Depth extends unknown[] = []> = Depth['length'] extends 4
  ? never
  : T extends Sortable | readonly unknown[] | null | undefined
    ? never
    : {
        [F in keyof T & string]: unknown extends T[F]
          ? F | `${F}.${string}`
          : ([Extract<T[F], N>] extends [never] ? never : F) | `${F}.${NumberPath<T[F], N, [...Depth, F]>}`;
      }[keyof T & string];

/** Amounts to add to fields outside the key: a number for a number, and a bigint for a bigint. */
export type RecordAmounts<T, K extends readonly string[]> = {
  readonly [F in Exclude<NumberPath<T, number | bigint>, number extends K['length'] ? never : K[number]>]?:
    (F extends NumberPath<T, number> ? number : never) | (F extends NumberPath<T, bigint> ? bigint : never);
};

/** Record that may lack its key fields. */
export type WithoutKey<T, K extends readonly string[]> = number extends K['length']
  ? T
  : T | { [F in keyof T as Exclude<F, K[number]>]: T[F] };

/** Record of a `put`. The tag rules out a spread promise and the result of a query with `select`. */
export type WholeRecord<Input> = Input & {
  readonly [Symbol.toStringTag]?: 'a whole record: await a promise, and pass single fields to update';
};

/** Writes of a collection. Each changes the record and its index entries together, and fails with `already-exists` for a unique value in use. */
export interface RecordWrites<T, K extends readonly string[], Input, Options = unknown> {
  /**
   * Adds a record, and returns it as stored.
   * @throws {SynodError} `already-exists` if its key is in use
   */
  insert(record: Input, options?: ExpiryOptions & Options): Promise<T>;
  /**
   * Adds all records or none, and returns them as stored. They must fit into a transaction: 10,000 records, and 8 MiB with their index entries.
   * @throws {SynodError} `already-exists` if a key is in use, or occurs twice
   * @example
   * ```ts
   * const labels = await synod.collection('labels', { key: ['id'] });
   * await labels.insertMany([{ id: 'bug' }, { id: 'idea' }]);
   * ```
   */
  insertMany(records: readonly Input[], options?: ExpiryOptions & Options): Promise<T[]>;
  /** Adds a record, or replaces the one with its key, including the deadline. Stored fields that the schema does not know stay. Returns it as stored. */
  put(record: WholeRecord<Input>, options?: ExpiryOptions & VersionOptions & Options): Promise<T>;
  /**
   * Changes a record, and returns it as stored. The deadline stays, unless the options give a new one. The schema checks the whole record,
   * and stored fields that it does not know stay.
   * @param change fields to replace, or a function that returns the new record. The function runs again after a concurrent write.
   * @throws {SynodError} `not-found`
   */
  update(
    key: KeyArgument<T, K>,
    change: Partial<Input> | ((record: T) => Input),
    options?: ExpiryOptions & VersionOptions & ConditionOptions<T> & Options,
  ): Promise<T>;
  /**
   * Changes a record as `update` does, or adds it if it is missing. Returns it as stored.
   * @param change gets the record or undefined, and returns the new record. That may lack the key, unless it leaves out a stored field.
   * The function runs again after a concurrent write.
   * @example
   * ```ts
   * const visitors = await synod.collection('visitors', { key: ['id'] });
   * await visitors.upsert({ id: 1 }, (visitor) => ({ ...(visitor ?? { first: new Date() }), last: new Date() }));
   * ```
   */
  upsert(
    key: KeyArgument<T, K>,
    change: (record: T | undefined) => WithoutKey<Input, K>,
    options?: ExpiryOptions & Options,
  ): Promise<T>;
  /**
   * Adds to numbers of a record, once, and returns the new record. A missing field counts as 0, and the deadline stays. Outside a transaction
   * the store computes the sum, and concurrent calls do not conflict. With `derive`, or a schema other than `recordType`, an increment runs
   * as an update instead, and the schema checks it.
   * @throws {SynodError} `not-found`; `failed-precondition` if the condition does not hold, or a field is no number or would overflow
   * @example
   * ```ts
   * const stock = await synod.collection('stock', { key: ['id'] });
   * await stock.put({ id: 'tea', left: 3 });
   * console.log(await stock.increment({ id: 'tea' }, { left: -1, sold: 1 }, { if: { left: gte(1) } }));
   * ```
   */
  increment(key: KeyArgument<T, K>, amounts: RecordAmounts<T, K>, options?: ConditionOptions<T> & Options): Promise<T>;
  /** Deletes a record, and reports whether it existed. */
  delete(key: KeyArgument<T, K>, options?: VersionOptions & ConditionOptions<T> & Options): Promise<boolean>;
}
