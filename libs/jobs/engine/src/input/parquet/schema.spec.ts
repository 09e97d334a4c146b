// The backward-compatibility rules of the Apache Parquet format, `LogicalTypes.md`.
import { parquetMetadata } from 'hyparquet';
import { ByteWriter, type ParquetWriter, parquetWriteBuffer } from 'hyparquet-writer';
import { writeMetadata } from 'hyparquet-writer/src/metadata.js';
import { readRecords } from '../../testing/read-records';

type SchemaElement = ParquetWriter['schema'][number];
type Fields = SchemaElement[];
type Repetition = NonNullable<SchemaElement['repetition_type']>;

const int = (repetition_type: Repetition, name: string): Fields => [{ name, type: 'INT32', repetition_type }];
const group = (
  repetition_type: Repetition,
  name: string,
  more: Partial<SchemaElement>,
  ...fields: Fields[]
): Fields => [{ name, repetition_type, num_children: fields.length, ...more }, ...fields.flat()];
const LIST = { converted_type: 'LIST' } as const;
const MAP = { converted_type: 'MAP' } as const;
const ROOT = { name: 'root', num_children: 1 };
const [A, B] = [int('REQUIRED', 'a'), int('OPTIONAL', 'b')];
const list = (repeated: Fields, kind: Partial<SchemaElement> = LIST): Fields => group('OPTIONAL', 'x', kind, repeated);

/** Columns in today's form. Each older form has the same levels as one of them. */
const WRITTEN = {
  numbers: { element: int('REQUIRED', 'element'), cell: [1, 2] },
  pairs: {
    element: group('REQUIRED', 'element', {}, A, B),
    cell: [
      { a: 1, b: 2 },
      { a: 3, b: null },
    ],
  },
  lists: {
    element: group('REQUIRED', 'element', LIST, group('REPEATED', 'list', {}, int('REQUIRED', 'element'))),
    cell: [[1, 2], []],
  },
};

/** Returns a file with a full, an empty and a null list, whose footer has another schema. */
function fileOf(written: keyof typeof WRITTEN, fields: Fields): Buffer {
  const { element, cell } = WRITTEN[written];
  const schema = [ROOT, ...list(group('REPEATED', 'list', {}, element))];
  const file = parquetWriteBuffer({ schema, columnData: [{ name: 'x', data: [cell, [], null] }], statistics: false });
  const metadata = parquetMetadata(file) as Parameters<typeof writeMetadata>[1];
  const rest = [...fields];
  const pathsBelow = (parents: string[]): string[][] => {
    const { name, num_children: length } = rest.shift()!;
    return length ? Array.from({ length }, () => pathsBelow([...parents, name])).flat() : [[...parents, name]];
  };
  pathsBelow([]).forEach((path, at) => (metadata.row_groups[0]!.columns[at]!.meta_data!.path_in_schema = path));
  const footer = new ByteWriter();
  writeMetadata(footer, { ...metadata, schema: [ROOT, ...fields] });
  return Buffer.concat([Buffer.from(file), footer.getBytes(), Buffer.from('PAR1')]);
}

it.each<[string, keyof typeof WRITTEN, Fields, object]>([
  ['a repeated number is the element', 'numbers', list(int('REPEATED', 'n')), [1, 2]],
  [
    'a repeated group of two fields is the element',
    'pairs',
    list(group('REPEATED', 'item', {}, A, B)),
    WRITTEN.pairs.cell,
  ],
  ["Avro's group `array` is the element", 'numbers', list(group('REPEATED', 'array', {}, A)), [{ a: 1 }, { a: 2 }]],
  [
    "Thrift's group `x_tuple` is the element",
    'numbers',
    list(group('REPEATED', 'x_tuple', {}, A)),
    [{ a: 1 }, { a: 2 }],
  ],
  ["Hive's group `bag` holds the element", 'numbers', list(group('REPEATED', 'bag', {}, A)), [1, 2]],
  [
    'a repeated list is the element',
    'lists',
    list(group('REPEATED', 'inner', LIST, int('REPEATED', 'n'))),
    [[1, 2], []],
  ],
  [
    'a group of one repeated field is the element',
    'lists',
    list(group('REPEATED', 'g', {}, int('REPEATED', 'n'))),
    [{ n: [1, 2] }, { n: [] }],
  ],
  [
    'a list needs only its logical type',
    'numbers',
    list(group('REPEATED', 'list', {}, A), { logical_type: { type: 'LIST' } }),
    [1, 2],
  ],
  [
    'a map needs only its logical type',
    'pairs',
    list(group('REPEATED', 'map', {}, A, B), { logical_type: { type: 'MAP' } }),
    { 1: 2, 3: null },
  ],
  [
    'MAP_KEY_VALUE stands for MAP',
    'pairs',
    list(group('REPEATED', 'map', {}, A, B), { converted_type: 'MAP_KEY_VALUE' }),
    { 1: 2, 3: null },
  ],
  ['a map without values is a list of keys', 'numbers', list(group('REPEATED', 'key_value', {}, A), MAP), [1, 2]],
])('%s', async (_rule, written, fields, x) => {
  expect(await readRecords('f', fileOf(written, fields))).toEqual([
    { x },
    { x: Array.isArray(x) ? [] : {} },
    { x: null },
  ]);
});

it('a map whose keys are records is refused', async () => {
  const fields = list(group('REPEATED', 'key_value', {}, group('REQUIRED', 'key', {}, A), B), MAP);
  await expect(readRecords('f', fileOf('pairs', fields))).rejects.toThrow(
    '"x" of f is a map whose keys cannot be text',
  );
});

it.each(['BSON', 'VARIANT'] as const)('a column of the type %s is refused', async (type) => {
  const fields = list(group('REPEATED', 'list', {}, A), { logical_type: { type } });
  await expect(readRecords('f', fileOf('numbers', fields))).rejects.toThrow(`has the type ${type}`);
});

it('lists of any length keep their items across pages and batches', async () => {
  const data = [20_000, 0, 3, 8_192, 1].map((length) => Array.from({ length }, (_, a) => ({ a, b: a % 3 || null })));
  const schema = [ROOT, ...list(group('REPEATED', 'list', {}, WRITTEN.pairs.element))];
  const file = parquetWriteBuffer({ schema, columnData: [{ name: 'x', data }], pageSize: 5_000 });
  expect(JSON.stringify(await readRecords('f', Buffer.from(file)))).toBe(JSON.stringify(data.map((x) => ({ x }))));
});
