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
} as const;

/** Maximum number of different fields at one place. Objects whose keys are data would otherwise give a column for each row. */
export const FIELDS_MAX = 2_000;
/** Number as a program writes it. A postal code with a leading zero is none. */
const NUMBER_CELL = /^-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d{1,2})?$/;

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

  /** Notes a row of CSV, and which of its cells are numbers. */
  noteCells(row: object): void {
    this.kinds |= KIND.object;
    for (const [name, cell] of Object.entries(row))
      this.field(name).kinds |= typeof cell === 'string' ? cellKind(cell) : kindOf(cell);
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
  if (typeof value === 'string') return KIND.text;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? KIND.integer : KIND.float;
  if (typeof value === 'bigint') return integerKind(value);
  if (typeof value === 'boolean') return KIND.boolean;
  if (value === null || value === undefined) return 0;
  if (Array.isArray(value)) return KIND.array;
  if (isPlain(value)) return KIND.object;
  return types.isDate(value) ? KIND.date : KIND.bytes;
}

function integerKind(value: bigint): number {
  if (Number.isSafeInteger(Number(value))) return KIND.integer;
  if (BigInt.asIntN(64, value) === value) return KIND.int64;
  return BigInt.asIntN(128, value) === value ? KIND.int128 : KIND.hugeInteger;
}

function cellKind(cell: string): number {
  const match = NUMBER_CELL.exec(cell);
  if (match === null) return cell === '' ? KIND.emptyCell : KIND.text;
  if (match[1] !== undefined || match[2] !== undefined) return KIND.floatCell;
  const kind = cell.length < 16 ? KIND.integer : integerKind(BigInt(cell));
  return kind === KIND.integer ? KIND.integerCell : kind === KIND.int64 ? KIND.int64Cell : KIND.text;
}
