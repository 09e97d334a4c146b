import type { RecordCondition, Sortable } from './conditions';
import type { ExpiryOptions } from './transactions';

/** Key fields of a record. */
export type RecordKey<T, K extends readonly string[]> = { readonly [F in K[number]]: T[F & keyof T] };

/** Values that a record must have, besides its key. */
type FieldsBesideKey<T> = { readonly [F in keyof T]?: T[F] };

/**
 * Key that a call takes: an object with the key fields as its own properties. After `collection<User>(…)`, the compiler does not know the key's
 * fields, and leaves that check to the call.
 *
 * Any other field is a condition. Unless it matches, a read finds nothing, and a write fails with `failed-precondition`. So a whole record serves as
 * a key only while the stored record has the same values.
 * - A value or an operator matches as in a query, so null matches a missing field.
 * - An object or an array matches only an equal one, so a request's body cannot make the call match other records.
 * - `undefined` fails with `invalid-argument`.
 */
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
   * Condition that the stored record must match. Otherwise the write fails with `failed-precondition`. If the record is missing, the call behaves as
   * without a condition.
   *
   * `{}` matches every record, and `{ owner: null }` a record without an owner. `undefined` and `{ owner: undefined }` fail with `invalid-argument`.
   * To accept only a token that is set, write `{ token: allOf(not(null), given) }`.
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
  /** Marker for the compiler, which is never stored. */
  readonly [Symbol.toStringTag]?: 'a whole record: await a promise, and pass single fields to update';
};

/**
 * Writes of a collection. Each changes the record and its index entries together, and fails with `already-exists` for a unique value in use. An
 * expired record counts as missing, and frees its unique values.
 *
 * Outside a transaction, the calls of one connection for the same record take turns and share their requests. Each has its own result or error, and a
 * watch reports each write. The function of an `update` then gets the result of the call before it, which may not be stored yet. If that call fails,
 * the function runs again. The writes commit one by one, which is slower, if they come from many processes, if each sets another `expiresAt`, or if
 * they change index entries that a split has put on another shard.
 */
