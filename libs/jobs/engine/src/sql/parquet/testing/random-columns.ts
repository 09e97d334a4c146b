// Random columns of every Parquet type, with the values at which readers go wrong.
import * as fc from 'fast-check';
import { bigEndian, type Element, int96, type TestColumn } from './parquet-files';

/** Type of a column, with the source of its physical values. */
export interface RandomType {
  readonly elements: (name: string) => Element[];
  readonly value: fc.Arbitrary<unknown>;
}

type Leaf = Omit<Element, 'name'>;

const UNITS = { MILLIS: 1_000n, MICROS: 1_000_000n, NANOS: 1_000_000_000n } as const;
/** Seconds since 1970 of the years 1700 and 2200, which nanoseconds reach, and of the years 1 and 9999. */
const SECONDS = { near: [-8_520_336_000n, 7_258_118_400n], far: [-62_135_596_800n, 253_402_300_799n] } as const;
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
const texts = fc
  .constantFrom('', 'Oslo', 'Århus', 'Zug', '北京', '\uffff', '😀', 'a\0b', '007', '2026-01-01')
  .map(utf8);
const bytes = (size: number): fc.Arbitrary<Uint8Array> => fc.uint8Array({ minLength: size, maxLength: size });

function leaf(element: Leaf, value: fc.Arbitrary<unknown>): RandomType {
  return { elements: (name) => [{ ...element, name, repetition_type: 'OPTIONAL' }], value };
}

/** Returns a leaf of 32 or 64 bits, which stores an unsigned value as the signed one with the same bits. */
function integers(element: Leaf, min: bigint, max: bigint): RandomType {
  const stored = (value: bigint): unknown =>
    element.type === 'INT32' ? Number(BigInt.asIntN(32, value)) : BigInt.asIntN(64, value);
  return leaf(element, fc.oneof(fc.bigInt(min, max), fc.constantFrom(min, max, 0n, 1n)).map(stored));
}

function decimals(precision: number, scale: number, type: Leaf['type'] & string, size = 0): RandomType {
  const element: Leaf = { type, converted_type: 'DECIMAL', precision, scale };
  // SQL holds 38 digits, whatever the file's type allows.
  const max = 10n ** BigInt(Math.min(precision, 38)) - 1n;
  if (size === 0) return integers(element, -max, max);
  const units = fc.oneof(fc.bigInt(-max, max), fc.constantFrom(-max, max, 0n, -1n, 14n));
  const sized = type === 'BYTE_ARRAY' ? element : { ...element, type_length: size };
  return leaf(
    sized,
    units.map((it) => bigEndian(it, size)),
  );
}

const INTEGERS = ([8, 16, 32, 64] as const).flatMap((bits) => {
  const type = bits === 64 ? 'INT64' : 'INT32';
  const half = 2n ** BigInt(bits - 1);
  return [
    integers({ type, converted_type: `INT_${bits}` }, -half, half - 1n),
    integers({ type, converted_type: `UINT_${bits}` }, 0n, 2n * half - 1n),
  ];
});

const TIMES = (['MILLIS', 'MICROS', 'NANOS'] as const).flatMap((unit) => {
  const [first, last] = SECONDS[unit === 'NANOS' ? 'near' : 'far'];
  const older = unit === 'NANOS' ? [] : [unit];
  const annotations = (type: 'TIME' | 'TIMESTAMP'): Leaf[] => [
    ...[true, false].map((isAdjustedToUTC): Leaf => ({ logical_type: { type, unit, isAdjustedToUTC } })),
    ...older.map((name): Leaf => ({ converted_type: `${type}_${name}` })),
  ];
  const perSecond = UNITS[unit];
  const clock = unit === 'MILLIS' ? 'INT32' : 'INT64';
  return [
    ...annotations('TIMESTAMP').map((it) => integers({ ...it, type: 'INT64' }, first * perSecond, last * perSecond)),
    ...annotations('TIME').map((it) => integers({ ...it, type: clock }, 0n, 86_400n * perSecond - 1n)),
  ];
});

const SPECIAL_FLOATS = fc.constantFrom(NaN, Infinity, -Infinity, -0, 0, 1, 1.5);

