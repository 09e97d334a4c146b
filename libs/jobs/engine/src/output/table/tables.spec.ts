import { parquetMetadata, parquetReadObjects } from 'hyparquet';
import { defineJob } from '../../api/define-job';
import type { Value } from '../../api/job';
import { runLocal } from '../../local/run-local';
import { runJob } from '../../testing/local-engine';
import { Decimal } from '../../values/decimal';

const TYPED = {
  id: 'integer',
  name: 'string',
  price: 'number',
  paid: 'boolean',
  day: 'date',
  at: 'timestamp',
  tags: 'json',
} as const;

/** Returns the file that a job writes if it emits the given rows. */
async function fileOf(output: object, rows: readonly Value[]): Promise<Buffer> {
  const job = defineJob({
    map: ({ emit }) => rows.forEach((row) => emit('', row)),
    output: { folder: 'out', ...output },
  });
  return (await runJob(job, { 'one.txt': 'line\n' })).parts[0]!;
}

const textOf = async (output: object, rows: readonly Value[]): Promise<string> => String(await fileOf(output, rows));
const asArrayBuffer = (bytes: Buffer): ArrayBuffer => new Uint8Array(bytes).buffer;

describe('a CSV table', () => {
  const csv = { format: 'csv', columns: ['a', 'b'] };

  it('has a header, and the cells in the order of the columns', async () => {
    const rows = [{ b: 2n ** 63n, a: 'x,"y"\n' }, { b: [1, 2] }, { a: new Date(0), b: false }, { a: ' z', b: null }];
    expect(await textOf(csv, rows)).toBe(
      'a,b\n"x,""y""\n",9223372036854775808\n,"[1,2]"\n1970-01-01T00:00:00.000Z,false\n" z",\n',
    );
  });

  it.each([
    ['=1+1', "'=1+1"],
    ['+49 30 1234', "'+49 30 1234"],
    ['-2+3', "'-2+3"],
    ['@SUM(A1)', "'@SUM(A1)"],
    ['＝1+1', "'＝1+1"],
    [' =1+1', "' =1+1"],
    ['\t1', `"'\t1"`],
    ['a;=1+1', '"a;=1+1"'],
    ["'=1", "''=1"],
    ["'a", "'a"],
    [Decimal.from('-0.10'), '-0.10'],
    ['-2.5', '-2.5'],
    [-2.5, '-2.5'],
  ])('writes the cell %j as %s', async (a, field) => {
    expect(await textOf(csv, [{ a }])).toBe(`a,b\n${field},\n`);
  });

  it('escapes a formula in the header too, unless the job turns escaping off', async () => {
    const output = { format: 'csv', columns: ['=a'] };
    expect(await textOf(output, [{ '=a': '=1' }])).toBe("'=a\n'=1\n");
    expect(await textOf({ ...output, escapeFormulas: false }, [{ '=a': '=1' }])).toBe('=a\n=1\n');
  });

  it('takes a delimiter and a byte order mark for Excel', async () => {
    expect(await textOf({ ...csv, delimiter: ';', byteOrderMark: true }, [{ a: 1, b: 2 }])).toBe('\uFEFFa;b\n1;2\n');
  });

  it('has nothing for null, and quotes for empty text', async () => {
    expect(await textOf({ format: 'csv', columns: ['constructor'] }, [{}])).toBe('constructor\n\n');
    expect(await textOf(csv, [{}, { a: '' }, { b: '' }])).toBe('a,b\n,\n"",\n,""\n');
  });

  it('has the key and the result of a named reducer as its columns', async () => {
    const job = defineJob({
      map: ({ value, emit }) => emit(value, 2),
      reduce: 'sum',
      output: { folder: 'out', format: 'csv', columns: ['word', 'total'] },
    });
    expect((await runJob(job, { 'a.txt': 'b\n=a\nb\n' })).text).toBe("word,total\n'=a,2\nb,4\n");
  });
});

