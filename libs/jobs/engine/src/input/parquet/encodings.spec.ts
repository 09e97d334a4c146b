import * as fc from 'fast-check';
import { parquetReadObjects } from 'hyparquet';
import { compressors } from 'hyparquet-compressors';
import { type ColumnSource, type ParquetWriter, parquetWriteBuffer } from 'hyparquet-writer';
import { readRecords, sample } from '../../testing/read-records';
import { narrowed } from '../../values/exact-json';
import { Runs } from './encodings';
import { timestamp } from './times';

type Encoding = NonNullable<ColumnSource['encoding']>;
type SchemaElement = ParquetWriter['schema'][number];

const small = fc.integer().map(BigInt);
const long = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
const TYPES: [Omit<SchemaElement, 'name'>, fc.Arbitrary<unknown>][] = [
  [{ type: 'INT32' }, fc.integer()],
  [{ type: 'INT64' }, small],
  [{ type: 'INT64' }, fc.oneof(small, fc.maxSafeInteger().map(BigInt))],
  [{ type: 'INT64' }, fc.oneof(small, long)],
  [{ type: 'FLOAT' }, fc.float()],
  [{ type: 'DOUBLE' }, fc.double()],
  [{ type: 'INT32', converted_type: 'DATE' }, fc.integer({ min: -1e5, max: 1e5 })],
  [{ type: 'INT64', converted_type: 'TIMESTAMP_MICROS' }, small],
  [{ type: 'INT64', converted_type: 'DECIMAL', precision: 15, scale: 2 }, fc.integer()],
  [{ type: 'BYTE_ARRAY', converted_type: 'UTF8' }, fc.string()],
  [{ type: 'BYTE_ARRAY', converted_type: 'UTF8' }, fc.string({ unit: 'grapheme' })],
];

const RARER: Record<string, Encoding[]> = {
  INT32: ['DELTA_BINARY_PACKED', 'BYTE_STREAM_SPLIT'],
  INT64: ['BYTE_STREAM_SPLIT'],
  FLOAT: ['BYTE_STREAM_SPLIT'],
  DOUBLE: ['BYTE_STREAM_SPLIT'],
  BYTE_ARRAY: ['DELTA_LENGTH_BYTE_ARRAY', 'DELTA_BYTE_ARRAY'],
};

/** File of one column, whose values come in runs, so that packed bits and run lengths alternate. */
const files = fc.constantFrom(...TYPES).chain(([element, value]) =>
  fc
    .record({
      runs: fc.array(fc.tuple(fc.option(value), fc.constantFrom(1, 1, 1, 2, 20)), {
        minLength: 1,
        maxLength: 300,
        size: 'max',
      }),
      nulls: fc.constantFrom('forbidden', 'absent', 'present'),
      encoding: fc.constantFrom<Encoding>('PLAIN', 'RLE_DICTIONARY', ...RARER[element.type!]!),
      codec: fc.constantFrom('SNAPPY', 'UNCOMPRESSED'),
      pageSize: fc.constantFrom(50, 2 ** 20),
      rowGroupSize: fc.constantFrom(200, 10_000),
    })
    .map(({ runs, nulls, encoding, ...options }) => {
      const all = runs.flatMap(([it, length]) => Array.from({ length }, () => it));
      const data = all.filter((it) => it !== null || nulls === 'present');
      const repetition_type = nulls === 'forbidden' ? 'REQUIRED' : 'OPTIONAL';
      const schema: SchemaElement[] = [
        { name: 'root', num_children: 1 },
        { ...element, name: 'x', repetition_type },
      ];
      return Buffer.from(parquetWriteBuffer({ ...options, schema, columnData: [{ name: 'x', data, encoding }] }));
    }),
);

async function expectSameAsLibrary(file: Buffer): Promise<void> {
  const parsers = {
    dateFromDays: (days: number) => new Date(days * 864e5).toISOString().slice(0, 10),
    timestampFromMicroseconds: (micros: bigint) => timestamp(micros, 6, 'Z'),
  };
  const rows = await parquetReadObjects({ file: new Uint8Array(file).buffer, compressors, parsers });
  for (const row of rows) for (const name in row) if (typeof row[name] === 'bigint') row[name] = narrowed(row[name]);
  expect(await readRecords('f', file)).toEqual(rows);
}

it.each([1, 7, 25, 26, 31])('packed values of %i bits are decoded in pieces, up to the last byte', (width) => {
  const values = Array.from({ length: 16 }, (_, at) => (at * 0x9e3779b1) % 2 ** width);
  const bits = values.reduceRight((all, value) => (all << BigInt(width)) | BigInt(value), 0n);
  const runs = new Runs(
    Buffer.from(`${bits.toString(16).padStart(4 * width, '0')}05`, 'hex').reverse(),
    width,
    2 ** width,
  );
  expect([...runs.take(3), ...runs.take(13)]).toEqual(values);
  expect(() => runs.take(1)).toThrow('ends early');
});

describe('the decoder of pages', () => {
  it('agrees with hyparquet on random files', async () => {
    await fc.assert(fc.property(files, expectSameAsLibrary), { numRuns: 150 });
  });

  it.each(['groups', 'pages', 'snappy', 'gzip', 'lz4'])("agrees with hyparquet on DuckDB's %s.parquet", (name) =>
    expectSameAsLibrary(sample(`${name}.parquet`)),
  );

  it.each([
    ['an index lies outside its dictionary', 'RLE_DICTIONARY', '\x02\x03\x24\x00', '\x02\x03\x27\x00'],
    ['a page ends early', 'PLAIN', '\x01\0\0\0c', '\x02\0\0\0c'],
    ['not valid UTF-8', 'PLAIN', '\x01\0\0\0c', '\x01\0\0\0\xff'],
  ] as const)('refuses a file in which %s', async (message, encoding, right, wrong) => {
    const columnData = [{ name: 'x', data: ['a', 'b', 'c'], encoding }];
    const file = Buffer.from(parquetWriteBuffer({ columnData, codec: 'UNCOMPRESSED' })).toString('latin1');
    await expect(readRecords('f', Buffer.from(file.replace(right, wrong), 'latin1'))).rejects.toThrow(message);
  });
});
