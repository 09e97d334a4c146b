import { isDeepStrictEqual } from 'node:util';
import { type Fields, parseStored, SHAPE_BYTES_MAX, ShapeValidator, stringifyRecord } from '@synod/records';
import { toStandardJsonSchema } from '@valibot/to-json-schema';
import { scope, type Type, type } from 'arktype';
import * as fc from 'fast-check';
import * as v from 'valibot';
import { z } from 'zod';
import * as mini from 'zod/mini';
import type { RecordSchema } from '../api/declarations';
import { storedShapeOf } from './shape';

const TEXTS = ['', 'a', 'A', 'ab', 'aB', 'abc', ' a ', 'a\nb', '😀', '😀😀', 'a😀', '\ud83d', 'é', '1', '12', 'true'];
const FORMATTED = ['a@b.co', '::ffff:1.2.3.4', '2030-01-31T12:00:00Z', 'https://a.example', 'AQ==', '\n\na'];
const VALUES: unknown[] = [
  ...[...TEXTS, ...FORMATTED, 0, 1, -1, 0.07, 0.3, 1.5, 3, 2 ** 53, true, null, undefined, 1n],
  ...[new Date(0), Buffer.of(1), Uint8Array.of(1), [], ['a'], ['a', 1, true], {}, { a: 'a' }, { k: [{ k: [] }] }],
];

/** Schemas of one library. Each wrapper has a function that gives the inputs for it, from those of its two parts. */
interface Kit<S> {
  readonly leaves: readonly S[];
  readonly wrappers: readonly (readonly [wrap: (a: S, b: S) => S, inputs: (a: unknown, b: unknown) => unknown[]])[];
  record(field: S): unknown;
}

const either = (a: unknown, b: unknown): unknown[] => [a, b, null, undefined];
const arrays = (a: unknown, b: unknown): unknown[] => [[a], [a, b], [a, b, b], []];
const objects = (a: unknown, b: unknown): unknown[] => [{ a }, { a, b }, { a, b, c: 1 }, { b }, {}, [], new Date(0)];
const tagged = (a: unknown, b: unknown): unknown[] => [
  { t: 1, a },
  { t: 2, a: b },
];
const nested = (a: unknown, b: unknown): unknown[] => [{ n: { a, b } }, { n: { a } }];

const ZodTree: z.ZodType = z.lazy(() => z.object({ k: z.array(ZodTree) }));
const ZOD: Kit<z.ZodType> = {
  leaves: [
    ...[z.string(), z.string().min(2), z.string().max(1), z.string().length(2), z.email(), z.ipv6(), z.url()],
    ...[/^..$/, /^.$/u, /^[^a]{2}$/, /^\u0061+$/i, /^a.b$/s, /^b$/m, /^(?=a)/, /^\p{L}$/u, /^\S\S$/].map((it) =>
      z.string().regex(it),
    ),
    ...[
      z.iso.datetime(),
      z.base64(),
      z.emoji(),
      z.string().includes('a', { position: 1 }),
      z.templateLiteral(['a', z.string()]),
    ],
    ...[
      z.string().trim().min(1),
      z
        .string()
        .toUpperCase()
        .regex(/^[A-Z]+$/)
        .toLowerCase(),
    ],
    ...[
      z.int().min(0),
      z.number().multipleOf(0.01),
      z.number().gt(0).lt(3),
      z.number().min(1).catch(0),
      z.coerce.number(),
    ],
    ...[z.date(), z.coerce.date(), z.bigint(), z.instanceof(Uint8Array), z.custom(() => true), z.json(), z.any()],
    ...[
      z.literal(1n),
      z.literal(['a', undefined]),
      z.enum(['a', 'ab']),
      z.enum(['a']).catch('b' as 'a'),
      z.undefined(),
    ],
    ...[z.string().meta({ type: 'number' }), z.string().default('a'), z.number().prefault(1), ZodTree],
  ],
  wrappers: [
    [(a) => a.optional(), either],
    [(a) => a.nullable(), either],
    [(a) => a.readonly(), either],
    [(a) => a.catch(null), either],
    [(a) => a.transform((value) => value ?? undefined), either],
    [(a, b) => a.pipe(b), either],
    [(a) => z.preprocess((value) => value ?? 'a', a), either],
    [(a, b) => z.union([a, b]), either],
    [(a, b) => z.xor([a, b]), either],
    [(a, b) => z.xor([a.refine((value) => value !== 'a'), b]), either],
    [(a, b) => z.intersection(a, b), either],
    [(a) => z.array(a).max(2), arrays],
    [(a, b) => z.tuple([a, b.optional()]), arrays],
    [(a, b) => z.tuple([a], b), arrays],
    [(a, b) => z.object({ a, b }), objects],
    [(a, b) => z.object({ a }).catchall(b), objects],
    [(a) => z.object({ a }).overwrite((value) => ({ ...value, c: 1 })), objects],
    [(a, b) => z.object({ a }).readonly().and(z.object({ b })), objects],
    [(a, b) => z.object({ n: z.object({ a }).nullable() }).and(z.object({ n: z.object({ b }) })), nested],
    [(a) => z.record(z.enum(['a', 'b']), a), objects],
    [(a) => z.looseRecord(z.string().regex(/^A/i), a), objects],
    [
      (a, b) => z.discriminatedUnion('t', [z.object({ t: z.literal(1), a }), z.object({ t: z.literal(2), a: b })]),
      tagged,
    ],
  ],
  record: (field) => z.object({ field }),
};

