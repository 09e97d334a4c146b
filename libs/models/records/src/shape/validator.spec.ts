import { checkedShape, SHAPE_BYTES_MAX } from './checked-shape';
import { ShapeValidator } from './validator';

const withValue = (v: unknown, rest: object = {}): object => ({ type: 'object', properties: { v }, ...rest });
const closed = (properties: object): object => ({
  type: 'object',
  properties,
  required: Object.keys(properties),
  additionalProperties: false,
});

function problemOf(shape: object, record: object, before?: object): string | undefined {
  const mismatch = new ShapeValidator(shape).mismatchIn({ ...record }, before && { ...before });
  return mismatch && `${mismatch.path.join('.')} ${mismatch.problem}`.trim();
}

const STOCK = { type: 'integer', minimum: 0 };
const PAYMENT = {
  oneOf: [
    closed({ cents: STOCK, kind: { const: 'card' } }),
    closed({ cents: { type: 'number' }, kind: { const: 'debt' } }),
  ],
};

it.each<[unknown, unknown, unknown, string]>([
  [{ type: 'date' }, new Date(0), '2030-01-01', 'v is a text, but must be a Date'],
  [{ type: 'bigint' }, 1n, 1, 'v is a number, but must be a bigint'],
  [{ type: 'bytes' }, Buffer.of(1), [1], 'v is an array, but must be bytes'],
  [{ type: 'object' }, {}, new Date(0), 'v is a Date, but must be an object'],
  [{ type: ['object', 'bytes'], additionalProperties: false }, Uint8Array.of(1), { a: 1 }, 'v.a is not in the shape'],
  [STOCK, 0, -4, 'v must be >= 0'],
  [STOCK, 1, 1.5, 'v is a number, but must be a whole number'],
  [{ anyOf: [{ type: 'date' }, { type: 'null' }] }, null, 1, 'v is a number, but must be a Date or null'],
  [{ anyOf: [{ type: 'null' }, STOCK] }, 1, -1, 'v must be >= 0'],
  [{ enum: ['a', 'b'] }, 'a', { valueOf: 1 }, 'v must be "a" or "b"'],
  [{ items: closed({ 'a/b': STOCK }) }, [], [{ 'a/b': 1 }, { 'a/b': -1 }], 'v.1.a/b must be >= 0'],
  [closed({ toString: true }), { toString: 1 }, {}, 'v.toString is missing'],
  [PAYMENT, { kind: 'debt', cents: -1 }, { kind: 'debt', cents: 'a' }, 'v.cents is a text, but must be a number'],
  [PAYMENT, { kind: 'card', cents: 1 }, { kind: 'cash', cents: 1 }, 'v.kind must be "card" or "debt"'],
  [{ pattern: '^.$' }, '😀', 'ab', 'v must match pattern "^.$"'],
  [{ propertyNames: { maxLength: 1 } }, { a: 1 }, { ab: 1 }, 'v.ab has a name that the shape refuses'],
  [
    { uniqueItems: true },
    [1, 1n, '1', new Date(1), new Date(2)],
    [
      { a: 1, b: 2 },
      { b: 2, a: 1 },
    ],
    'v has the same',
  ],
  [{ not: { type: 'date' } }, {}, new Date(0), 'v has a value that the shape excludes'],
  [{ anyOf: [STOCK, { type: 'array', items: { $ref: '#' } }] }, [{ v: 1 }], [{ v: -1 }], 'v.0.v must be >= 0'],
])('the shape %j accepts one value, and says what is wrong with another', (schema, fitting, unfit, problem) => {
  expect(problemOf(withValue(schema), { v: fitting })).toBeUndefined();
  expect(problemOf(withValue(schema), { v: unfit })).toContain(problem);
});

it('a check fills in no default', () => {
  const shape = withValue({ type: 'string', default: 'a' }, { required: ['v'] });
  expect(problemOf(shape, {})).toContain('v is missing');
});

describe('a write of a record that is older than the shape', () => {
  const shape = {
    ...closed({ n: STOCK, added: STOCK, at: { type: 'date' }, stats: { $ref: '#/$defs/stats' }, payment: PAYMENT }),
    $defs: { stats: { anyOf: [closed({ views: STOCK, likes: STOCK }), { type: 'null' }] } },
  };
  const old = { n: 1, at: 'text', gone: [1], stats: { views: 1 }, payment: { kind: 'card', cents: 1, old: 1 } };

  it.each<[object, string | undefined]>([
    [{ n: 2 }, undefined],
    [{ at: new Date(0) }, undefined],
    [{ stats: { views: 2 } }, undefined],
    [{ payment: { ...old.payment, cents: 2 } }, undefined],
    [{ n: -1 }, 'n must be >= 0'],
    [{ at: 'other' }, 'at is a text, but must be a Date'],
    [{ gone: [2] }, 'gone is not in the shape'],
    [{ stats: { views: -1 } }, 'stats.views must be >= 0'],
    [{ stats: {} }, 'stats.views is missing, and only a schema fills in defaults'],
    [{ payment: { ...old.payment, cents: -1 } }, 'payment.cents must be >= 0'],
  ])('is judged by the fields that it sets: %j', (fields, problem) => {
    expect(problemOf(shape, { ...structuredClone(old), gone: old.gone, ...fields }, old)).toBe(problem);
  });

  it('gets no pardon if the record has fitted before', () => {
    const union = { oneOf: [closed({ kind: { const: 'a' } }), closed({ kind: { const: 'b' }, n: STOCK })] };
    expect(problemOf(union, { kind: 'b' }, { kind: 'a' })).toContain('n is missing');
  });
});

