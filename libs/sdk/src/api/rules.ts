import type { FieldName, KnownFields, RecordCondition } from './conditions';
import type { RelatedCollection } from './relations';

/** Result of `ref`. `Field` names the fields that the child must have. */
export interface Reference<Field = string> {
  /** Content for the SDK. Programs do not call it. */
  readonly 'synod.reference': () => {
    /** Fields of the child. */
    readonly fields: readonly Field[];
  };
}

/** Options of `ref`. */
export interface ReferenceOptions<Field = string> {
  /**
   * Effect of deleting a parent that has children: `restrict` (the default) fails the deletion, `cascade` deletes the children and applies their own
   * references, and `setNull` sets their fields to null.
   *
   * `setNull` leaves the fields of the child's key alone, and the child's schema must accept null in the others. A collection cannot have both
   * `setNull` and `derive`, because the deleting process cannot run the children's `derive`.
   */
  readonly onDelete?: 'restrict' | 'cascade' | 'setNull' | undefined;
  /** Fields that `setNull` sets to null. Needed only if the reference has several fields outside the child's key. */
  readonly clear?: readonly Field[] | undefined;
}

/** Type of `ref`. */
export interface ReferenceBuilder {
  /**
   * Declares a reference to a collection; see {@link ref}.
   * @example
   * ```ts
   * await synod.collection('posts', { key: ['id'], references: { author: ref(users, { id: 'authorId' }) } });
   * ```
   */
  <T, const On extends Readonly<Record<string, string>>>(
    parents: RelatedCollection<T>,
    on: On & KnownFields<T, keyof On>,
    options?: ReferenceOptions<NoInfer<On[keyof On]>>,
  ): NoInfer<Reference<On[keyof On]>>;
  /** Declares a reference to the collection with a name, which may be that of the collection that is being declared. */
  <const On extends Readonly<Record<string, string>>>(
    parents: string,
    on: On,
    options?: ReferenceOptions<NoInfer<On[keyof On]>>,
  ): NoInfer<Reference<On[keyof On]>>;
}

/** Checks in which a field that `T` lacks accepts no value. The compiler infers `Given`. An operator checks its own fields. */
export type KnownChecks<T, Given extends PropertyKey> = Readonly<
  Record<
    string,
    | KnownFields<T, Given>
    | {
        /** Mark of an operator, such as `anyOf`. */
        readonly 'synod.operator': unknown;
      }
    | string
  >
>;

/** Rules that the cluster keeps for every writer of a collection. Leaving one out of a declaration does not drop it. */
export interface RuleDeclarations<T> {
  /**
   * Whole number, 0 by default. Raise it in each release that changes the declaration. A declaration with a lower one changes nothing in the cluster,
   * and only a higher one can declare a dropped index or rule again.
   *
   * A declaration without a schema leaves the stored shape alone. A higher version with a schema and without `derive` lets other
   * writers write without `raw` again.
   */
  readonly version?: number | undefined;
  /**
   * Conditions that every record must meet, or their JSON from `describe`, by name. A missing field and an empty array are null. A comparison with an
   * array must hold for every element, while `some` asks for one. A check has at most 4 KiB as JSON. All checks share the limit in
   * "Work on one record" in docs/develop/queries.md.
   */
  readonly checks?: Readonly<Record<string, RecordCondition<NoInfer<T>> | string>> | undefined;
  /** Fields that hold the key of a record that must exist, by the name of the reference; see {@link ref}. */
  readonly references?:
    Readonly<Record<string, Reference<unknown extends T ? string : FieldName<NoInfer<T>> & string>>> | undefined;
  /**
   * JSON Schema (draft 2020-12) of the records, in place of `schema`. Its `type` may also be `date`, `bigint` or `bytes`. With a higher `version`,
   * null says that the collection has no schema and no `derive` any more.
   *
   * Annotations such as `title`, `default` and `format` are dropped. Any keyword but these is refused:
   * - any value: `type`, `const` and `enum` (single values), `anyOf`, `oneOf`, `allOf`, `not`, `$defs`, `$ref` (`#` or an entry of `$defs`)
   * - numbers: `minimum`, `maximum`, `exclusiveMinimum`, `exclusiveMaximum`, `multipleOf` (a whole number)
   * - texts: `minLength`, `maxLength`, `pattern` (without lookarounds and backreferences)
   * - arrays: `items`, `prefixItems`, `minItems`, `maxItems`, `uniqueItems`
   * - objects: `properties`, `required`, `additionalProperties`, `patternProperties`, `propertyNames`, `minProperties`, `maxProperties`
   */
  readonly shape?: Readonly<Record<string, unknown>> | null | undefined;
}

/** Rules of a collection as the cluster stores them. Each field is absent if there is nothing to list. */
export interface RuleInfo {
  /** Version of the declaration. */
  readonly version?: number | undefined;
  /** JSON Schema that checks the writers without the schema; `unknown` if the schema's library gives none. */
  readonly shape?: Readonly<Record<string, unknown>> | 'unknown' | undefined;
  /** Present if the collection was declared with `derive`. */
  readonly derives?: true | undefined;
  /** Conditions that every record must meet. */
  readonly checks?: readonly {
    /** Name of the check. */
    readonly name: string;
    /** Condition as JSON. */
    readonly condition: string;
    /** State of the check: `building` until the older records are known to meet it. */
    readonly state: 'building' | 'ready';
  }[];
  /** References of this collection to its parents. */
  readonly references?: readonly {
    /** Name of the reference. */
    readonly name: string;
    /** Name of the parents' collection. */
    readonly collection: string;
    /** Field of this collection for each field of the parent's key. */
    readonly on: Readonly<Record<string, string>>;
    /** Effect of deleting a parent that has children. */
    readonly onDelete: 'restrict' | 'cascade' | 'setNull';
    /** Fields that `setNull` sets to null. */
    readonly clear?: readonly string[];
    /** State of the reference: `building` until the older records are known to have their parents. */
    readonly state: 'building' | 'ready';
  }[];
  /** Collections that refer to this one. */
  readonly referrers?: readonly string[] | undefined;
}
