import type { Collection } from './collections';
import type {
  AnyRecord,
  CollectionDeclaration,
  CollectionOptions,
  DerivedFields,
  DerivedInput,
  DerivedRecord,
  IndexDeclarations,
  LiteralHint,
  OpenOptions,
} from './declarations';
import type { FieldPath, KnownFields, RecordCondition } from './conditions';
import type { KnownChecks } from './rules';
import type { Synod } from './synod';

/** Connection that is opened by its first call. Until then, it needs no cluster, and does not keep the process running. */
export interface LazySynod extends Synod {
  // The overloads are those of `Collections.collection`, without the promise.
  /**
   * Returns at once a collection with derived fields. Its first call declares it.
   *
   * That call waits for new indexes, unless you pass the option `background`. A snapshot first declares all lazy collections that no call
   * has used yet. A transaction that creates its collection runs twice.
   * @example
   * ```ts
   * await using lazy = connectLazily();
   * const visits = lazy.lazyCollection('visits', { key: ['id'] });
   * await visits.put({ id: 1 });
   * ```
   */
  lazyCollection<
    const K extends readonly (keyof T & string)[],
    Derived extends DerivedFields<AnyRecord extends T ? unknown : Input> & LiteralHint = never,
    T = AnyRecord,
    const I extends IndexDeclarations<FieldPath<T>, RecordCondition<T>> = number extends K['length']
      ? IndexDeclarations<FieldPath<T>, RecordCondition<T>>
      : Record<never, never>,
    Input = T,
    Given extends PropertyKey = never,
    Checked extends PropertyKey = never,
  >(
    name: string,
    declaration: Omit<CollectionDeclaration<T, K, I, Input>, 'derive'> & {
      readonly indexes?: IndexDeclarations<string, KnownFields<T, Given>>;
      readonly checks?: KnownChecks<T, Checked> | undefined;
      readonly derive: (record: Input, before: T | undefined) => Derived;
    },
    options?: CollectionOptions,
  ): Collection<DerivedRecord<T, Derived>, K, I, DerivedInput<Input, Derived>>;
  /** Returns at once a collection without a schema. Its first call reads the stored declaration. */
  lazyCollection(name: string, declaration?: undefined, options?: OpenOptions): Collection;
  /** Returns at once the collection that `collection` would return. Its first call declares it, and fails if the declaration does. */
  lazyCollection<
    T = AnyRecord,
    const K extends readonly (keyof T & string)[] = readonly (keyof T & string)[],
    const I extends IndexDeclarations<FieldPath<T>, RecordCondition<T>> = number extends K['length']
      ? IndexDeclarations<FieldPath<T>, RecordCondition<T>>
      : Record<never, never>,
    Input = T,
    Given extends PropertyKey = never,
    Checked extends PropertyKey = never,
  >(
    name: string,
    declaration: CollectionDeclaration<T, K, I, Input> & {
      readonly indexes?: IndexDeclarations<string, KnownFields<T, Given>>;
      readonly checks?: KnownChecks<T, Checked> | undefined;
    },
    options?: CollectionOptions,
  ): Collection<T, K, I, Input>;
}