const ValibotTree: v.GenericSchema = v.lazy(() => v.object({ k: v.array(ValibotTree) }));
const piped = (...actions: v.GenericPipeAction<string, never>[]): v.GenericSchema => v.pipe(v.string(), ...actions);
const VALIBOT: Kit<v.GenericSchema> = {
  leaves: [
    ...[
      v.minLength(2),
      v.maxLength(1),
      v.length(2),
      v.email(),
      v.emoji(),
      v.regex(/^a+$/i),
      v.regex(/^..$/),
      v.notValue('a'),
    ].map((action) => piped(action as never)),
    v.pipe(v.string(), v.toUpperCase(), v.regex(/^[A-Z]+$/), v.toLowerCase()),
    v.pipe(v.union([v.string(), v.number()]), v.transform(Boolean as never), v.transform(Number)),
    v.pipe(v.union([v.string(), v.date()]), v.toDate()),
    v.pipe(v.string(), v.metadata({ type: 'number' })),
    v.pipe(v.number(), v.integer(), v.minValue(0)),
    v.pipe(v.number(), v.multipleOf(0.1)),
    v.fallback(v.pipe(v.number(), v.minValue(1)), 0),
    v.lazy((input) => (typeof input === 'string' ? v.string() : v.number())),
    ...[v.string(), v.date(), v.bigint(), v.instance(Uint8Array), v.literal(1n), v.picklist(['a', 1]), v.any()],
    ...[v.undefined(), v.optional(v.string(), 'a'), v.optional(v.string(), () => undefined), ValibotTree],
  ],
  wrappers: [
    [(a) => v.optional(a), either],
    [(a) => v.nullable(a), either],
    [(a) => v.nullish(a), either],
    [(a) => v.undefinedable(a), either],
    [(a) => v.nonNullable(a), either],
    [(a) => v.fallback(a, null), either],
    [(a) => v.lazy(() => a), either],
    [
      (a) =>
        v.pipe(
          a,
          v.transform((value) => value ?? undefined),
        ),
      either,
    ],
    [(a, b) => v.pipe(a, b), either],
    [(a, b) => v.union([a, b]), either],
    [(a, b) => v.intersect([a, b]), either],
    [(a) => v.array(a), arrays],
    [(a, b) => v.tuple([a, b]), arrays],
    [(a, b) => v.tupleWithRest([a], b), arrays],
    [(a, b) => v.object({ a, b }), objects],
    [(a) => v.looseObject({ a }), objects],
    [(a, b) => v.objectWithRest({ a }, b), objects],
    [(a, b) => v.intersect([v.object({ a }), v.lazy(() => v.object({ b }))]), objects],
    [(a, b) => v.intersect([v.object({ n: v.object({ a }) }), v.object({ n: v.object({ b }) })]), nested],
    [(a) => v.record(v.picklist(['a', 'b']), a), objects],
    [(a) => v.pipe(v.record(v.string(), a), v.minEntries(1)), objects],
    [(a, b) => v.variant('t', [v.object({ t: v.literal(1), a }), v.object({ t: v.literal(2), a: b })]), tagged],
  ],
  record: (field) => toStandardJsonSchema(v.object({ field })),
};

