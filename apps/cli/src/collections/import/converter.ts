import { isDate, isUint8Array } from 'node:util/types';
import { type Fields, isPlain, ShapeNode } from '@synod/records';
import { countText } from '../../units';
import { nested, typeOfText, typeOfValue } from './by-shape';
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
  /** Shape that gives the other fields their types. */
  readonly shape?: ShapeNode | undefined;
  /** Whether the records are rows of CSV, whose cells have no types. */
  readonly hasCells?: boolean;
}

/** Place of a value in its record. */
interface Spot {
  readonly field: string;
  readonly node: ShapeNode;
  readonly isCell: boolean;
}

/** Number of lines in the report that name their field. An object that serves as a map can have millions of names. */
const NAMED_LINES_MAX = 200;

/** Gives the values of a file the types of a record, and counts each conversion. */
export class Converter {
  /** Fields of `--types` that no record has had so far. */
  readonly unseen: Set<string>;
  /** Whether a value has become a bigint. No value of an export does, because its bigints have a tag. */
  hasMadeBigint = false;
  /** Number of conversions so far. Each change of a value counts. */
  conversionCount = 0;
  private readonly counts = new Map<string, number>();

  constructor(private readonly rules: ConversionRules) {
    this.unseen = new Set(rules.types?.keys());
  }

  /**
   * Returns the fields of a record with their types. May change the argument.
   * @throws {SynodError} `invalid-argument` if a value does not fit its type
   */
  convert(fields: Fields): Fields {
    const { shape, hasCells = false } = this.rules;
    const record = hasCells && shape !== undefined ? nested(fields, shape) : fields;
    return this.fieldsOf(record, '', { node: shape ?? ShapeNode.ANY, isCell: hasCells });
  }

  /** Returns one line for each field and kind of conversion. */
  report(): string[] {
    return [...this.counts].map(([conversion, count]) => `${conversion} (${countText(count, 'value')})`);
  }

  private fieldsOf(fields: Fields, prefix: string, { node: object, isCell }: Omit<Spot, 'field'>): Fields {
    for (const name of Object.keys(fields)) {
      const node = object.field(name);
      const isEmptyCell = isCell && fields[name] === null;
      // Where the shape allows no null, an empty cell is an empty text, as it is with quotes.
      const given = isEmptyCell && node.types?.has('null') === false ? '' : fields[name];
      if (isEmptyCell && given === null) this.count(prefix + name, 'empty cell to null');
      const value = this.valueOf(given, { field: prefix + name, node, isCell });
      // A text for a missing value leaves out a field that is optional, but not nullable.
      const isLeftOut = value === null && given !== null && node.types?.has('null') === false && object.declares(name);
      fields[name] = isLeftOut ? undefined : value;
    }
    return fields;
  }

  private valueOf(given: unknown, spot: Spot): unknown {
    const wanted = this.rules.types?.get(spot.field);
    if (wanted !== undefined) this.unseen.delete(spot.field);
    return this.typed(given, spot, wanted === 'json' && typeof given !== 'string' ? undefined : wanted);
  }

  private typed(given: unknown, spot: Spot, wanted: FieldType | undefined): unknown {
    if (given == null) return given;
    if (Array.isArray(given))
      return given.map((item) => this.typed(item, { ...spot, node: spot.node.elements }, wanted));
    if (given instanceof Literal) return this.read(given, spot, wanted);
    if (isPlain(given)) return this.objectOf(given, spot, wanted);
    const type = typeOf(given);
    const isSpecial = given === this.rules.null || (type === 'number' && !Number.isFinite(given));
    if (!isSpecial && (wanted === undefined ? spot.node.types === undefined : wanted === type)) return given;
    const literal = new Literal(type, textOf(given), type);
    if (isSpecial) return this.read(literal, spot, wanted);
    if (wanted === undefined && spot.isCell && given === '' && !spot.node.allowsText(given))
      return this.missing(spot, 'empty string');
    const target = wanted ?? this.typeByShape(literal, spot) ?? type;
    return target === type ? given : this.read(literal, spot, target);
  }

  private typeByShape(literal: Literal, { field, node, isCell }: Spot): FieldType | undefined {
    const isUntyped = isCell && literal.origin === 'string';
    return isUntyped
      ? typeOfText(literal.text, field, node, this.rules)
      : typeOfValue(literal, field, node, this.rules);
  }

  private objectOf(given: Fields, spot: Spot, wanted: FieldType | undefined): unknown {
    const { field } = spot;
    if (this.rules.dialect === 'extended') {
      const literal = unwrap(given, field);
      if (literal !== undefined) return this.read(literal, spot, wanted);
      const kept = KEPT_WRAPPERS.find((name) => name in given);
      if (kept !== undefined) this.count(field, `${kept} kept as an object`);
    }
    if (wanted === undefined) return this.fieldsOf(given, `${field}.`, spot);
    throw fieldError(field, `is an object, but --types names it as ${wanted}`);
  }

  private read(literal: Literal, spot: Spot, wanted: FieldType | undefined): unknown {
    const [{ origin, text, type: natural }, { field }] = [literal, spot];
    if (text === this.rules.null) return this.missing(spot, JSON.stringify(text));
    const type =
      natural === 'json' && text === 'null' ? natural : (wanted ?? this.typeByShape(literal, spot) ?? natural);
    if (natural === 'string' && type !== 'string' && text.trim() === '') return this.missing(spot, 'empty string');
    if (type === 'json') {
      if (!isJson(text)) throw fieldError(field, 'is not JSON');
      const { value } = parseFields(`{"value":${text}}`, this.rules.dialect);
      this.count(field, `${origin} to ${value === null ? 'null' : 'json'}`);
      return this.typed(value, { ...spot, isCell: false }, undefined);
    }
    // Only text that a person has typed can have a decimal comma.
    const rules = origin === 'string' ? this.rules : { ...this.rules, decimal: '.' as const };
    const { value, remark } = readScalar(text, type, field, rules);
    if (typeof value === 'bigint') this.hasMadeBigint = true;
    this.count(field, `${origin} to ${typeOf(value)}${remark === undefined ? '' : `, ${remark}`}`);
    return value;
  }

  private missing({ field, node }: Spot, origin: string): null {
    this.count(field, `${origin} ${node.types?.has('null') === false ? 'left out' : 'to null'}`);
    return null;
  }

  private count(field: string, conversion: string): void {
    this.conversionCount++;
    const named = `${JSON.stringify(field)}: ${conversion}`;
    const line = this.counts.size < NAMED_LINES_MAX || this.counts.has(named) ? named : `other fields: ${conversion}`;
    this.counts.set(line, (this.counts.get(line) ?? 0) + 1);
  }
}

function textOf(value: unknown): string {
  if (isDate(value)) return value.toISOString();
  return isUint8Array(value) ? Buffer.from(value).toString('base64') : String(value);
}
