import { isDate, isUint8Array } from 'node:util/types';
import { type Fields, isPlain } from '@synod/records';
import { countText } from '../../units';
import { KEPT_WRAPPERS, unwrap } from './extended-json';
import { type Dialect, isJson, parseFields } from './json-fields';
import { fieldError, type FieldType, Literal, typeOf } from './literal';
import { readScalar, type ScalarRules } from './scalars';

export interface ConversionRules extends ScalarRules {
  readonly dialect: Dialect;
  /** Type to store, by the path of a field. The path of an array stands for its elements. */
  readonly types?: ReadonlyMap<string, FieldType> | undefined;
  /** Text that stands for null. */
  readonly null?: string | undefined;
}

/** Number of lines in the report that name their field. An object that serves as a map can have millions of names. */
const NAMED_LINES_MAX = 200;

/** Gives the values of a file the types of a record, and counts each conversion. */
export class Converter {
  /** Fields of `--types` that no record has had so far. */
  readonly unseen: Set<string>;
  /** Whether a value has become a bigint. No value of an export does, because its bigints have a tag. */
  hasMadeBigint = false;
  private readonly counts = new Map<string, number>();

  constructor(private readonly rules: ConversionRules) {
    this.unseen = new Set(rules.types?.keys());
  }

  /**
   * Converts the fields of an object in place.
   * @throws {SynodError} `invalid-argument` if a value does not fit its type
   */
  convert(fields: Fields, prefix = ''): Fields {
    for (const name of Object.keys(fields)) fields[name] = this.valueOf(fields[name], prefix + name);
    return fields;
  }

  /** Returns one line for each field and kind of conversion. */
  report(): string[] {
    return [...this.counts].map(([conversion, count]) => `${conversion} (${countText(count, 'value')})`);
  }

  private valueOf(given: unknown, field: string): unknown {
    const wanted = this.rules.types?.get(field);
    if (wanted !== undefined) this.unseen.delete(field);
    if (wanted !== 'json') return this.typed(given, field, wanted);
    return this.typed(given, field, typeof given === 'string' ? wanted : undefined);
  }

  private typed(given: unknown, field: string, wanted: FieldType | undefined): unknown {
    if (given == null) return given;
    if (Array.isArray(given)) return given.map((item) => this.typed(item, field, wanted));
    if (given instanceof Literal) return this.read(given, field, wanted);
    if (isPlain(given)) return this.objectOf(given, field, wanted);
    const type = typeOf(given);
    const isSpecial = given === this.rules.null || (type === 'number' && !Number.isFinite(given));
    if ((wanted ?? type) === type && !isSpecial) return given;
    return this.read(new Literal(type, textOf(given), type), field, wanted);
  }

  private objectOf(given: Fields, field: string, wanted: FieldType | undefined): unknown {
    if (this.rules.dialect === 'extended') {
      const literal = unwrap(given, field);
      if (literal !== undefined) return this.read(literal, field, wanted);
      const kept = KEPT_WRAPPERS.find((name) => name in given);
      if (kept !== undefined) this.count(field, `${kept} kept as an object`);
    }
    if (wanted === undefined) return this.convert(given, `${field}.`);
    throw fieldError(field, `is an object, but --types names it as ${wanted}`);
  }

  private read({ origin, text, type: natural }: Literal, field: string, wanted: FieldType | undefined): unknown {
    const type = natural === 'json' && text === 'null' ? natural : (wanted ?? natural);
    const isEmpty = natural === 'string' && type !== 'string' && text.trim() === '';
    if (isEmpty || text === this.rules.null) {
      this.count(field, `${isEmpty ? 'empty string' : JSON.stringify(text)} to null`);
      return null;
    }
    if (type === 'json') {
      if (!isJson(text)) throw fieldError(field, 'is not JSON');
      const { value } = parseFields(`{"value":${text}}`, this.rules.dialect);
      this.count(field, `${origin} to ${value === null ? 'null' : 'json'}`);
      return this.typed(value, field, undefined);
    }
    // Only text that a person has typed can have a decimal comma.
    const rules = origin === 'string' ? this.rules : { ...this.rules, decimal: '.' as const };
    const { value, remark } = readScalar(text, type, field, rules);
    if (typeof value === 'bigint') this.hasMadeBigint = true;
    this.count(field, `${origin} to ${typeOf(value)}${remark === undefined ? '' : `, ${remark}`}`);
    return value;
  }

  private count(field: string, conversion: string): void {
    const named = `${JSON.stringify(field)}: ${conversion}`;
    const line = this.counts.size < NAMED_LINES_MAX || this.counts.has(named) ? named : `other fields: ${conversion}`;
    this.counts.set(line, (this.counts.get(line) ?? 0) + 1);
  }
}

function textOf(value: unknown): string {
  if (isDate(value)) return value.toISOString();
  return isUint8Array(value) ? Buffer.from(value).toString('base64') : String(value);
}
