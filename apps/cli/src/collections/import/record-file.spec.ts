import { readFileSync } from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { stringifyRecord } from '@synod/records';
import { formatHeading, formatRecordLine } from '../export-lines';
import { readFile } from './testing/read-file';

const SAMPLE = readFileSync(path.join(__dirname, '../../../testdata/collection-export-1.jsonl'), 'utf8');

async function read(file: string | Buffer): Promise<unknown[]> {
  return (await readFile(file)).lines;
}

it('an export reads back with its deadlines, also as UTF-16 with CRLF', async () => {
  const lines = [
    { record: { id: 1n, $expiresAt: 'mine', text: 'ä\n' }, expiresAt: new Date(5) },
    { record: { id: 2, $expiresAt: new Date(6) }, expiresAt: undefined },
  ];
  const file = lines.map(formatRecordLine).join('');
  expect(await read(file)).toMatchObject(lines);
  expect(await read(Buffer.from(`\ufeff${file.replaceAll('\n', '\r\n')}`, 'utf16le'))).toMatchObject(lines);
});

it.each([
  ['{"id":1}', 'same key'],
  ['{"n":1}', '"id" is missing'],
  ['{"id":2,"n":{}}', '"n"'],
  ['{"id":2,"x":1e999}', '"x" is Infinity'],
  ['{"id":2,"$expiresAt":5}', 'expiresAt'],
  ['[{"id":2}]', 'on each line'],
  ['{"id":2', 'not JSON'],
])('the line %s is refused with its number', async (line, problem) => {
  await expect(read(`{"id":1}\n\n${line}`)).rejects.toThrow(new RegExp(`^line 3: .*${problem}`));
});

it('any export reads back unchanged, also with fields that look like wrappers', async () => {
  const objects = fc.object({
    key: fc.constantFrom('a', '"', '__proto__', '$date', '$$date', '$oid', '$numberInt', '$collection', '$expiresAt'),
    values: [
      fc.string({ unit: 'binary' }),
      fc.constantFrom(null, '3', -0, 2 ** 60, '{"$oid":1e999'),
      fc.double({ noNaN: true, noDefaultInfinity: true }),
      fc.bigInt(),
      fc.date({ noInvalidDate: true }),
      fc.uint8Array(),
    ],
  });
  const records = (await fc.sample(objects, { numRuns: 500 })).map((fields, id) => ({ ...fields, id }));
  const file = records.map((record) => formatRecordLine({ record, expiresAt: undefined })).join('');
  const declared = formatHeading({ name: 'things' }) + file;
  for (const { lines } of [await readFile(declared), await readFile(file, '--no-extended-json')])
    expect(lines.map(formatRecordLine).join('')).toBe(file);
});

it('the sample of format 1 is read, and written again as it is', async () => {
  const { heading, lines } = await readFile(SAMPLE);
  expect(heading?.declaration?.indexes[0]).toEqual({ name: 'byMail', fields: ['mail'], unique: true });
  expect(formatHeading(heading!) + lines.map(formatRecordLine).join('')).toBe(
    SAMPLE.replace('"format":1', '"format":4'),
  );
});

it('the sample of format 3 keeps the words and the directions of its indexes', async () => {
  const sample = readFileSync(path.join(__dirname, '../../../testdata/collection-export-3.jsonl'), 'utf8');
  const { heading, lines } = await readFile(sample);
  expect(formatHeading(heading!) + lines.map(formatRecordLine).join('')).toBe(
    sample.replace('"format":3', '"format":4'),
  );
});

it('the sample of format 4 has a name, and no declaration', async () => {
  const sample = readFileSync(path.join(__dirname, '../../../testdata/collection-export-4.jsonl'), 'utf8');
  const { heading, lines } = await readFile(sample);
  expect(heading).toEqual({ name: 'notes' });
  expect(formatHeading(heading!) + lines.map(formatRecordLine).join('')).toBe(sample);
  await expect(read(sample.replace('"notes"', '7'))).rejects.toThrow('line 1: write the declaration');
});

it('the sample of format 5 keeps the stored fields of its index', async () => {
  const sample = readFileSync(path.join(__dirname, '../../../testdata/collection-export-5.jsonl'), 'utf8');
  const { heading, lines } = await readFile(sample);
  expect(formatHeading(heading!) + lines.map(formatRecordLine).join('')).toBe(sample);
});