describe('a table of JSON lines', () => {
  it('holds plain objects', async () => {
    const rows = [{ id: 2n ** 60n + 1n, nested: { a: [1] } }, {}];
    expect(await textOf({ format: 'jsonl', columns: '*' }, rows)).toBe(
      '{"id":1152921504606846977,"nested":{"a":[1]}}\n{}\n',
    );
  });

  it('has all digits of a decimal, and the same text for a time as CSV', async () => {
    const row = { d: Decimal.from('-12345678901234567890.10'), at: [Temporal.Instant.from('2026-01-31T12:00Z')] };
    expect(await textOf({ format: 'jsonl', columns: '*' }, [row])).toBe(
      '{"d":-12345678901234567890.10,"at":["2026-01-31T12:00:00.000Z"]}\n',
    );
  });

  it('converts text to the types of its columns', async () => {
    const row = { id: '9007199254740993', name: 7, price: '1.50', paid: 'TRUE', day: '2026-02-28', at: '', tags: 'x' };
    expect(await textOf({ format: 'jsonl', columns: TYPED }, [row])).toBe(
      '{"id":9007199254740993,"name":"7","price":1.5,"paid":true,"day":"2026-02-28","at":null,"tags":"x"}\n',
    );
  });
});

describe('a Parquet table', () => {
  const parquet = { format: 'parquet', columns: TYPED };

  it('keeps every type exactly', async () => {
    const at = new Date('2026-01-31T12:00:00.123Z');
    const row = { id: -(2n ** 63n), name: '北京 😀', price: 0.1, paid: false, day: '1969-12-31', at, tags: { a: [1] } };
    const nulls = Object.fromEntries(Object.keys(TYPED).map((name) => [name, null]));
    const rows = await parquetReadObjects({ file: asArrayBuffer(await fileOf(parquet, [row, {}])) });
    expect(rows).toEqual([{ ...row, day: new Date('1969-12-31') }, nulls]);
  });

  it('is written in row groups', async () => {
    const rows = Array.from({ length: 100_010 }, (_, id) => ({ id }));
    const file = asArrayBuffer(await fileOf({ format: 'parquet', columns: { id: 'integer' } }, rows));
    expect(parquetMetadata(file).row_groups.map((group) => group.num_rows)).toEqual([100_000n, 10n]);
    expect(await parquetReadObjects({ file, rowStart: 99_999, rowEnd: 100_001 })).toEqual([
      { id: 99_999n },
      { id: 100_000n },
    ]);
  });

  it('has its schema even without rows', async () => {
    const { num_rows, schema } = parquetMetadata(asArrayBuffer(await fileOf(parquet, [])));
    expect([num_rows, schema.slice(1).map(({ name }) => name)]).toEqual([0n, Object.keys(TYPED)]);
  });

  it.each<[Value, string]>([
    ['text', 'emit needs an object'],
    [{ nmae: 'x' }, "no column 'nmae'"],
    [{ id: 1.5 }, "'id' needs a whole number"],
    [{ id: 2 ** 60 }, "'id' needs a whole number"],
    [{ id: 2n ** 63n }, "'id' needs a value that fits into the 64 bits"],
    [{ price: '9007199254740993' }, "'price' needs a number that a double"],
    [{ price: NaN }, "'price' needs a number that a double"],
    [{ paid: 'maybe' }, "'paid' needs true or false"],
    [{ day: '2026-02-30' }, "'day' needs a day"],
    [{ day: new Date(1) }, "'day' needs a day"],
    [{ at: '2026-01-31T12:00:00' }, "'at' needs a time.*without a zone"],
    [{ at: '2026-01-31T12:00:00.1234Z' }, "'at' needs a time.*finer digits"],
    [{ name: '\ud800' }, 'lone surrogate'],
    [{ name: {} }, "'name' needs text"],
  ])('blames the record that emits %p', async (row, message) => {
    await expect(fileOf(parquet, [row])).rejects.toThrow(new RegExp(`map failed on "line".*${message}`));
  });
});

it.each<[object, string]>([
  [{ format: 'parquet' }, 'needs the type of each column'],
  [{ format: 'parquet', columns: ['a'] }, 'needs the type of each column'],
  [{ format: 'parquet', columns: { a: 'int' } }, 'job.output.columns.a must be one of string,'],
  [{ format: 'parquet', columns: { a: 'string' }, gzip: true }, 'remove gzip'],
  [{ columns: ['a'] }, 'needs the format'],
  [{ format: 'csv', columns: '*' }, 'needs the names'],
  [{ format: 'csv', columns: [] }, 'one or more columns'],
  [{ format: 'csv', columns: ['a', 'a'] }, 'twice'],
  [{ format: 'csv', escapeFormulas: true }, 'needs columns'],
  [{ format: 'csv', columns: ['a'], partitionBy: ['b'] }, 'but the columns are a'],
  [{ format: 'csv', columns: { a: 'json' }, partitionBy: ['a'] }, 'cannot name a folder'],
  [{ format: 'csv', columns: ['a'], partitionBy: ['a', 'a'] }, 'different column names'],
  [{ format: 'csv', partitionBy: ['a'] }, 'needs columns'],
  [{ replace: 'yes' }, 'must be true or false'],
  [{ folder: undefined, store: 'a/', merge: true, replace: true }, 'both merge and replace'],
  [{ format: 'jsonl', columns: ['a'], delimiter: ';' }, "only for the format 'csv'"],
])('the output %j is refused', async (output, message) => {
  await expect(fileOf(output, [])).rejects.toThrow(message);
});

