import { types } from 'node:util';
import { FOUND, FOUND_COLUMNS_MAX, type Found } from '../../manifest/found-columns';
import { isDecimal } from '../../values/decimal';
import { timeKindOf } from '../../values/times';

/** Digits of the largest integer that a number holds exactly. */
const NUMBER_DIGITS = 16;

type Column = { -readonly [Field in keyof Found['columns'][number]]: Found['columns'][number][Field] };

/** Kinds of the values that one attempt writes to JSON lines without declared types. */
export class FoundTypes {
  private readonly byName = new Map<string, Column>();
  /** Columns in the order of the last row. Most rows have the same order, and then need no lookup. */
  private readonly recent: (Column | undefined)[] = [];
  private isPartial = false;

  /** Undefined if there was no field. */
  get found(): Found | undefined {
    return this.byName.size === 0 ? undefined : { columns: [...this.byName.values()], isPartial: this.isPartial };
  }

  note(row: Readonly<Record<string, unknown>>): void {
    let at = 0;
    for (const name in row) {
      let column = this.recent[at];
      if (column?.name !== name) column = this.recent[at] = this.columnOf(name);
      at++;
      if (column !== undefined && (column.kinds & FOUND.other) === 0) column.kinds |= noteValue(column, row[name]);
    }
  }

  private columnOf(name: string): Column | undefined {
    if (this.byName.size < FOUND_COLUMNS_MAX)
      return this.byName.getOrInsertComputed(name, () => ({ name, kinds: 0, digits: 0, scale: 0 }));
    this.isPartial ||= !this.byName.has(name);
    return this.byName.get(name);
  }
}

/** Returns the kind of a value, and widens the column for its digits. */
function noteValue(column: Column, value: unknown): number {
  if (value === null || value === undefined) return 0;
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) {
    widen(column, value as number | bigint, 0);
    return FOUND.integer;
  }
  if (isDecimal(value)) {
    widen(column, value.units, value.scale);
    return FOUND.decimal;
  }
  const kind = timeKindOf(value);
  if (kind === undefined) return types.isUint8Array(value) ? FOUND.bytes : FOUND.other;
  return kind === 'instant' && types.isDate(value) ? FOUND.date : FOUND[kind];
}

function widen(column: Column, units: number | bigint, scale: number): void {
  const length = typeof units === 'number' ? NUMBER_DIGITS : String(units < 0n ? -units : units).length;
  column.digits = Math.max(column.digits, length - scale);
  column.scale = Math.max(column.scale, scale);
}
