import * as fc from 'fast-check';
import type { ReadingOptions } from '../api/job';
import { runJob } from '../testing/local-engine';
import { readRecords } from '../testing/read-records';
import { defineJob } from '../api/define-job';

const ROWS = [
  { city: 'Oslo', rain: '1,5', days: '12' },
  { city: 'Bad "Ems"', rain: '20', days: '7' },
];
const CLEAN = 'city,rain,days\nOslo,"1,5",12\n"Bad ""Ems""",20,7\n';
const SEMICOLONS = 'city;rain;days\nOslo;1,5;12\n"Bad ""Ems""";20;7\n';
const BODY = CLEAN.slice(CLEAN.indexOf('\n') + 1);

let log: jest.SpyInstance;
beforeEach(() => void (log = jest.spyOn(process.stderr, 'write').mockReturnValue(true)));
afterEach(() => log.mockRestore());

describe('a table has the same records', () => {
  it.each<[string, string, ReadingOptions?]>([
    ['semicolons and decimal commas', SEMICOLONS],
    ['tabs', SEMICOLONS.replaceAll(';', '\t')],
    ['bars', SEMICOLONS.replaceAll(';', '|')],
    ["Excel's line that names the separator", `\ufeffsep=:\r\n${SEMICOLONS.replaceAll(';', ':')}`],
    ['CR line ends', CLEAN.replaceAll('\n', '\r')],
    ['mixed line ends', CLEAN.replace('\n', '\r').replace('\n', '\r\r\n')],
    ['blank lines above the header', `\n  \r\n${CLEAN}`],
    ['a title', `Rain in 2026\n${CLEAN}`],
    ['titles with a comma', `Rain, by city\nExported today\n\n${SEMICOLONS}`],
    ['titles that a spreadsheet padded', `Rain,,\nExported today,,\n,,\n${CLEAN}`],
    ['empty rows', `${CLEAN.replace('12\n', '12\n,,\n')} \n,,\n`],
    ['empty unnamed columns', CLEAN.replaceAll('\n', ',,\n').replace(/^(?=.)/gm, ',')],
    ['spaces after separators', 'city, rain, days\nOslo, "1,5", 12\n"Bad ""Ems""", 20, 7\n'],
    ['aligned columns', 'city          , rain  , days\nOslo          , "1,5" , 12\n"Bad ""Ems""" , 20    , 7\n'],
    ['spaces only in the header', `city ,rain,days \n${BODY}`],
    ['backslash quotes', CLEAN.replace('""Ems""', '\\"Ems\\"')],
    ['no header', BODY, { header: ['city', 'rain', 'days'] }],
    ['repeated names that the job replaces', `a,a,a\n${BODY}`, { header: ['city', 'rain', 'days'], skipLines: 1 }],
    ['a title as wide as the table', `a,b,c\n${CLEAN}`, { skipLines: 1 }],
  ])('with %s', async (_name, text, options = {}) => {
    for (const run of [{}, { splitBytes: 1 }, { splitBytes: 30 }]) {
      expect(await readRecords('f.csv', text, options, run)).toStrictEqual(ROWS);
    }
    expect(await readRecords('key', text, { ...options, format: 'csv' }, { from: 'store' })).toStrictEqual(ROWS);
  });

  it('in a .tsv file, even if an old journal names the comma', async () => {
    for (const options of [{}, { delimiter: ',' }]) {
      expect(await readRecords('f.TSV', 'a,b\tc\nx,y\tz\n', options)).toEqual([{ 'a,b': 'x,y', c: 'z' }]);
    }
  });

  it('in any dialect, wherever it is split', async () => {
    const field = fc.string({ unit: fc.constantFrom('a', '"', ',', ';', '\n', '\r', '\\', ' ', 'é') });
    const dialect = fc.record({
      delimiter: fc.constantFrom(',', ';'),
      quotes: fc.constantFrom('doubled', 'backslash'),
      trim: fc.boolean(),
    });
    const lineEnd = fc.constantFrom('\n', '\r\n', '\r');
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(field, field)),
        dialect,
        lineEnd,
        fc.integer({ min: 1, max: 60 }),
        async (rows, options, end, splitBytes) => {
          const quoted = (text: string): string =>
            `"${options.quotes === 'doubled' ? text.replaceAll('"', '""') : text.replace(/["\\]/g, '\\$&')}"`;
          const text = [['x', 'y'], ...rows]
            .map((row) => row.map(quoted).join(options.delimiter + (options.trim ? ' ' : '')))
            .join(end);
          expect(await readRecords('f.csv', text, { ...options, header: true }, { splitBytes })).toEqual(
            rows.map(([x, y]) => ({ x, y })),
          );
        },
      ),
      { numRuns: 60 },
    );
  });
});

