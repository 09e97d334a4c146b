// Outputs that one pipeline writes into a real folder, and that another one reads.
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { Decimal, defineJob, definePipeline, runLocal } from '../jobs';

const root = mkdtempSync(path.join(tmpdir(), 'synod-own-tables-'));
const seed = path.join(root, 'seed.jsonl');
writeFileSync(seed, '{}\n');
afterAll(() => rmSync(root, { recursive: true }));
let folderCount = 0;

async function written(rows: readonly object[], table: object): Promise<string> {
  const folder = path.join(root, `out-${folderCount++}`);
  const pipeline = definePipeline(({ read }) =>
    read({ files: seed })
      .flatMap(() => rows)
      .write({ folder, ...table }),
  );
  await runLocal(pipeline);
  return folder;
}

async function rowsOf(files: string, options: object = {}): Promise<unknown[]> {
  const rows: unknown[] = [];
  const pipeline = definePipeline(({ read }) =>
    read({ files, ...options })
      .flatMap((row) => {
        rows.push(row);
        return [];
      })
      .write({ collection: 'none' }),
  );
  await runLocal(pipeline);
  return rows;
}

const TYPED = {
  string: '+4755123456',
  integer: 7,
  bigint: 2n ** 62n,
  number: -1.5e-7,
  boolean: false,
  'decimal(19,2)': Decimal.from('-12345678901234567.80'),
  date: Temporal.PlainDate.from('2026-01-31'),
  timestamp: new Date(1),
  'timestamp-nanos': Temporal.Instant.fromEpochNanoseconds(1n),
  'local-timestamp-micros': Temporal.PlainDateTime.from('2026-01-31T12:00:00.000001'),
  'time-micros': Temporal.PlainTime.from('12:00:00.000001'),
  binary: Uint8Array.of(0xf8),
  json: { a: ['=1', 1.5] },
};

it.each(['csv', 'jsonl'])('the columns of %s come back with their types', async (format) => {
  const names = Object.keys(TYPED);
  const nulls = Object.fromEntries(names.map((name) => [name, null]));
  const rows = [TYPED, nulls, { ...TYPED, string: '007', json: '12', binary: new Uint8Array() }];
  const folder = await written(rows, { format, columns: Object.fromEntries(names.map((name) => [name, name])) });
  for (const files of [folder, `${folder}/*.${format}`, `${folder}/part-00000.${format}`])
    expect(await rowsOf(files)).toEqual(rows);
  expect(await rowsOf(folder, { columns: { integer: 'string?' } })).toEqual([
    { integer: '7' },
    { integer: null },
    { integer: '7' },
  ]);
});

it('any text and null come back from CSV, in the header too', async () => {
  const units = ['a', '1', '=', '-', '+', "'", ' ', ',', ';', '|', '\t', '"', '\\', '\n', '\r', 'sep=', '\ufeff', 'é'];
  const text = fc.string({ unit: fc.constantFrom(...units), maxLength: 3 });
  const tables = fc.uniqueArray(text.filter(Boolean), { minLength: 1, maxLength: 3 }).chain((names) => {
    const anyRow = fc.tuple(...names.map(() => fc.option(text, { freq: 2 })));
    return fc.tuple(fc.constant(names), fc.array(fc.oneof(anyRow, fc.constant(names)), { maxLength: 5 }));
  });
  const options = fc.record({
    delimiter: fc.constantFrom(',', ';', '\t', '|'),
    escapeFormulas: fc.boolean(),
    byteOrderMark: fc.boolean(),
    gzip: fc.boolean(),
  });
  await fc.assert(
    fc.property(tables, options, async ([columns, cells], table) => {
      const rows = cells.map((row) => Object.fromEntries(columns.map((name, at) => [name, row[at]])));
      expect(await rowsOf(await written(rows, { format: 'csv', columns, ...table }))).toEqual(rows);
    }),
    { numRuns: 100 },
  );
});

it.each(['csv', 'jsonl'])('a partition column of %s keeps its type, also in a single partition', async (format) => {
  const rows = [
    { year: 2025, phone: '+1' },
    { year: 2026, phone: '+2' },
  ];
  const folder = await written(rows, { format, columns: { year: 'integer', phone: 'string' }, partitionBy: ['year'] });
  expect(await rowsOf(folder)).toEqual(rows);
  expect(await rowsOf(`${folder}/year=2026`)).toEqual([rows[1]]);
  expect(await rowsOf(folder, { where: { year: 2025 } })).toEqual([rows[0]]);
});

it('a plain job gets the text without its escapes, in rows and in batches', async () => {
  const files = await written([{ '=a': '+1', n: 2 }], { format: 'csv', columns: { '=a': 'string', n: 'integer' } });
  const seen: unknown[] = [];
  await runLocal(defineJob({ input: { files }, map: ({ data }) => void seen.push(data) }));
  await runLocal(defineJob({ input: { files }, mapBatch: ({ columns }) => void seen.push(columns) }));
  expect(seen).toEqual([
    { '=a': '+1', n: '2' },
    { '=a': ['+1'], n: ['2'] },
  ]);
});

it('a file that no manifest lists keeps its apostrophes', async () => {
  const folder = await written([{ phone: '+1' }], { format: 'csv', columns: ['phone'] });
  copyFileSync(`${folder}/part-00000.csv`, `${folder}/copy.csv`);
  copyFileSync(`${folder}/part-00000.csv`, `${root}/part-00000.csv`);
  expect(await rowsOf(folder)).toEqual([{ phone: "'+1" }, { phone: '+1' }]);
  expect(await rowsOf(`${root}/part-00000.csv`)).toEqual([{ phone: "'+1" }]);
});