const ark = (definition: unknown): Type => type.raw(definition) as Type;
const ARKTYPE: Kit<Type> = {
  leaves: [
    ...[
      'string',
      'string >= 2',
      'string <= 1',
      'string == 2',
      'string.email',
      'string.trim',
      'string.lower',
      'string.ip',
    ],
    ...['string.url', /^a+$/i, /^a.b$/s, /^..$/, 'number % 3', 'number.integer >= 0', 'Date'],
    ...['bigint', '1n', "'a' | 1", 'TypedArray.Uint8', 'undefined', 'unknown', 'object', 'Array', { length: 'number' }],
    scope({ tree: { k: 'tree[]' } }).export().tree,
  ].map(ark),
  wrappers: [
    [(a) => a.or('undefined'), either],
    [(a) => a.or('null'), either],
    [(a) => a.pipe((value) => value ?? undefined), either],
    [(a) => a.narrow((value) => value !== 'a'), either],
    [(a, b) => a.or(b), either],
    [(a, b) => a.and(b), either],
    [(a) => a.array(), arrays],
    [(a, b) => ark([a, b.optional()]), arrays],
    [(a, b) => ark(['...', a.array(), b]), arrays],
    [(a, b) => ark({ a, b }), objects],
    [(a, b) => ark({ 'a?': a, 'b?': b }), objects],
    [(a) => ark({ '+': 'delete', a }), objects],
    [(a) => ark({ '[string]': a }), objects],
    [(a, b) => ark({ '+': 'reject', '[/^b/]': b, a }), objects],
    [(a, b) => ark({ t: '1', a }).or(ark({ t: '2', a: b })), tagged],
  ],
  record: (field) => ark({ field }),
};