describe('a table keeps', () => {
  it.each<[string, string, object[], ReadingOptions?]>([
    ['the values of unnamed columns', ',,n\nUK,Leeds,7\n', [{ '': 'UK', column2: 'Leeds', n: '7' }]],
    ['spaces that belong to a value', 'a,b\nx, y \n', [{ a: 'x', b: ' y ' }]],
    [
      'a backslash before a closing quote',
      'dir,n\n"C:\\",1\n"D:\\",2\n',
      [
        { dir: 'C:\\', n: '1' },
        { dir: 'D:\\', n: '2' },
      ],
    ],
    [
      'a list inside a column',
      'id,tags\nx,a|b\ny,c|d\n',
      [
        { id: 'x', tags: 'a|b' },
        { id: 'y', tags: 'c|d' },
      ],
    ],
    ['years as names', 'land,2025,2026\nNO,1,2\n', [{ land: 'NO', 2025: '1', 2026: '2' }]],
    [
      'names that mean something in JavaScript',
      '__proto__,"}; a"\n1,2\n',
      [JSON.parse('{"__proto__":"1","}; a":"2"}') as object],
    ],
    ['quotes as text', 'a,b\n"Hi" she said,2\n', [{ a: '"Hi" she said', b: '2' }], { quotes: 'none' }],
    ['only the named columns', 'a,a,b\n1,2,3\n', [{ b: '3' }], { columns: ['b'] }],
    ['its first row without a header', '1,x\n', [{ column1: '1', column2: 'x' }], { header: false }],
    ['numbers as names, if the job says so', '1,2\n3,4\n', [{ 1: '3', 2: '4' }], { header: true }],
    ['no record if it has only a header', 'a;b', []],
  ])('%s', async (_name, text, records, options = {}) => {
    expect(JSON.stringify(await readRecords('f.csv', text, options))).toBe(JSON.stringify(records));
  });

  it('a header that is longer than the first read', async () => {
    const name = 'n'.repeat(200_000);
    expect(await readRecords('f.csv', `${name};b\n1;2\n3;4\n`, {}, { splitBytes: 200_005 })).toEqual([
      { [name]: '1', b: '2' },
      { [name]: '3', b: '4' },
    ]);
  });
});