it('the sample of format 2 keeps the options of its index, which are checked before any write', async () => {
  const sample = readFileSync(path.join(__dirname, '../../../testdata/collection-export-2.jsonl'), 'utf8');
  const { heading, lines } = await readFile(sample);
  expect(formatHeading(heading!) + lines.map(formatRecordLine).join('')).toBe(
    sample.replace('"format":2', '"format":4'),
  );
  await expect(read(sample.replace('null', '[]'))).rejects.toThrow('line 1: in indexes.byMail.where');
  await expect(read(sample.replace('["mail"]}', '["mial"]}'))).rejects.toThrow('line 1: indexes.byMail.ignoreCase');
  await expect(read(sample.replace('where', 'were'))).rejects.toThrow('line 1: write the declaration');
});

it('a declaration of a later format, or with a typing error, is refused', async () => {
  await expect(read(SAMPLE.replace('"format":1', '"format":6'))).rejects.toThrow('upgrade the package');
  await expect(read(SAMPLE.replace('unique', 'uniqe'))).rejects.toThrow('line 1: write the declaration');
});

it.each(['id', 'n'])('another type than the stored one in the field %s needs a flag', async (field) => {
  const [csv, situation] = ['id,n\n1,2\n', { stored: { id: 'a', [field]: 7 } }];
  const problem = `line 2: the field "${field}" has the type string, but stored records have number`;
  await expect(readFile(csv, '', situation)).rejects.toThrow(problem);
  expect((await readFile(csv, '--allow-mixed-types', situation)).records).toEqual([{ id: '1', n: '2' }]);
  expect((await readFile(csv, `--types ${field}:number`, situation)).records).toMatchObject([
    { [field]: expect.any(Number) as number },
  ]);
});

it('an export with keys of several types imports, but not beside stored keys of one type', async () => {
  const file = '{"id":1}\n{"id":"1"}\n{"id":1152921504606847000}';
  expect((await readFile(file)).records).toEqual([{ id: 1 }, { id: '1' }, { id: 2 ** 60 }]);
  await expect(readFile(file, '', { stored: { id: 2 } })).rejects.toThrow('stored records have number');
});

it('an interrupted import of an export with several types can be repeated', async () => {
  const [file, situation] = ['{"id":1,"n":1}\n{"id":"a","n":"b"}', { stored: { id: 1, n: 1 } }];
  expect((await readFile(file, '', situation)).records).toHaveLength(2);
  await expect(readFile(file, '--replace', situation)).rejects.toThrow('stored records have number');
});

it.each([
  ['long integers', '{"id":1}\n{"id":9007199254740993}'],
  ['Extended JSON', '{"id":{"$numberLong":"1"}}\n{"id":{"$numberLong":"9007199254740993"}}'],
])('keys that get several types from %s need a flag', async (_, file) => {
  await expect(readFile(file)).rejects.toThrow(/number \(line 1\) and bigint \(line 2\).*--allow-mixed-types/);
  expect((await readFile(file, '--allow-mixed-types')).records).toEqual([{ id: 1 }, { id: 9007199254740993n }]);
  expect((await readFile(file, '--types id:bigint')).records).toEqual([{ id: 1n }, { id: 9007199254740993n }]);
});

it('keys that a conversion makes equal are refused', async () => {
  await expect(readFile('id,a\n7,x\n007,y', '--types id:number')).rejects.toThrow(/line 3: .*same key/);
});

it.each([
  ['{"id":1,"at":{"$date":"2030-01-31T12:00:00.000Z"},"$$date":[{"$bigint":"7"}]}', ''],
  ['{"id":1,"at":{"$date":"2030-01-31T24:00:00.000Z"}}', ''],
  ['{"id":1,"at":{"$date":"2030-01-31T12:00:00Z"}}', ''],
  ['{"id":1,"b":{"$bigint":"07"}}', ''],
  ['{"id":1,"b":{"$bytes":"AQI"}}', ''],
  ['{"id":1,"2":0}', ''],
  ['{"id":1,"a":1.0}', ''],
  ['{"id":1,"$$expiresAt":1}', ''],
  ['{"id":1,"a":["7"]}', '--types a:number'],
  ['{"id":1,"a":"NULL"}', '--null NULL'],
  ['{"id":{"$oid":"0123456789abcdef01234567"}}', '--extended-json'],
])('the line %s is stored as the text of its record', async (text, flags) => {
  const [line] = (await readFile(text, flags)).lines;
  expect(line?.draft.json).toBe(stringifyRecord(line?.record));
});

it('a line that changes in the file after the check is checked again', async () => {
  const later = '{"id":1,"a":1,"a":2}\n';
  await expect(readFile('{"id":1,"a":1,"b":2}\n', '', { later })).rejects.toThrow(/line 1: .*occurs twice/);
});
