// Checks records against a shape, with Ajv. Invariant `bounded-record-work`: each step is counted, and a check that needs too many is refused.
import { isDeepStrictEqual } from 'node:util';
import type { SchemaValidateFunction } from 'ajv';
import type * as Ajv from 'ajv/dist/2020';
import { RECORD_WORK_MAX, valueCountOf } from '../conditions/record-work';
import { type Fields, isPlain, stringifyValue } from '../record-json';
import { ajvSchemaOf, type Extent, type Tag, type Visit } from './ajv-schema';
import { checkedShape } from './checked-shape';
import { type JsonSchema, typeNameOf } from './keywords';
import { type Mismatch, mismatchOf } from './mismatch';
import { Pattern } from './patterns';

/** Number of characters, listed names or steps of a pattern that count as one value. */
const STEPS_PER_VALUE = 16;
/** Number of values for which a visit counts. A visit that fails makes an error, which Ajv holds until a union is decided. */
const VISIT_VALUES = 4;

const TOO_MUCH_WORK: Mismatch = {
  path: [],
  problem: 'is too large to be checked by the shape of the collection',
};

/** Object of a new record, as it was before the write. */
interface Former {
  readonly fields: Fields;
  /** Names of the fields that have not changed. */
  readonly kept: ReadonlySet<string>;
}

type Position = NonNullable<Parameters<Ajv.ValidateFunction>[1]>;

export class ShapeValidator {
  private readonly shape: JsonSchema;
  private readonly ajv = this.newAjv();
  private readonly compiled = new Map<Extent, Ajv.ValidateFunction>();
  private readonly patterns = new Map<string, Pattern>();
  private formers = new WeakMap<object, Former>();
  private work = 0;

  /** @throws {SynodError} `invalid-argument` if the shape is invalid */
  constructor(shape: unknown) {
    this.shape = checkedShape(shape);
    this.compile('whole');
  }

  /**
   * Returns undefined if a record fits.
   * @param former record that it replaces. If that one does not fit either, only the changed fields are judged.
   */
  mismatchIn(record: Fields, former?: Fields): Mismatch | undefined {
    const mismatch = this.run('whole', record);
    if (mismatch === undefined || former === undefined || this.run('whole', former) === undefined) return mismatch;
    this.formers = new WeakMap();
    this.compare(record, former);
    return this.run('changes', record);
  }

  private run(extent: Extent, record: Fields): Mismatch | undefined {
    const validate = this.compile(extent);
    this.work = 0;
    try {
      return validate(record) ? undefined : mismatchOf(validate.errors ?? []);
    } catch (error) {
      // A deep record may also overflow the stack.
      if (error instanceof RangeError) return TOO_MUCH_WORK;
      throw error;
    } finally {
      validate.errors = null;
    }
  }

  private compile(extent: Extent): Ajv.ValidateFunction {
    return this.compiled.getOrInsertComputed(extent, () =>
      this.ajv.compile({ $id: extent, ...(ajvSchemaOf(this.shape, this.shape, extent) as JsonSchema) }),
    );
  }

  /** Notes the former state of an object and of the objects in its fields. Reports whether nothing has changed. */
  private compare(now: unknown, before: unknown): boolean {
    if (!isPlain(now) || !isPlain(before)) return isDeepStrictEqual(now, before);
    const names = Object.keys(now);
    const kept = new Set(names.filter((name) => Object.hasOwn(before, name) && this.compare(now[name], before[name])));
    this.formers.set(now, { fields: before, kept });
    return kept.size === names.length && kept.size === Object.keys(before).length;
  }

  private newAjv(): Ajv.Ajv2020 {
    // A process whose handles all have a schema never needs the library, so it loads on first use.
    // oxlint-disable-next-line typescript/no-require-imports
    const { Ajv2020 } = require('ajv/dist/2020') as typeof Ajv;
    const regExp = Object.assign((source: string) => this.regExpOf(source), { code: 're2' });
    const ajv = new Ajv2020({
      ...{ meta: false, validateSchema: false, strict: false, logger: false },
      ...{
        ownProperties: true,
        verbose: true,
        inlineRefs: false,
        loopEnum: 0,
        loopRequired: 0,
        code: { regExp, optimize: false },
      },
    });
    const keywords: Record<string, (argument: never, value: unknown, schema: unknown, at: Position) => boolean> = {
      visit: (visit: Visit, value) => this.visit(visit, value),
      tag: ({ name, values }: Tag, value) =>
        this.spend(values.length / STEPS_PER_VALUE) &&
        (!isPlain(value) || !Object.hasOwn(value, name) || values.includes(value[name])),
      distinct: (_flag, value) =>
        !Array.isArray(value) ||
        (this.spend(VISIT_VALUES * valueCountOf(value)) && new Set(value.map(sortedTextOf)).size === value.length),
      kept: (_flag, _value, _schema, { parentData, parentDataProperty }) =>
        this.formers.get(parentData)?.kept.has(parentDataProperty as string) === true,
    };
    // They run in this order, before all keywords of the standard.
    for (const [keyword, validate] of Object.entries(keywords))
      ajv.addKeyword({ keyword, validate: validate as SchemaValidateFunction, errors: false, before: '$comment' });
    const needs: SchemaValidateFunction = (names: string[], value: Fields) => {
      const missingProperty = names.find((name) => this.lacks(value, name));
      needs.errors = [{ keyword: 'required', params: { missingProperty } }];
      return missingProperty === undefined;
    };
    return ajv.addKeyword({ keyword: 'needs', type: 'object', validate: needs });
  }

  /** Reports whether an object lacks a field, unless it lacked the field before the write too. */
  private lacks(object: Fields, name: string): boolean {
    const former = this.formers.get(object);
    return !Object.hasOwn(object, name) && (former === undefined || Object.hasOwn(former.fields, name));
  }

  private visit({ types, listed }: Visit, value: unknown): boolean {
    const type = typeNameOf(value);
    this.spend(VISIT_VALUES + listed / STEPS_PER_VALUE);
    if (types !== undefined && !types.includes(type)) return types.includes('integer') && Number.isInteger(value);
    if (type === 'string') return this.spend((value as string).length / STEPS_PER_VALUE);
    return type !== 'object' || this.spend(VISIT_VALUES * Object.keys(value as Fields).length + listed);
  }

  private regExpOf(source: string): { test(text: string): boolean; toString(): string } {
    const pattern = this.patterns.getOrInsertComputed(source, () => Pattern.of(source) as Pattern);
    return {
      test: (text) => this.spend(1 + (text.length * pattern.size) / STEPS_PER_VALUE) && pattern.test(text),
      // Ajv tells patterns apart by this text.
      toString: () => source,
    };
  }

  private spend(values: number): true {
    this.work += values;
    if (this.work > RECORD_WORK_MAX) throw new RangeError('too much work');
    return true;
  }
}

/** Returns the same text for equal values, whatever the order of their fields. */
function sortedTextOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sortedTextOf).join()}]`;
  if (!isPlain(value)) return stringifyValue(value === 0 ? 0 : value);
  const names = Object.keys(value).sort();
  return `(${names.map((name) => `${JSON.stringify(name)}:${sortedTextOf(value[name])}`).join()})`;
}