export interface RecordWrites<T, K extends readonly string[], Input, Options = unknown> {
  /**
   * Adds a record, and returns it as stored.
   * @throws {SynodError} `already-exists` if its key is in use
   * @example
   * ```ts
   * console.log(await users.insert({ id: 3, name: 'Cy' })); // { id: 3, name: 'Cy' }
   * ```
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
  /**
   * Adds a record, or replaces the one with its key, and returns it as stored. Without `ttlMs` or `expiresAt`, the record becomes permanent.
   *
   * Stored fields that the schema does not know stay; under a new key, such a field is refused. A handle without a schema knows every field, so its
   * `put` replaces them all. The same holds for `recordType`, and for a loose object whose library gives no shape. With any other loose
   * object as schema, a field stays only if the stored shape names it and this schema does not. A plain object of ArkType knows only the fields that it names.
   * @throws {SynodError} `invalid-argument` if the record is the result of a `select`, and a stored field would be lost. The call recognizes the
   * result itself, and each copy that shares an object or a date with it. Among the connection's last 10,000 results, it also recognizes a record
   * with the same key and just the selected fields.
   * @example
   * ```ts
   * await users.put({ id: 1, name: 'Ada Lovelace' });
   * await users.put({ id: 3, name: 'Guest' }, { ttlMs: 60_000 });
   * ```
   */
  put(record: WholeRecord<Input>, options?: ExpiryOptions & VersionOptions & Options): Promise<T>;
  /**
   * Changes a record, and returns it as stored. The expiry stays, unless the options give a new one; `ttlMs: Infinity` removes it. The schema checks
   * the whole record.
   *
   * Stored fields that the schema does not know stay, also in a nested object that is replaced. Such a field is removed only together with its
   * object or element, or if the function takes it out of its argument. In an array, it stays with an element that is unchanged, or that
   * the function changes with a spread, as in `{ ...line, quantity }`. To recognize such elements, the objects of a record that does not fit the
   * schema carry a symbol, which is never stored.
   *
   * A write fails with `invalid-argument` if it cannot keep such a field, because it:
   * - changes the field's element in another way, or moves it to an array of another name;
   * - makes the field's object another variant of a union;
   * - removes the field's object or element, and also adds one;
   * - gives the field a new value, which the schema strips or refuses.
   * @param change top-level fields to replace, or a synchronous function that returns the new record. The function runs again after a concurrent
   * write. To remove a field, use the function.
   * @throws {SynodError} `not-found`
   * @example
   * ```ts
   * await issues.update({ id: 1 }, { status: 'closed' });
   * const issue = await issues.update({ id: 1 }, (old) => ({ ...old, labels: [...old.labels, 'done'] }));
   * console.log(issue.status, issue.labels); // closed [ 'bug', 'done' ]
   * ```
   */
  update(
    key: KeyArgument<T, K>,
    change: Partial<Input> | ((record: T) => Input),
    options?: ExpiryOptions & VersionOptions & ConditionOptions<T> & Options,
  ): Promise<T>;
  /**
   * Changes a record as `update` does, or adds it if it is missing. Returns it as stored. Concurrent upserts of a missing record all succeed, and
   * each sees the one before it.
   * @param change gets the record or undefined, and returns the whole new record. It runs again after a concurrent write. A result that leaves out
   * a stored field must have the key fields, which shows that you mean the whole record. Any other result may lack them. A result that adds the record must have the
   * further fields of `key`, if there are any.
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
   * Adds to up to 100 fields of a record together, and returns the new record. A missing field, or a missing object on its path, counts as 0.
   * Fractions round as in JavaScript, and the expiry stays. The user needs permission to read and write the whole collection.
   *
   * The leader of the record's shard computes the sum, so concurrent calls do not conflict. Each takes effect at most once, and a watch reports each.
   * After `outcome-unknown`, calling again may add twice. In the condition `if`, a missing field is null: `not(gte(5))` lets a new counter pass, and
   * `lt(5)` does not. For a bound that holds for all writers, declare a check instead.
   *
   * In these cases an increment runs as an update, so increments of one record may have to commit one by one:
   * - It is part of a transaction.
   * - The handle has `derive`, or a schema other than `recordType`. With `synod.collection(name)`, the leader tests the sum against the stored shape
   *   and the checks instead.
   * - It changes the field of a reference, or index entries that a split has put on another shard.
   * - The further fields of `key` hold an object or an array, or exceed 16 fields or 4 KiB.
   * @throws {SynodError} `not-found` without the record; `already-exists` if the sum is in use in a unique index
   * @throws {SynodError} `failed-precondition` if the condition does not hold, a field is null or no number, a bigint meets a number, a sum of
   * numbers lies beyond ±(2⁵³ − 1), or a path is ambiguous or leads into an array
   * @throws {SynodError} `invalid-argument` if the sum fails a check, the field is derived or belongs to the key, or an amount is undefined, `NaN` or
   * a text
   * @example
   * ```ts
   * const stock = await synod.collection('stock', { key: ['id'] });
   * await stock.put({ id: 'tea', left: 3 });
   * console.log(await stock.increment({ id: 'tea' }, { left: -1, sold: 1 }, { if: { left: gte(1) } }));
   * ```
   */
  increment(key: KeyArgument<T, K>, amounts: RecordAmounts<T, K>, options?: ConditionOptions<T> & Options): Promise<T>;
  /**
   * Deletes a record, and reports whether it existed.
   * @throws {SynodError} `failed-precondition` with the reason `record-referenced` if a reference with `restrict` names the record
   * @example
   * ```ts
   * console.log(await issues.delete({ id: 3 }), await issues.delete({ id: 3 })); // true false
   * ```
   */
  delete(key: KeyArgument<T, K>, options?: VersionOptions & ConditionOptions<T> & Options): Promise<boolean>;
}