/** Types whose values are the same after any step. */
export const SCALARS: readonly RandomType[] = [
  ...INTEGERS,
  ...TIMES,
  leaf({ type: 'BOOLEAN' }, fc.boolean()),
  leaf({ type: 'INT32' }, fc.integer()),
  integers({ type: 'INT64' }, -(2n ** 53n) - 1n, 2n ** 53n + 1n),
  leaf({ type: 'FLOAT' }, fc.oneof(fc.float(), SPECIAL_FLOATS)),
  leaf({ type: 'DOUBLE' }, fc.oneof(fc.double(), SPECIAL_FLOATS)),
  leaf({ type: 'DOUBLE' }, fc.constantFrom(1, NaN)),
  leaf({ type: 'FIXED_LEN_BYTE_ARRAY', type_length: 2, logical_type: { type: 'FLOAT16' } }, bytes(2)),
  integers({ type: 'INT32', converted_type: 'DATE' }, -719_162n, 2_932_896n),
  leaf({ type: 'INT96' }, fc.bigInt(SECONDS.near[0] * UNITS.NANOS, SECONDS.near[1] * UNITS.NANOS).map(int96)),
  decimals(4, 4, 'INT32'),
  decimals(9, 0, 'INT32'),
  decimals(5, 2, 'INT64'),
  decimals(15, 2, 'INT64'),
  decimals(18, 6, 'INT64'),
  decimals(2, 1, 'FIXED_LEN_BYTE_ARRAY', 1),
  decimals(6, 2, 'FIXED_LEN_BYTE_ARRAY', 3),
  decimals(4, 2, 'FIXED_LEN_BYTE_ARRAY', 16),
  decimals(15, 15, 'FIXED_LEN_BYTE_ARRAY', 7),
  decimals(20, 0, 'FIXED_LEN_BYTE_ARRAY', 9),
  decimals(38, 18, 'FIXED_LEN_BYTE_ARRAY', 16),
  decimals(38, 2, 'FIXED_LEN_BYTE_ARRAY', 32),
  decimals(40, 2, 'FIXED_LEN_BYTE_ARRAY', 17),
  decimals(76, 9, 'FIXED_LEN_BYTE_ARRAY', 32),
  decimals(9, 2, 'BYTE_ARRAY', 11),
  decimals(30, 4, 'BYTE_ARRAY', 13),
  leaf({ type: 'BYTE_ARRAY', converted_type: 'UTF8' }, texts),
  leaf({ type: 'BYTE_ARRAY', logical_type: { type: 'STRING' } }, texts),
  leaf({ type: 'BYTE_ARRAY', converted_type: 'ENUM' }, texts),
  leaf({ type: 'BYTE_ARRAY', logical_type: { type: 'ENUM' } }, texts),
  integers({ type: 'INT32', logical_type: { type: 'DATE' } }, -719_162n, 2_932_896n),
  integers({ type: 'INT32', logical_type: { type: 'DECIMAL', precision: 5, scale: 2 } }, -99_999n, 99_999n),
  leaf({ type: 'BYTE_ARRAY' }, fc.uint8Array({ maxLength: 4 })),
  leaf({ type: 'FIXED_LEN_BYTE_ARRAY', type_length: 3 }, bytes(3)),
  leaf({ type: 'FIXED_LEN_BYTE_ARRAY', type_length: 16, logical_type: { type: 'UUID' } }, bytes(16)),
  leaf({ type: 'INT32', logical_type: { type: 'NULL' } }, fc.constant(null)),
];

export const JSON_TYPE = leaf(
  { type: 'BYTE_ARRAY', converted_type: 'JSON' },
  fc.constantFrom('{"a":1}', '[1,"x"]', '"x"', '1.5', '{"id":9007199254740993}', 'true').map(utf8),
);

export function listOf({ elements, value }: RandomType): RandomType {
  return {
    elements: (name) => [
      { name, repetition_type: 'OPTIONAL', converted_type: 'LIST', num_children: 1 },
      { name: 'list', repetition_type: 'REPEATED', num_children: 1 },
      ...elements('element'),
    ],
    value: fc.array(fc.option(value), { maxLength: 3 }),
  };
}

export function structOf(a: RandomType, b: RandomType): RandomType {
  return {
    elements: (name) => [
      { name, repetition_type: 'OPTIONAL', num_children: 2 },
      ...a.elements('a'),
      ...b.elements('select "b"'),
    ],
    value: fc.record({ a: fc.option(a.value), 'select "b"': fc.option(b.value) }),
  };
}

export function mapOf({ elements, value }: RandomType): RandomType {
  const entry = fc.record({ key: fc.integer({ min: 0, max: 9 }), value: fc.option(value) });
  return {
    elements: (name) => [
      { name, repetition_type: 'OPTIONAL', converted_type: 'MAP', num_children: 1 },
      { name: 'key_value', repetition_type: 'REPEATED', num_children: 2 },
      { name: 'key', repetition_type: 'REQUIRED', type: 'INT32' },
      ...elements('value'),
    ],
    // An object lists such keys in ascending order, and SQL compares maps in the order of their entries.
    value: fc
      .uniqueArray(entry, { maxLength: 3, selector: ({ key }) => key })
      .map((all) => all.toSorted((a, b) => a.key - b.key)),
  };
}

export function randomColumn(name: string, { elements, value }: RandomType, rows: number): fc.Arbitrary<TestColumn> {
  const cells = fc.array(fc.option(value), { minLength: rows, maxLength: rows });
  return cells.map((data) => ({ elements: elements(name), data }));
}
