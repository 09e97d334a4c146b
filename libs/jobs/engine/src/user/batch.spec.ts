import { defineJob } from '../api/define-job';
import type { ReadingOptions } from '../api/job';
import { runLocal } from '../local/run-local';
import { runJob } from '../testing/local-engine';
import { readRecords, sample } from '../testing/read-records';

const CSV = `a,b,c\n${'1,x,\n2,"y,\nz",é\r\n\n'.repeat(20_000)}`;

describe('the columns of a batch', () => {
  it.each<[string, string | Buffer, ReadingOptions]>([
    ['f.csv', CSV, { header: true }],
    ['ascii.csv', CSV.replaceAll('é', 'e'), { header: true }],
    ['named.csv', CSV.replaceAll('é', 'e'), { header: true, columns: ['c', 'a'] }],
    ['types.parquet', sample('types.parquet'), {}],
    ['pages.parquet', sample('pages.parquet'), {}],
    ['groups.parquet', sample('groups.parquet'), { columns: ['city'] }],
  ])('hold the records of %s', async (name, content, options) => {
    const rows: object[] = [];
    const job = defineJob({
      input: { files: name, ...options },
      mapBatch({ columns }) {
        const entries = Object.entries(columns);
        for (const row of entries[0]![1].keys())
          rows.push(Object.fromEntries(entries.map(([it, values]) => [it, values[row]])));
      },
    });
    await runJob(job, { [name]: content });
    expect(rows).toEqual(await readRecords(name, content, options));
  });

  it('lose only the bad rows if the job skips them', async () => {
    const job = defineJob<{ id: string | number }>({
      mapBatch({ columns, emit }) {
        for (const id of columns.id) emit('sum', Number(id) === 4_100 ? NaN : Number(id));
      },
      reduce: 'sum',
      onError: 'skip',
    });
    const { pairs, skipped } = await runLocal(job, {
      'f.csv': 'id,x\n1,a\n2\n4,b\n',
      'g.parquet': sample('groups.parquet'),
    });
    expect(pairs).toEqual([['sum', String(5 + (4_999 * 5_000) / 2 - 4_100)]]);
    expect(skipped).toEqual([
      expect.stringContaining('byte 9 of f.csv'),
      expect.stringContaining('row 4100 of g.parquet'),
    ]);
  });

  it.each([
    ['bytes', sample('snappy.parquet'), 'f is Parquet and has no bytes'],
    ['columns', 'a,b\n', 'f is not read as a table'],
  ] as const)(
    'fail a job that asks for the missing %s, even if it skips bad records',
    async (field, content, message) => {
      const job = defineJob({ mapBatch: (batch) => void batch[field], onError: 'skip' });
      await expect(runJob(job, { f: content })).rejects.toThrow(message);
    },
  );
});
