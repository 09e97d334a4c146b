import { defineJob } from '../api/define-job';
import type { ReadingOptions } from '../api/job';
import { runJob } from '../testing/local-engine';
import { readRecords, sample } from '../testing/read-records';

const FOLDERS = 'year=2026/shop=a%2Fb/kind=__HIVE_DEFAULT_PARTITION__/city=other';
const TABLES = [
  ['x=1.csv', 'id,city\n0,city 0\n'],
  ['f.parquet', sample('snappy.parquet')],
] as const;

it.each([...TABLES, ['f.jsonl', '{"id":0,"city":"city 0"}'] as const])(
  'folders give %s the columns that it lacks',
  async (name, content) => {
    const own = { id: expect.anything() as unknown, city: 'city 0' };
    expect((await readRecords(`${FOLDERS}/${name}`, content))[0]).toEqual({
      ...own,
      year: '2026',
      shop: 'a/b',
      kind: null,
    });
    expect((await readRecords(`${FOLDERS}/${name}`, content, { folderColumns: false }))[0]).toEqual(own);
  },
);

it.each(TABLES)('%s has null in an optional column that it lacks, in rows and in batches', async (name, content) => {
  const path = `${FOLDERS}/${name}`;
  const options: ReadingOptions = { columns: ['year', 'team'], optionalColumns: ['team', 'city'] };
  const row = { year: '2026', city: 'city 0', team: null };
  expect((await readRecords(path, content, options, { splitBytes: 999 }))[0]).toEqual(row);
  const job = defineJob({
    input: { files: path, ...options },
    mapBatch: ({ columns, emit }) =>
      emit('', Object.fromEntries(Object.entries(columns).map(([it, cells]) => [it, cells[0]]))),
  });
  expect(JSON.parse((await runJob(job, { [path]: content })).text)).toEqual(row);
  await expect(readRecords(path, content, { columns: ['team'] })).rejects.toThrow('input.optionalColumns');
});
