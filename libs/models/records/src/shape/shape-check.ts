import type { Condition, Test } from '../conditions/condition';
import { FieldError } from '../field-error';
import { encodeElement, NULL, type Packed, typeOf, type ValueType } from '../tuple';
import type { FieldShape, RecordShape } from './record-shape';

export const TYPE_TEXTS: Readonly<Record<ValueType | 'object', string>> = {
  boolean: 'a boolean',
  number: 'a number',
  bigint: 'a bigint',
  date: 'a Date',
  string: 'a text',
  bytes: 'bytes',
  object: 'an object',
};

/**
 * Refuses the fields and values of a call that a shape excludes. Such a test fails for every record, and so its negation selects them all.
 * Null always passes, because a record that is older than a required field lacks it. Each method throws a `FieldError`.
 */
export class ShapeCheck {
  /**
   * @param remedy advice for a caller who means records that do not fit the schema
   * @param unchecked paths that pass, with all paths below them
   */
  constructor(
    private readonly shape: RecordShape,
    private readonly remedy: (path: string) => string,
    private readonly unchecked: readonly string[] = [],
  ) {}

  /** Returns undefined for an unchecked path. */
  field(path: string): FieldShape | undefined {
    if (this.unchecked.some((each) => path === each || path.startsWith(`${each}.`))) return undefined;
    const field = this.shape.fieldAt(path);
    if (field === undefined) throw this.refusal(path, 'is not in the schema: correct the name');
    return field;
  }

  value(path: string, value: unknown): void {
    this.element(path, encodeElement(value, path));
  }

  condition(condition: Condition): void {
    this.part(condition, { prefix: '', isNegated: false });
  }

  private part(condition: Condition, at: { readonly prefix: string; readonly isNegated: boolean }): void {
    const { prefix, isNegated } = at;
    if ('parts' in condition) {
      for (const part of condition.parts) this.part(part, at);
    } else if (condition.kind === 'not') {
      this.part(condition.part, { prefix, isNegated: !isNegated });
    } else if (condition.kind === 'some') {
      this.type(prefix + condition.path, 'object');
      this.part(condition.part, { prefix: `${prefix}${condition.path}.`, isNegated });
    } else if (condition.kind === 'words') {
      for (const field of condition.fields) this.type(prefix + field, 'string');
    } else {
      this.test(prefix + condition.field, condition);
      if (isNegated) this.excludedTexts(prefix + condition.field, condition);
    }
  }

  private test(path: string, test: Test): void {
    if (test.kind === 'values') for (const { start } of test.ranges) this.element(path, start);
    else if (test.kind === 'bounds') this.element(path, test.lower.type);
    else this.type(path, 'string');
  }

  /** Refuses a misspelt member of an enumeration under `not`. Without `not`, it rightly finds nothing, and may come from a request. */
  private excludedTexts(path: string, test: Test): void {
    const texts = this.field(path)?.texts;
    if (texts === undefined || test.kind !== 'values' || test.ignoreCase) return;
    const allowed = new Set(texts.map((text) => encodeElement(text, path)));
    if (test.ranges.some(({ start }) => typeOf(start) === 'string' && !allowed.has(start)))
      throw this.refusal(
        path,
        'has a text under not that the schema does not list, which excludes nothing: correct it',
      );
  }

  private element(path: string, element: Packed): void {
    if (element === NULL) this.field(path);
    else this.type(path, typeOf(element));
  }

  private type(path: string, type: ValueType | 'object'): void {
    const types = this.field(path)?.types;
    if (types === undefined || types.has(type)) return;
    const dateInJson = types.has('date') ? '; JSON writes a date as {"$date":"2030-01-31T00:00:00Z"}' : '';
    throw this.refusal(
      path,
      `is ${typesText(types)} in the schema, and is compared with ${TYPE_TEXTS[type]}: convert the value${dateInJson}`,
    );
  }

  private refusal(path: string, problem: string): FieldError {
    return new FieldError(path, `${problem}; ${this.remedy(path)}`);
  }
}

export function typesText(types: NonNullable<FieldShape['types']>): string {
  return [...types].map((type) => TYPE_TEXTS[type]).join(' or ') || 'null';
}
