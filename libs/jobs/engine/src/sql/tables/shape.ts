// Map tasks write each row as a line of JSON, and note the kinds of all values in a shape. The query's task merges the shapes into
// column types, so no type rests on a sample.
import { types } from 'node:util';
import { isPlain } from '@synod/records';

/** Kinds of values, as bits. */
export const KIND = {
  boolean: 1 << 0,
  /** Integer that a double holds exactly. */
  integer: 1 << 1,
  int64: 1 << 2,
  int128: 1 << 3,
  hugeInteger: 1 << 4,
  float: 1 << 5,
  text: 1 << 6,
  date: 1 << 7,
  bytes: 1 << 8,
  array: 1 << 9,
  object: 1 << 10,
  /** Object whose fields are not all noted. */
  wide: 1 << 11,
  // Cells of CSV, if their types are detected.
  emptyCell: 1 << 12,
  integerCell: 1 << 13,
  int64Cell: 1 << 14,
  floatCell: 1 << 15,
  /** Decimals, with one bit for each scale from 1 to `SCALE_MAX`. */
  decimalCells: 0x1ff << 16,
  /** Bigint that a double would hold exactly. */
  smallBigint: 1 << 25,
  /** Text with half of a surrogate pair. Its line has a null instead. */
  brokenText: 1 << 26,
} as const;

/** Maximum number of different fields at one place. Objects whose keys are data would otherwise give a column for each row. */
export const FIELDS_MAX = 2_000;
/** Most digits after the point with which a cell is a decimal. Products of four such numbers still fit DuckDB's 38 digits. */
const SCALE_MAX = 9;
/** Integer without a leading zero or a plus, which postal codes and phone numbers have. */
const INTEGER_CELL = /^-?(?:0|[1-9]\d*)$/;
const FRACTION_CELL = /^[+-]?(?:0|[1-9]\d{0,28})?\.(\d+)$/;
/** Number with an exponent as programs write it. A code such as `1E5` is none. */
const EXPONENT_CELL = /^[+-]?\d+(?:\.\d+[eE][+-]?|[eE][+-])\d{1,2}$/;

/** Shape as plain data. */
export type PackedShape = readonly [kinds: number, fields: [string, PackedShape][], items: PackedShape | null];

/** Kinds of all values that were seen at one place of the rows. Null has no kind. */
export class Shape {
  kinds = 0;
  readonly fields = new Map<string, Shape>();
  items: Shape | undefined;

  /** Notes a value that `jsonOf` has accepted. */
  note(value: unknown): void {
    const kind = kindOf(value);
    this.kinds |= kind;
    if (kind === KIND.object) {
      for (const name in value as object) this.field(name).note((value as Record<string, unknown>)[name]);
    } else if (kind === KIND.array) {
      this.items ??= new Shape();
      for (const item of value as unknown[]) this.items.note(item);
    }
  }

  /** Notes a row, and which of its cells are numbers. @param isCell tells the columns that come from CSV or from a folder's name */
  noteCells(row: object, isCell: (name: string) => boolean): void {
    this.kinds |= KIND.object;
    for (const [name, value] of Object.entries(row)) {
      if (typeof value === 'string' && isCell(name)) this.field(name).kinds |= cellKind(value);
      else this.field(name).note(value);
    }
  }

  pack(): PackedShape {
    return [this.kinds, Array.from(this.fields, ([name, field]) => [name, field.pack()]), this.items?.pack() ?? null];
  }

  merge([kinds, fields, items]: PackedShape): void {
    this.kinds |= kinds;
    for (const [name, field] of fields) this.field(name).merge(field);
    if (items !== null) (this.items ??= new Shape()).merge(items);
  }

  private field(name: string): Shape {
    let field = this.fields.get(name);
    if (field !== undefined) return field;
    field = new Shape();
    if (this.fields.size < FIELDS_MAX) this.fields.set(name, field);
    else this.kinds |= KIND.wide;
    return field;
  }
}

function kindOf(value: unknown): number {
  if (typeof value === 'string') return value.isWellFormed() ? KIND.text : KIND.brokenText;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? KIND.integer : KIND.float;
  if (typeof value === 'bigint') return integerKind(value);
  if (typeof value === 'boolean') return KIND.boolean;
  if (value === null || value === undefined) return 0;
  if (Array.isArray(value)) return KIND.array;
  if (isPlain(value)) return KIND.object;
  return types.isDate(value) ? KIND.date : KIND.bytes;
}

function integerKind(value: bigint): number {
  if (Number.isSafeInteger(Number(value))) return KIND.smallBigint;
  if (BigInt.asIntN(64, value) === value) return KIND.int64;
  return BigInt.asIntN(128, value) === value ? KIND.int128 : KIND.hugeInteger;
}

/** Returns the most digits after the point among the decimal cells of some kinds. */
export function scaleOf(kinds: number): number {
  return 32 - Math.clz32((kinds & KIND.decimalCells) >> 16);
}

export function cellKind(cell: string): number {
  if (cell === '') return KIND.emptyCell;
  if (!INTEGER_CELL.test(cell)) {
    const scale = FRACTION_CELL.exec(cell)?.[1]?.length;
    if (scale === undefined) return EXPONENT_CELL.test(cell) ? KIND.floatCell : KIND.text;
    return scale > SCALE_MAX ? KIND.floatCell : 1 << (15 + scale);
  }
  const kind = cell.length < 16 ? KIND.smallBigint : integerKind(BigInt(cell));
  return kind === KIND.smallBigint ? KIND.integerCell : kind === KIND.int64 ? KIND.int64Cell : KIND.text;
}