describe('the plain reading comes first', () => {
  const recordsOf = ([names, ...rows]: string[][]): object[] =>
    rows.filter((row) => row.some(Boolean)).map((row) => Object.fromEntries(names!.map((name, at) => [name, row[at]])));

  it.each([
    'item,2024,2025\n10,1,2\n,,\nRent,,\n20,3,4',
    'shop,2026-03\neast,5',
    'client\nA (x; y)\nB (x; z)',
    'n,tag,line\n1,,  a\n2,,    b',
    ',kind,size\ntop,dir,big\nlog,file,3',
    'id,a|b\nx,c|d',
  ])('for %j', async (text) => {
    const records = recordsOf(text.split('\n').map((line) => line.split(',')));
    for (const options of [{}, { header: true }]) expect(await readRecords('f.csv', text, options)).toEqual(records);
  });

  it.each([
    'service,50%\napi,12%',
    'field,kind\nid,number\nfield,text',
    'page\nhome|top\nshop|1\nshop|2',
    'Oslo,2024,2025\nLima,2001,2002',
    'Ada,7\nAlan,many',
  ])('for %j only if the job says that the first row is the header', async (text) => {
    await expect(readRecords('f.csv', text)).rejects.toThrow('input.header');
    const records = recordsOf(text.split('\n').map((line) => line.split(',')));
    expect(await readRecords('f.csv', text, { header: true })).toEqual(records);
    expect(log).not.toHaveBeenCalled();
  });

  it('for a clean table of any names and values', async () => {
    const piece = fc.constantFrom(
      'a',
      'Costs',
      'é',
      '7',
      '2026',
      '2026-01',
      '50%',
      ' ',
      ',',
      ';',
      '|',
      '\t',
      '"',
      '\\',
      '\n',
      '#',
    );
    const cell = fc.string({ unit: piece, maxLength: 3 });
    // Without quotes, a name loses its outer spaces, and a single name with another delimiter is a header of that dialect.
    const name = cell.filter((it) => it !== '' && it === it.trim());
    const tables = fc
      .uniqueArray(name, { minLength: 1, maxLength: 4 })
      .filter((names) => names.length > 1 || !/[;|\t]/.test(names[0]!))
      .chain((names) => {
        const row = fc
          .tuple(...names.map(() => cell))
          .filter((it) => it.join() !== names.join() && !/^[ \t]+$/.test(it.join('')));
        return fc.array(row, { maxLength: 6 }).map((rows) => [names, ...rows]);
      });
    const field = (text: string): string => (/[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
    await fc.assert(
      fc.property(tables, async (table) => {
        const text = table.map((row) => `${row.map(field).join()}\n`).join('');
        const records = await readRecords('f.csv', text).catch((error: Error) => {
          // A number, or a word that recurs below, may be data. Only the job can know.
          const [names = [], ...rows] = table;
          const mayBeData = (it: string, at: number) => /^\d/.test(it) || rows.some((row) => row[at]?.trim() === it);
          expect([error.message, names.some(mayBeData)]).toEqual([expect.stringContaining('input.header'), true]);
          return readRecords('f.csv', text, { header: true });
        });
        expect(records).toEqual(recordsOf(table));
      }),
      { numRuns: 600 },
    );
  });

  it.each([{ header: true }, { skipLines: 0 }])('below a padded title, if the job says %j', async (options) => {
    expect(await readRecords('f.csv', `Rain,,\n${CLEAN}`, options)).toHaveLength(3);
  });

  it('and any other reading is counted and logged once', async () => {
    const { counters } = await runJob(
      defineJob({ map() {} }),
      { 'f.csv': `Rain\nby city\n\n${CLEAN}`, 'g.csv': CLEAN },
      { splitBytes: 1 },
    );
    expect(counters['skipped-title-lines']).toBe(2);
    expect(log.mock.calls).toEqual([
      [expect.stringContaining('"Rain" of f.csv')],
      [expect.stringContaining('"by city"')],
    ]);
  });
});

describe('the planner refuses a table, and names the option', () => {
  it.each<[string, string, ReadingOptions?]>([
    ['1,Ada\n2,Alan\n', 'input.header'],
    ['Ada,1815\nAlan,1912\n', 'input.header'],
    ['2026-01-01,up\n2026-01-02,down\n', 'input.header'],
    [`Rain,,\nExported,2026-01-02,\n,,\n${CLEAN}`, 'input.skipLines'],
    ['name,score\nann,4\nname,score,team\ncy,7,red\ndi,8,red\n', 'input.skipLines'],
    ['a,b;c\n1,2;3\n', 'input.delimiter'],
    ['name\nLovelace, Ada\nTuring, Alan\n', 'input.skipLines'],
    ['a,a\n1,2\n', 'input.header'],
    ['Place,,Rain\nland,city,days\nNO,Oslo,12\n', 'input.skipLines'],
    ['n,text\n1,say \\"hi\\"\n', 'input.quotes'],
    ['a,b\n1,2\n', 'has no column "c" of input.columns', { columns: ['c'] }],
  ])('%j: %s', async (text, option, options = {}) => {
    await expect(readRecords('f.csv', text, options, { splitBytes: 99 })).rejects.toMatchObject({
      kind: 'invalid-argument',
      message: expect.stringContaining(option) as string,
    });
  });
});

it('a second header is a bad record', async () => {
  await expect(readRecords('f.csv', CLEAN + CLEAN)).rejects.toThrow('the row repeats the CSV header');
});

it('an option for tables is not ignored for text', async () => {
  await expect(readRecords('f.txt', '1\n', { skipLines: 1 })).rejects.toThrow('input.skipLines is for tables');
});

it('a task refuses a range that starts inside a row', async () => {
  const ranges = [{ document: Buffer.from('f.tsv'), start: 6, end: 12 }];
  await expect(runJob(defineJob({ map() {} }), { 'f.tsv': 'a\tb\n1\t2\n3\t4\n' }, { ranges })).rejects.toThrow(
    'divided inside a row',
  );
});

it('the error for decimal commas in a single column names a delimiter that reads them', async () => {
  const text = 'amount\n1,50\n2,25\n';
  for (const options of [{}, { skipLines: 0 }])
    await expect(readRecords('f.csv', text, options)).rejects.toThrow(/decimal comma.*input\.delimiter.*";"/);
  expect(await readRecords('f.csv', text, { delimiter: ';' })).toEqual([{ amount: '1,50' }, { amount: '2,25' }]);
});