describe('the work on one record', () => {
  const TOO_LARGE = 'is too large to be checked';

  it('is linear for a pattern that would backtrack', () => {
    expect(problemOf(withValue({ pattern: '^(a+)+$' }), { v: `${'a'.repeat(100_000)}!` })).toContain('must match');
  });

  it('is linear for distinct objects', () => {
    const v = Array.from({ length: 60_000 }, (_, n) => ({ n }));
    expect(problemOf(withValue({ uniqueItems: true }), { v })).toBeUndefined();
  });

  it('suffices for the longest array', () => {
    expect(problemOf(withValue({ items: STOCK }), { v: Array(500_000).fill(0) })).toBeUndefined();
  });

  it.each(['anyOf', 'allOf'])('ends for references that double in each %s', (keyword) => {
    const twice = (n: number): object => ({ [keyword]: Array(8).fill({ $ref: `#/$defs/${n + 1}` }) });
    const last = { type: keyword === 'anyOf' ? 'null' : 'number' };
    const $defs = Object.fromEntries([...Array.from({ length: 14 }, (_, n) => twice(n)), last].entries());
    expect(problemOf(withValue({ $ref: '#/$defs/0' }, { $defs }), { v: 1 })).toContain(TOO_LARGE);
  });

  it('ends for a large pattern on a long text', () => {
    expect(problemOf(withValue({ pattern: '[ab]*a[ab]{900}c' }), { v: 'ab'.repeat(400_000) })).toContain(TOO_LARGE);
  });

  it('ends for many rules on a long text', () => {
    const allOf = Array(500).fill({ minLength: 1 });
    expect(problemOf(withValue({ allOf }), { v: 'a'.repeat(1_000_000) })).toContain(TOO_LARGE);
  });
});

describe('a given shape', () => {
  it('loses its annotations, but not its fields of the same names', () => {
    const properties = { title: { type: 'string', title: 'a', format: 'email', default: 'b' } };
    expect(checkedShape({ $schema: 'a', description: 'b', properties })).toEqual({
      properties: { title: { type: 'string' } },
    });
  });

  const nested = (depth: number): object => (depth === 0 ? {} : withValue(nested(depth - 1)));
  const wide = (count: number, schema: unknown): object => ({
    properties: Object.fromEntries(Array.from({ length: count }, (_, n) => [n.toString(36), schema])),
  });

  it.each<[unknown, string]>([
    [[], 'pass a JSON Schema as an object'],
    [{ type: 'array' }, '/type of the shape must be "object"'],
    [withValue({ type: 'text' }), '/properties/v/type of the shape must be one or more of'],
    [withValue({ minimun: 1 }), '/properties/v/minimun of the shape is no keyword'],
    [withValue({ $async: true }), 'is no keyword'],
    [withValue({ minimum: '1' }), 'must be a number'],
    [withValue({ multipleOf: 0.01 }), 'must be a whole number from 1'],
    [withValue({ items: [{}] }), 'write a schema of draft 2020-12'],
    [withValue({ $ref: 'other.json' }), 'nothing is fetched'],
    [withValue({ $ref: '#/$defs/missing' }), 'nothing is fetched'],
    [{ anyOf: [{ $ref: '#' }] }, 'leads to itself'],
    [withValue({ pattern: '(' }), 'valid regular expression'],
    [withValue({ pattern: '(?=a)' }), 'without lookarounds'],
    [{ patternProperties: { '(a)\\1': true } }, 'without lookarounds and backreferences'],
    [nested(40), 'has over 32 levels'],
    [wide(512, true), 'has over 512 schemas'],
    [withValue({ const: 'a'.repeat(SHAPE_BYTES_MAX) }), `has over ${SHAPE_BYTES_MAX} bytes`],
  ])('is refused with its mistake (%#)', (shape, message) => {
    expect(() => checkedShape(shape)).toThrow(message);
  });

  it.each([
    ['fields', wide(511, { type: 'number' })],
    ['members', withValue({ anyOf: Array(510).fill({}) })],
    ['exclusive members', withValue({ oneOf: [...Array<unknown>(509).fill(false), {}] })],
    ['parts', withValue({ allOf: Array(510).fill({}) })],
    ['elements', withValue({ prefixItems: Array(510).fill({}) })],
  ])('works with as many %s as fit', (_name, shape) => {
    const withBound = { ...shape, maxProperties: 1 };
    expect(problemOf(withBound, { v: 1 })).toBeUndefined();
    expect(problemOf(withBound, { v: 1, w: 1 }, { v: 2, w: 1 })).toContain('must not have more than 1');
  });
});
