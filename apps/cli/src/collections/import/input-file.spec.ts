import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { readFile } from './testing/read-file';

const RECORDS = [
  { id: 'a', x: 'ä,\n' },
  { id: 'b', x: '007' },
];
const LINES = RECORDS.map((record) => JSON.stringify(record)).join('\n');

function sample(name: string): Buffer {
  return readFileSync(path.join(__dirname, '../../../../../libs/jobs/engine/testdata', name));
}

it.each([
  ['JSON lines', LINES],
  ['an array', JSON.stringify(RECORDS)],
  ['an indented array', JSON.stringify(RECORDS, null, 2)],
  ['indented objects', RECORDS.map((record) => JSON.stringify(record, null, '\t')).join('\n')],
  ['CSV', '\ufeffid,x\r\na,"ä,\n"\r\nb,007\r\n'],
])('a pipe may carry %s, also with gzip', async (_, text) => {
  for (const content of [text, gzipSync(text)]) expect((await readFile(content)).records).toEqual(RECORDS);
});

it.each(['a.csv', 'a.json', 'a.gz', 'a.parquet'])(
  'an export, also an empty one, may have the name %s',
  async (name) => {
    expect((await readFile(LINES, '', { name })).records).toEqual(RECORDS);
    expect((await readFile('', '', { name })).records).toEqual([]);
  },
);

it.each([
  ['ends inside an array', '[{"id":1},{"id":2}', ''],
  ['as gzip', gzipSync(LINES).subarray(0, -4), ''],
  ['record 2: the record is 5', '[{"id":1},5]', ''],
  ['line 4: the CSV header has 2 fields', 'id,x\na,"1\n2"\nb,1,2\nc,1', ''],
  ['line 4: the row runs into the next lines', 'id,x\na,"1\n2"\nb,"2\nc,3\n', ''],
  ['line 2: the field "id" is empty', 'id,x\n,1', ''],
  ['the columns of the CSV are ["ID","x"]', 'ID,x\na,1', ''],
  ['in --encoding, or set --invalid-utf8 to', Buffer.from('id,x\na,ä', 'latin1'), ''],
  ['--delimiter does not apply', LINES, '--delimiter ;'],
  ['--columns is for tables', LINES, '--columns id'],
  ['--utc applies', LINES, '--utc'],
])('an import stops with "%s"', async (problem, content, flags) => {
  await expect(readFile(content, flags)).rejects.toThrow(problem);
});

it('without a shape, an empty cell is null, and a cell with only quotes is empty text', async () => {
  const { records, notes } = await readFile('id,x\na,\nb,""\n');
  expect(records).toEqual([
    { id: 'a', x: null },
    { id: 'b', x: '' },
  ]);
  expect(notes).toContain('"x": empty cell to null (1 value)');
});

it('spaces after most delimiters stay', async () => {
  expect(JSON.stringify((await readFile('id, x\n1, a\n2,"b, c"\n')).records)).toContain('" a"');
});

it('lines are counted across blocks', async () => {
  const lines = Array.from({ length: 300 }, (_, id) => `{"id":${id},"x":"${'x'.repeat(1_000)}"}\r\n\r\n`);
  await expect(readFile(`${lines.join('')}{"id":0}`)).rejects.toThrow(/^line 601: .*same key/);
});

it('all row groups of Parquet are read', async () => {
  const { records } = await readFile(sample('groups.parquet'));
  expect(records).toEqual(Array.from({ length: 5_000 }, (_, id) => ({ id, city: `city ${id % 3}` })));
});

it('the types of Parquet become those of a record, and none is rounded', async () => {
  const read = (flags: string): ReturnType<typeof readFile> =>
    readFile(sample('types.parquet'), flags, { key: 'bool' });
  await expect(read('')).rejects.toThrow(/^row 1: .*--types wide:string/);
  await expect(read('--types wide:string --utc')).rejects.toThrow(/"local".*--allow-rounding/);
  const { records, notes } = await read('--types wide:string');
  expect(records[0]).toMatchObject({
    small: 5,
    big: -9007199254740993n,
    price: -1234.56,
    wide: '12345678901234567890.12',
    instant: new Date('2026-01-02T02:04:05Z'),
    local: '1969-12-31T23:59:59.999999',
    json: { id: 9007199254740993n },
    list: [1, null, 9007199254740993n],
    struct: { day: '2026-01-02', prices: [[1.25]] },
    map: { k: 7 },
  });
  expect(notes).toContain('"instant": timestamp to date (1 value)');
});