/** Returns the record that a handle would store. It refuses an input unless the schema accepts its own output, and leaves it as it is. */
function storedBy(schema: RecordSchema, input: Fields): Fields | undefined {
  const run = (record: Fields): Fields => {
    const result = schema['~standard'].validate(record);
    // zod answers with a promise if a step throws.
    if ('then' in result) void result.then(undefined, () => undefined);
    const { issues, value } = result as { issues?: unknown; value: unknown };
    if (issues !== undefined) throw new Error('refused');
    return parseStored(stringifyRecord(value));
  };
  try {
    const output = run(input);
    const isUnchanged = stringifyRecord(input) === stringifyRecord(output);
    return isUnchanged || isDeepStrictEqual(run(output), output) ? output : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the number of records that it has checked. */
function checkNeverWrong<S>(kit: Kit<S>, text: string, field: () => S, inputs: readonly unknown[]): number {
  let schema: RecordSchema;
  try {
    schema = kit.record(field()) as RecordSchema;
  } catch {
    // ArkType refuses a type that is empty or ambiguous.
    return 0;
  }
  const records = inputs.map((input) => storedBy(schema, { field: input })).filter((record) => record !== undefined);
  const shape = storedShapeOf(schema);
  if (shape === 'unknown') return 0;
  const validator = new ShapeValidator(shape);
  const refused = records.find((record) => validator.mismatchIn(record) !== undefined);
  if (refused !== undefined) throw new Error(`${text}: ${JSON.stringify(shape)} refuses ${stringifyRecord(refused)}`);
  return records.length;
}

describe.each<[string, Kit<unknown>]>([
  ['zod', ZOD as Kit<unknown>],
  ['Valibot', VALIBOT as Kit<unknown>],
  ['ArkType', ARKTYPE as Kit<unknown>],
])('a shape from %s accepts each record that its schema stores', (_name, kit) => {
  const acceptedBy = (leaf: unknown): unknown[] => {
    const schema = kit.record(leaf) as RecordSchema;
    return VALUES.filter((field) => storedBy(schema, { field }) !== undefined);
  };

  it('for every simple schema', () => {
    for (const [at, leaf] of kit.leaves.entries())
      expect([at, checkNeverWrong(kit, `leaves[${at}]`, () => leaf, VALUES) > 0]).toEqual([at, true]);
  });

  it('for schemas within each other', async () => {
    type Made = { readonly text: string; readonly make: () => unknown; readonly inputs: readonly unknown[] };
    const leaves = fc.constantFrom(
      ...kit.leaves.map((leaf, at): Made => ({ text: `leaves[${at}]`, make: () => leaf, inputs: acceptedBy(leaf) })),
    );
    const around = (parts: fc.Arbitrary<Made>): fc.Arbitrary<Made> =>
      fc.tuple(fc.constantFrom(...kit.wrappers), parts, parts, fc.nat(99)).map(([[wrap, inputs], a, b, shift]) => ({
        text: `(${String(wrap)})(${a.text}, ${b.text})`,
        make: () => wrap(a.make(), b.make()),
        inputs: [...a.inputs, undefined].flatMap((each, at) => inputs(each, b.inputs[(at + shift) % b.inputs.length])),
      }));
    let checked = 0;
    await fc.assert(
      fc.property(around(fc.oneof(leaves, around(leaves))), ({ text, make, inputs }) => {
        checked += checkNeverWrong(kit, text, make, inputs);
      }),
      { numRuns: 300 },
    );
    expect(checked).toBeGreaterThan(3_000);
  });
});

describe.each<[string, () => unknown]>([
  [
    'zod',
    () =>
      z.object({
        id: z
          .string()
          .min(3)
          .describe('annotation')
          .default(() => crypto.randomUUID()),
        ...{ n: z.int().min(0), at: z.date(), big: z.bigint(), data: z.instanceof(Uint8Array) },
        ...{ code: z.string().regex(/^[a-z]+$/), state: z.enum(['open', 'closed']), note: z.string().optional() },
      }),
  ],
  [
    'Valibot',
    () =>
      toStandardJsonSchema(
        v.object({
          id: v.optional(v.pipe(v.string(), v.minLength(3), v.description('annotation')), () => crypto.randomUUID()),
          ...{
            n: v.pipe(v.number(), v.integer(), v.minValue(0)),
            at: v.date(),
            big: v.bigint(),
            data: v.instance(Uint8Array),
          },
          ...{
            code: v.pipe(v.string(), v.regex(/^[a-z]+$/)),
            state: v.picklist(['open', 'closed']),
            note: v.optional(v.string()),
          },
        }),
      ),
  ],
  [
    'ArkType',
    () =>
      ark({
        id: type('string >= 3')
          .describe('annotation')
          .default(() => crypto.randomUUID()),
        ...{ '+': 'delete', n: 'number.integer >= 0', at: 'Date', big: 'bigint', data: 'TypedArray.Uint8' },
        ...{ code: /^[a-z]+$/, state: "'open' | 'closed'", 'note?': 'string' },
      }),
  ],
])('a shape from %s', (_name, make) => {
  const shapeOfNew = (): unknown => storedShapeOf(make() as RecordSchema);
  const RECORD = { id: 'abc', n: 0, at: new Date(0), big: 1n, data: Buffer.of(1), code: 'a', state: 'open' };

  it('is the same at each start, and has no annotations', () => {
    expect(JSON.stringify(shapeOfNew())).toBe(JSON.stringify(shapeOfNew()));
    expect(JSON.stringify(shapeOfNew())).not.toMatch(/annotation|default|\$schema|x-/);
  });

  it('refuses what its schema refuses', () => {
    const validator = new ShapeValidator(shapeOfNew());
    const withoutId = parseStored(stringifyRecord({ ...RECORD, id: undefined }));
    expect(validator.mismatchIn(RECORD)).toBeUndefined();
    expect(validator.mismatchIn(withoutId)?.path).toEqual(['id']);
    const unfit = { id: 'ab', n: -1, at: '2030-01-01', big: 1, data: 'a', code: '1', state: 'gone', note: 1, other: 1 };
    for (const [name, value] of Object.entries(unfit))
      expect(validator.mismatchIn({ ...RECORD, [name]: value })?.path).toEqual([name]);
  });
});

it.each([
  ['plain Valibot', v.object({ id: v.string() })],
  ['zod/mini', mini.object({ id: mini.string() })],
  ['a transform of the record', z.object({ id: z.string() }).transform((record) => record)],
])('the shape of %s is unknown', (_name, schema) => {
  expect(storedShapeOf(schema as RecordSchema)).toBe('unknown');
});

it('a large shape loses its patterns and its deep parts, and keeps the types of its fields', () => {
  const fields = (count: number, schema: z.ZodType): z.ZodType =>
    z.object(Object.fromEntries(Array.from({ length: count }, (_, n) => [`f${n}`, schema.optional()])));
  for (const schema of [fields(100, z.iso.datetime()), fields(50, fields(50, z.string()))]) {
    const shape = storedShapeOf(schema);
    expect(JSON.stringify(shape).length).toBeLessThanOrEqual(SHAPE_BYTES_MAX);
    expect(new ShapeValidator(shape).mismatchIn({ f0: 1 })?.path).toEqual(['f0']);
  }
});