it.each<[string, object, Value]>([
  ['csv', { columns: ['a b', 'c'] }, { 'a b': ' x;y;z', c: '"\r\n\\"' }],
  ['csv', { columns: ['a;b;c'] }, { 'a;b;c': '' }],
  ['csv', { columns: ['a', 'b'], delimiter: ';', byteOrderMark: true }, { a: '1,5', b: '北京' }],
  ['jsonl', { columns: '*' }, { id: 2n ** 63n, list: [null] }],
  ['parquet', { columns: { id: 'integer', data: 'json' } }, { id: 2n ** 62n + 1n, data: { id: 2n ** 62n + 1n } }],
])('the next job reads the rows of a %s table with %j', async (format, output, row) => {
  const rows: unknown[] = [];
  const file = await fileOf({ format, ...output }, [row, row]);
  await runLocal(defineJob({ map: ({ data }) => void rows.push(data) }), { [`part-00000.${format}`]: file });
  expect(rows).toEqual([row, row]);
});

describe("a reducer's pairs", () => {
  const ranking = defineJob({
    map: ({ value, emit }) => emit('all', value),
    reduce(_key, values, emit) {
      for (const value of [...values].map(Number).sort((a, b) => b - a)) emit(value % 2 ? 'odd' : 'even', value);
    },
  });

  it('keep their order within a key', async () => {
    const numbers = ['9', '100', '21', '9', '3', '8'];
    const lines = ['even\t100', 'even\t8', 'odd\t21', 'odd\t9', 'odd\t9', 'odd\t3'];
    expect((await runJob(ranking, { 'a.txt': numbers.join('\n') })).text).toBe(`${lines.join('\n')}\n`);
    expect((await runLocal(ranking, numbers)).pairs.map((pair) => pair.join('\t'))).toEqual(lines);
  });

  it('can pass on JSON values with exact integers', async () => {
    const job = defineJob({
      map: ({ data, emit }) => emit('k', data as object),
      reduce: (key, values, emit) => emit(key, [...values.json()]),
    });
    expect((await runLocal(job, ['{"id":9007199254740993}'])).pairs).toEqual([['k', '[{"id":9007199254740993}]']]);
  });

  it('keep bytes that are no text', async () => {
    const job = defineJob({
      map: ({ emit }) => emit('k', 1),
      reduce: (key, _, emit) => emit(key, Uint8Array.of(0xff)),
    });
    expect((await runJob(job, { 'a.txt': 'x' })).parts).toEqual([Buffer.from('k\t\xff\n', 'latin1')]);
  });
});

describe('the default output', () => {
  const echo = defineJob({ map: ({ data, emit }) => emit('', data as object) });

  it('gives the next job its pairs as data', async () => {
    const pairs = [
      { key: 'a "b"', value: 'c\td' },
      { key: '', value: '1' },
      { key: '1', value: '' },
      { key: '{"a":1}', value: '{"b":2}' },
    ];
    const first = defineJob({ map: ({ emit }) => pairs.forEach(({ key, value }) => emit(key, value)) });
    const { text } = await runJob(first, { 'a.txt': 'x' });
    const second = await runLocal(echo, { 'part-00000': text });
    expect(second.pairs.map(([, json]) => JSON.parse(json) as unknown)).toEqual(pairs);
  });

  it.each([
    ['PAR1', 'x'],
    ['BZh9', 'x'],
    ['sep=;', 'x'],
    ['[1,', '2]'],
    ['a\rb', 'c\rd'],
    [' ', ''],
  ])('gives the next job the pair %j, %j', async (key, value) => {
    const { text } = await runJob(defineJob({ map: ({ emit }) => emit(key, value) }), { 'a.txt': 'x\ny\n' });
    const { pairs } = await runLocal(echo, { 'part-00000': text });
    expect(pairs).toEqual(Array(2).fill(['', JSON.stringify({ key, value })]));
  });

  it('is not confused with JSON lines under the same name', async () => {
    expect((await runLocal(echo, { 'part-00000': '{"a":\t1}\n' })).pairs).toEqual([['', '{"a":1}']]);
  });
});
