import { Decimal } from '@synod/engine';
import { freePorts } from '@synod/harness';
import { runProgram } from '../program';
import { type RowFormat, rowText } from './row-text';
import { tablesOf, valuesOf } from './sql-arguments';

async function textOf(lines: readonly string[], format: RowFormat): Promise<string> {
  let text = '';
  for await (const page of rowText(lines, format)) text += page.toString();
  return text;
}

it('--table names a collection, a prefix, or files', () => {
  const given = ['orders', 'c=collection:customers', 's=store:a/', 'f=year=1/*.csv', 'f=b.csv'];
  expect(Object.fromEntries(tablesOf(given))).toEqual({
    orders: { collection: 'orders' },
    c: { collection: 'customers' },
    s: { store: 'a/' },
    f: { files: ['year=1/*.csv', 'b.csv'] },
  });
});

it('--read adds options to one table', () => {
  const readings = ['f={"delimiter":"=","columns":{"n":"decimal(9,2)"}}', 'f={"skipLines":1}'];
  expect(Object.fromEntries(tablesOf(['f=a.csv', 'g=b.csv'], readings))).toEqual({
    f: { files: ['a.csv'], delimiter: '=', columns: { n: 'decimal(9,2)' }, skipLines: 1 },
    g: { files: ['b.csv'] },
  });
});

it.each<[string, unknown]>([
  ['0.10', Decimal.ofUnits(10, 2)],
  ['-1234567890123456.78', Decimal.ofUnits(-123456789012345678n, 2)],
  ['9007199254740993', 9007199254740993n],
  ['-1.5e3', -1_500],
  ['true', true],
  ['null', null],
  ['01067', '01067'],
  ['"10115"', '10115'],
  ['2026-01-31', '2026-01-31'],
  ['a=b', 'a=b'],
  ['', ''],
])('--param v=%s has one value', (text, value) => {
  expect(valuesOf([`v=${text}`]).get('v')).toStrictEqual(value);
});

it.each([
  ['', 'the query has no table'],
  ['--table a.csv', 'needs a name and a place'],
  ['--table data/year=1/a', 'needs a name and a place'],
  ['--table a --table a=b.csv', 'names a twice'],
  ['--table a --param b', 'is not NAME=VALUE'],
  ['--table a --param b=1 --param b=2', 'names b twice'],
  ['--table a --param b=1e999', 'is no valid JSON'],
  ['--table a --param b=1234567890123456.78e1', 'has too many digits'],
  ['--table a=a.csv --read a', 'needs a table and a JSON object'],
  ['--table a=a.csv --read a=[]', 'needs a table and a JSON object'],
  ['--table a=a.csv --read a={delimiter:1}', 'needs a table and a JSON object'],
  ['--table a=a.csv --read b={}', 'names b, but no --table does'],
  ['--table a=a.csv --read a={"files":"b"}', 'cannot set files'],
  ['--table a=a.csv --read a={"trim":true} --read a={"trim":false}', 'sets trim of a twice'],
  ['--table a --read a={"where":{"id":9007199254740993}}', 'would become 9007199254740992'],
  ['--table a --format csv', '--format is only for --output FOLDER'],
  ['--table a --output b --format xml', 'Allowed choices are jsonl, csv, parquet'],
  ['--table a --output collection:b --partition-by c', '--partition-by is only for --output FOLDER'],
  ['--table a --replace', '--replace is only for --output'],
  ['--table a --output collection:b --replace --merge', 'cannot be used with'],
  ['--table a --output b --raw', '--raw is only for --output collection:NAME'],
  ['--table a --output b --csv', 'cannot be used with'],
  ['--table a --output store:b', 'takes a folder or collection:NAME'],
  ['--table a --via collection:b', 'takes store:PREFIX or a local folder'],
])('"synod sql QUERY %s" is refused without a cluster', async (flags, message) => {
  const [port] = await freePorts(1);
  let errors = '';
  const output = { stdout: { write: () => undefined }, stderr: { write: (text: string) => (errors += text) } };
  const args = ['sql', 'SELECT 1', '--endpoints', `127.0.0.1:${port}`, ...flags.split(' ').filter(Boolean)];
  expect(await runProgram(args, output)).toBe(2);
  expect(errors).toContain(message);
});

const ROWS = [
  '["n","a,b","list"]',
  String.raw`{"n":9007199254740993,"a,b":"say \"hi\":\n\u001b[2J","list":[{"x":"}"},1]}`,
  '{"n":null,"a,b":"","list":[]}',
];

it('CSV keeps all digits and all characters, and tells null from empty text', async () => {
  expect(await textOf(ROWS, 'csv')).toBe(
    'n,"a,b",list\n9007199254740993,"say ""hi"":\n\u001b[2J","[{""x"":""}""},1]"\n,"",[]\n',
  );
});

it('a table shows control characters as text', async () => {
  expect((await textOf(ROWS, 'table')).split('\n')).toEqual([
    'n                 a,b                   list',
    String.raw`9007199254740993  say "hi":\x0a\x1b[2J  [{"x":"}"},1]`,
    'NULL                                    []',
    '',
  ]);
});

it.each<[RowFormat, string, string]>([
  ['table', 'city  2026\n', 'Oslo  1.50\n'],
  ['csv', 'city,"2026"\n', 'Oslo,1.50\n'],
  ['json', '', '{"city":"Oslo","2026":1.50}\n'],
])('the format %s has the columns in their order, with and without rows', async (format, header, row) => {
  expect(await textOf(['["city","2026"]'], format)).toBe(header);
  expect(await textOf(['["city","2026"]', '{"2026":1.50,"city":"Oslo"}'], format)).toBe(header + row);
});

it('long CSV has one header', async () => {
  const numbers = Array.from({ length: 2_500 }, (_, n) => n);
  const lines = ['["n"]', ...numbers.map((n) => `{"n":${n}}`)];
  expect(await textOf(lines, 'csv')).toBe(`n\n${numbers.join('\n')}\n`);
});

it('CSV escapes formulas in cells and names, unless it is raw', async () => {
  const lines = ['["=a","n"]', '{"=a":"@SUM(1)","n":-1.5}'];
  expect(await textOf(lines, 'csv')).toBe("'=a,n\n'@SUM(1),-1.5\n");
  expect(await textOf(lines, 'raw-csv')).toBe('=a,n\n@SUM(1),-1.5\n');
});
