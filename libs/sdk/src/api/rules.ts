import type { FieldName, KnownFields, RecordCondition } from './conditions';
import type { RelatedCollection } from './relations';

/** Result of `ref`. `Field` names the fields that the child must have. */
export interface Reference<Field = string> {
  readonly 'synod.reference': () => { readonly fields: readonly Field[] };
}

/** Options of `ref`. */
export interface ReferenceOptions<Field = string> {
  /** Effect of deleting a parent that has children: the deletion fails (the default), deletes them, or sets their fields to null. */
  readonly onDelete?: 'restrict' | 'cascade' | 'setNull' | undefined;
  /** Fields that `setNull` sets to null. Needed only if the reference has several fields outside the child's key. */
  readonly clear?: readonly Field[] | undefined;
}

/** Type of `ref`. */
export interface ReferenceBuilder {
  <T, const On extends Readonly<Record<string, string>>>(
    parents: RelatedCollection<T>,
    on: On & KnownFields<T, keyof On>,
    options?: ReferenceOptions<NoInfer<On[keyof On]>>,
  ): NoInfer<Reference<On[keyof On]>>;
  <const On extends Readonly<Record<string, string>>>(
    parents: string,
    on: On,
    options?: ReferenceOptions<NoInfer<On[keyof On]>>,
  ): NoInfer<Reference<On[keyof On]>>;
}

/** Checks in which a field that `T` lacks accepts no value. The compiler infers `Given`. An operator checks its own fields. */
export type KnownChecks<T, Given extends PropertyKey> = Readonly<
  Record<string, KnownFields<T, Given> | { readonly 'synod.operator': unknown } | string>
>;

/** Rules that the cluster keeps for every writer of a collection. Leaving one out of a declaration does not drop it. */
export interface RuleDeclarations<T> {
  /**
   * Whole number, 0 by default. Raise it in each release that changes the declaration. A declaration with a lower one changes nothing in
   * the cluster, and a dropped index or rule returns only with a higher one.
   */
  readonly version?: number | undefined;
  /**
   * Conditions that every record must meet, or their JSON from `describe`. A missing field is null. A comparison with an array must hold
   * for every element.
   */
  readonly checks?: Readonly<Record<string, RecordCondition<NoInfer<T>> | string>> | undefined;
  /** Fields that name the key of a record that must exist; see `ref`. */
  readonly references?:
    Readonly<Record<string, Reference<unknown extends T ? string : FieldName<NoInfer<T>> & string>>> | undefined;
  /**
   * JSON Schema of the records, in place of `schema`. Its `type` may also be `date`, `bigint` or `bytes`. With a higher
   * `version`, null says that the collection has no schema and no `derive` any more.
   */
  readonly shape?: Readonly<Record<string, unknown>> | null | undefined;
}

/** Rules of a collection as the cluster stores them. Each field is absent if there is nothing to list. */
export interface RuleInfo {
  readonly version?: number | undefined;
  /** JSON Schema that checks the writers without the schema; `unknown` if the schema's library gives none. */
  readonly shape?: Readonly<Record<string, unknown>> | 'unknown' | undefined;
  /** Present if the collection was declared with `derive`. */
  readonly derives?: true | undefined;
  readonly checks?: readonly {
    readonly name: string;
    /** Condition as JSON. */
    readonly condition: string;
    /** `building` until the older records are known to keep the rule. */
    readonly state: 'building' | 'ready';
  }[];
  readonly references?: readonly {
    readonly name: string;
    readonly collection: string;
    /** Field of this collection for each field of the parent's key. */
    readonly on: Readonly<Record<string, string>>;
    readonly onDelete: 'restrict' | 'cascade' | 'setNull';
    readonly clear?: readonly string[];
    readonly state: 'building' | 'ready';
  }[];
  /** Collections that refer to this one. */
  readonly referrers?: readonly string[] | undefined;
}
