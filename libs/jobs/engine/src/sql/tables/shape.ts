// Map tasks write each row as a line of JSON, and note the kinds of all values in a shape. The query's task merges the shapes into
// column types, so no type rests on a sample.
import type { Decimal } from '../../values/decimal';
import { INTEGERS, KIND, kindOf, plainWholeDigits, spelledKind } from './kinds';

/** Maximum number of different fields at one place. Objects whose keys are data would otherwise give a column for each row. */
export const FIELDS_MAX = 2_000;
const POWERS_OF_TEN = Array.from({ length: 17 }, (_, exponent) => 10 ** exponent);

/** Shape as plain data. */
export type PackedShape = readonly [
  numbers: readonly [kinds: number, spelled: number, digits: number, scale: number],
  fields: [string, PackedShape][],
  items: PackedShape | null,
];

/** Treatment of the texts among some values. To find out what a text spells takes time. */
export type Texts = 'spelled' | 'plain';

/** Kinds of all values that were seen at one place of the rows. Null has no kind. */
export class Shape {
  kinds = 0;
  /** Kinds of the values that the texts spell. Once one spells none, the later ones are not examined. */
  spelled = 0;
  /** Most digits before and after the point, in the decimals and in the spelled numbers. */
  digits = 0;
  scale = 0;
  readonly fields = new Map<string, Shape>();
  items: Shape | undefined;

  /** Notes a value that `jsonOf` has accepted. */
  note(value: unknown, texts: Texts): void {
    const kind = kindOf(value);
    this.kinds |= kind;
    if (kind === KIND.text) {
      if (texts === 'spelled') this.noteCell(value as string);
    } else if (kind === KIND.decimal) this.noteDecimal(value as Decimal);
    else if (kind === KIND.object) {
      for (const name in value as object) this.field(name).note((value as Record<string, unknown>)[name], texts);
    } else if (kind === KIND.array) {
      this.items ??= new Shape();
      for (const item of value as unknown[]) this.items.note(item, texts);
    }
  }

  /** Notes a cell of CSV, or the value in a folder's name. */
  noteCell(cell: string): void {
    this.kinds |= KIND.text;
    if (this.spelled & KIND.text) return;
    const whole = plainWholeDigits(cell);
    const kind = whole < 0 ? spelledKind(cell) : whole < cell.length ? KIND.decimal : KIND.integer;
    this.spelled |= kind;
    if ((kind & (INTEGERS | KIND.decimal)) === 0) return;
    const point = whole >= 0 ? whole : kind & KIND.decimal ? cell.indexOf('.') : cell.length;
    // A sign and the zero of 0.5 need no digit.
    let start = cell[0] === '-' || cell[0] === '+' ? 1 : 0;
    if (cell[start] === '0') start++;
    this.widen(point - start, cell.length - point - 1);
  }

  field(name: string): Shape {
    let field = this.fields.get(name);
    if (field !== undefined) return field;
    field = new Shape();
    if (this.fields.size < FIELDS_MAX) this.fields.set(name, field);
    else this.kinds |= KIND.wide;
    return field;
  }

  pack(): PackedShape {
    const fields = Array.from(this.fields, ([name, field]): [string, PackedShape] => [name, field.pack()]);
    return [[this.kinds, this.spelled, this.digits, this.scale], fields, this.items?.pack() ?? null];
  }

  merge([[kinds, spelled, digits, scale], fields, items]: PackedShape): this {
    this.kinds |= kinds;
    this.spelled |= spelled;
    this.widen(digits, scale);
    for (const [name, field] of fields) this.field(name).merge(field);
    if (items !== null) (this.items ??= new Shape()).merge(items);
    return this;
  }

  private noteDecimal({ units, scale }: Decimal): void {
    const magnitude = units < 0 ? -units : units;
    const fits = magnitude < (POWERS_OF_TEN[this.digits + scale] ?? 1);
    this.widen(fits ? 0 : String(magnitude).length - scale, scale);
  }

  private widen(digits: number, scale: number): void {
    if (digits > this.digits) this.digits = digits;
    if (scale > this.scale) this.scale = scale;
  }
}
