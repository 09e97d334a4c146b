import * as fc from 'fast-check';
import { defineJob } from '../../api/define-job';
import type { ColumnType, TableOutput } from '../../api/table';
import { runJob } from '../../testing/local-engine';
import { readRecords, sample } from '../../testing/read-records';

beforeAll(() => void jest.spyOn(process.stderr, 'write').mockReturnValue(true));
afterAll(() => jest.restoreAllMocks());

async function written(rows: readonly unknown[], table: object): Promise<Buffer> {
  const output = { folder: 'out', ...table } as TableOutput;
  const job = defineJob({ map: ({ emit }) => rows.forEach((row) => emit('', row as object)), output });
  return (await runJob(job, { f: 'x' })).parts[0]!;
}

it('the next job reads every row of a CSV output, whatever its names and values', async () => {
  const cell = fc.string({
    unit: fc.constantFrom('a', '1', '2026', '-', ' ', ',', ';', '|', '\t', '"', '\\', '\n', '#'),
    maxLength: 3,
  });
  const tables = fc.uniqueArray(cell.filter(Boolean), { minLength: 1, maxLength: 3 }).chain((names) => {
    const row = fc.oneof(
      fc.tuple(...names.map(() => cell)),
      fc.constantFrom(
        names,
        names.map(() => ''),
      ),
    );
    return fc.tuple(fc.constant(names), fc.array(row, { maxLength: 5 }));
  });
  await fc.assert(
    fc.property(tables, fc.constantFrom(',', ';', '\t', '|'), async ([columns, cells], delimiter) => {
      const rows = cells.map((row) => Object.fromEntries(columns.map((name, at) => [name, row[at]])));
      const file = await written(rows, { format: 'csv', columns, delimiter, escapeFormulas: false });
      expect(await readRecords('part-00000.csv', file)).toEqual(rows);
    }),
    { numRuns: 400 },
  );
});

it('a row of empty cells survives a new file name, and the output of an earlier release', async () => {
  const rows = [{ a: '', b: '' }];
  expect(await readRecords('f.csv', await written(rows, { format: 'csv', columns: ['a', 'b'] }))).toEqual(rows);
  expect(await readRecords('part-00000.csv', 'a,b\n,\n')).toEqual(rows);
});

it('bytes and fine times of Parquet are written again, directly and by way of text', async () => {
  const columns = {
    blob: 'binary',
    local: 'local-timestamp-micros',
    instant: 'timestamp-micros',
    nanos: 'local-timestamp-nanos',
  };
  const rows = await readRecords('f', sample('types.parquet'), { columns: Object.keys(columns) });
  rows.push({ ...(rows[0] as object), blob: Uint8Array.of(0xf8) }, { ...(rows[0] as object), blob: new Uint8Array() });
  const again = async (some: unknown[]): Promise<unknown[]> =>
    readRecords('f', await written(some, { format: 'parquet', columns }));
  expect(await again(rows)).toEqual(rows);
  expect(await again(await readRecords('f.jsonl', await written(rows, { format: 'jsonl', columns: '*' })))).toEqual(
    rows,
  );
  expect(await again(await readRecords('f.csv', await written(rows.slice(2), { format: 'csv', columns })))).toEqual(
    rows.slice(2),
  );
});

it.each<[ColumnType, string]>([
  ['timestamp', '2026-01-01T00:00:00.000001Z'],
  ['timestamp-micros', '2026-01-01T00:00:00.0000001Z'],
  ['timestamp-micros', '2026-01-01T00:00:00'],
  ['local-timestamp-micros', '2026-01-01T00:00:00Z'],
  ['timestamp-nanos', '2300-01-01T00:00:00Z'],
  ['binary', 'no base64'],
])('a column of the type %s refuses %s', async (type, x) => {
  await expect(written([{ x }], { format: 'parquet', columns: { x: type } })).rejects.toThrow("the column 'x' needs");
});
