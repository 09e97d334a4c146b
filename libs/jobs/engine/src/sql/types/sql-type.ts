// Types of DuckDB as trees, and as the text that `DESCRIBE` prints and a cast takes.
import { identifier } from '../sql-text';

/** A string is a type without parts, such as `DECIMAL(12,2)`. */
export type SqlType =
  | string
  | { readonly item: SqlType }
  | { readonly fields: readonly Field[] }
  | { readonly key: SqlType; readonly value: SqlType };

export type Field = readonly [name: string, type: SqlType];

/** Type of a column without values. It fits wherever a value is expected. */
export const NULL_TYPE = '"NULL"';
/** Maximum precision of DuckDB's decimals. */
export const SQL_DIGITS_MAX = 38;

const NAME = /"((?:[^"]|"")*)" |([^ ]+) /y;
/** Name of a type with its arguments, which may be quoted. */
const SCALAR = /[^,()[]+(?:\((?:'[^']*'|[^')])*\))?/y;

export function parseType(text: string): SqlType {
  return new TypeParser(text).type();
}

export function typeText(type: SqlType): string {
  if (typeof type === 'string') return type;
  if ('item' in type) return `${typeText(type.item)}[]`;
  if ('key' in type) return `MAP(${typeText(type.key)}, ${typeText(type.value)})`;
  return `STRUCT(${type.fields.map(([name, field]) => `${identifier(name)} ${typeText(field)}`).join(', ')})`;
}

/** Returns the digits of a decimal type; undefined for any other type. */
export function decimalDigits(type: SqlType): { readonly precision: number; readonly scale: number } | undefined {
  const match = typeof type === 'string' ? /^DECIMAL\((\d+), ?(\d+)\)$/.exec(type) : null;
  return match === null ? undefined : { precision: Number(match[1]), scale: Number(match[2]) };
}

class TypeParser {
  private offset = 0;

  constructor(private readonly text: string) {}

  type(): SqlType {
    let type = this.withoutLists();
    while (this.skips('[]')) type = { item: type };
    return type;
  }

  private withoutLists(): SqlType {
    if (this.skips('STRUCT(')) return { fields: this.parts(() => [this.name(), this.type()] as const) };
    if (!this.skips('MAP(')) return this.match(SCALAR)[0].replace(' WITH TIME ZONE', 'TZ');
    const [key, value] = this.parts(() => this.type());
    return { key: key!, value: value! };
  }

  /** Parses a list up to its closing parenthesis. */
  private parts<Part>(part: () => Part): Part[] {
    const parts = [part()];
    while (this.skips(', ')) parts.push(part());
    this.match(/\)/y);
    return parts;
  }

  private name(): string {
    const [, quoted, bare] = this.match(NAME);
    return bare ?? quoted!.replaceAll('""', '"');
  }

  private skips(token: string): boolean {
    const isNext = this.text.startsWith(token, this.offset);
    if (isNext) this.offset += token.length;
    return isNext;
  }

  private match(pattern: RegExp): RegExpExecArray {
    pattern.lastIndex = this.offset;
    const match = pattern.exec(this.text);
    if (match === null) throw new Error(`the SQL type ${this.text} has an unknown form`);
    this.offset = pattern.lastIndex;
    return match;
  }
}
