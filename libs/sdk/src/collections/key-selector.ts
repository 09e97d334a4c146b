import {
  type Condition,
  conditionOf,
  EVERYTHING,
  FieldError,
  encodeNewRecord,
  type Fields,
  isOperator,
  isPlain,
  matches,
  naming,
  type Place,
  stringifyRecord,
} from '@synod/records';
import { childOf, isSame } from '../schema/paths';
import type { Context } from './context';
import { isIncluded } from './relations/included';
import { fitCondition, fitKey } from './schema-fit';

/** Largest values beside a key that an increment sends to a leader. A whole record may exceed the limits of a condition. */
const SENT_MAX = { fields: 16, characters: 4 << 10 } as const;

/**
 * Argument `key` of a call. Its key fields name a record, and each other field is a condition on that record. A single value or an operator
 * means what it means in a query. An object or an array must equal the stored one, so a whole record serves as a key, and no request's
 * body can become an operator.
 */
export class KeySelector {
  readonly place: Place;
  /** Values of the key fields, in their order. */
  private readonly key: readonly unknown[];
  /** Copies of the values beside the key; undefined if there are none. */
  private readonly values: Fields | undefined;
  private readonly operators: Fields | undefined;

  /** @throws {SynodError} `invalid-argument` */
  constructor(
    private readonly context: Context,
    given: unknown,
  ) {
    const { layout, declared } = context;
    this.place = layout.recordPlace(declared.key, given);
    const fields = given as Fields;
    // Such an object, as an entity with getters, may inherit its owner too, which would be overlooked.
    for (const field of declared.key)
      if (!Object.hasOwn(fields, field))
        throw layout.error('invalid-argument', 'the key inherits its fields: copy them into a plain object');
    this.key = declared.key.map((field) => fields[field]);
    const names: string[] = [];
    for (const name of Object.keys(fields))
      if (!declared.key.includes(name) && !isIncluded(fields, name)) names.push(name);
    if (names.length === 0) return;
    const entries = names.map((name) => [name, fields[name]] as const);
    const values = Object.fromEntries(entries.filter(([, value]) => !isOperator(value)));
    const operators = Object.fromEntries(entries.filter(([, value]) => isOperator(value)));
    this.operators = operators;
    this.values = naming(layout.name, () => {
      const missing = names.find((name) => fields[name] === undefined);
      if (missing !== undefined)
        throw new FieldError(missing, 'is undefined beside the key: leave it out, or pass null for a missing value');
      conditionOf(operators);
      return encodeNewRecord(values).record;
    });
  }

  /** Whether the argument has only the key. */
  get isBare(): boolean {
    return this.values === undefined;
  }

  /** Reports whether a record has exactly the given values in the key fields. */
  isKeyOf(record: Fields): boolean {
    return this.context.declared.key.every((field, at) => isSame(record[field], this.key[at]));
  }

  /** Refuses the conditions beside the key that the shape excludes. Call it within `fitting`. */
  fit(record: Fields | undefined): void {
    const { context, values, operators } = this;
    if (values === undefined) return;
    // Null under a misspelt name would match every record. But a whole record may have stored fields that the schema has lost.
    const nulls = Object.entries(values).filter(
      ([name, value]) => value === null && record && childOf(record, name) !== null,
    );
    for (const fields of [operators, ...nulls.map((entry) => Object.fromEntries([entry]))])
      fitCondition(
        context,
        naming(context.layout.name, () => conditionOf(fields)),
      );
  }

  /** Refuses a key that has found nothing, if the shape excludes its type. A stored record is reached whatever the type of its key. */
  checkMiss(): void {
    fitKey(this.context, this.place);
  }

  /** Returns the first field beside the key that a record does not match. */
  mismatchIn(record: Fields): string | undefined {
    const holds = ([name, value]: [string, unknown]): boolean => {
      if (isSame(value, childOf(record, name))) return true;
      return !isCompound(value) && matches(conditionOf({ [name]: value }), record);
    };
    const fields = Object.entries({ ...this.values, ...this.operators });
    return naming(this.context.layout.name, () => fields.find((field) => !holds(field))?.[0]);
  }

  /** Returns the first field that has a value beside the key, but none in a record that does not match it. */
  lackIn(record: Fields): string | undefined {
    const lacks = (name: string): boolean =>
      childOf(record, name) === undefined &&
      (isCompound(this.values?.[name]) || !matches(conditionOf({ [name]: this.values?.[name] }), record));
    return naming(this.context.layout.name, () => Object.keys(this.values ?? {}).find(lacks));
  }

  /** Returns the fields beside the key as a condition that a leader can test; undefined if none can express them. */
  asCondition(): Condition | undefined {
    const { values, operators, context } = this;
    if (values === undefined) return EVERYTHING;
    const all = Object.values(values);
    if (all.some(isCompound) || all.length > SENT_MAX.fields || stringifyRecord(values).length > SENT_MAX.characters)
      return undefined;
    return naming(context.layout.name, () => conditionOf({ ...values, ...operators }));
  }
}

function isCompound(value: unknown): boolean {
  return Array.isArray(value) || isPlain(value);
}
