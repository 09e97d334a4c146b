import { defineJob } from '../api/define-job';
import type { JobRecord, ReadingOptions } from '../api/job';
import { describeJob } from '../settings/definition';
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

it('a job reads all columns of Parquet unless it names some, whatever its function mentions', async () => {
  const bytesRead = async (options: ReadingOptions, map: (record: JobRecord<{ city: string }>) => void) => {
    const job = defineJob({ input: { files: 'f', ...options }, map, reduce: 'count' });
    return (await runJob(job, { f: sample('groups.parquet') })).counters['map-input-bytes']!;
  };
  const all = await bytesRead({}, ({ data, emit }) => emit(data.city, data));
  expect(await bytesRead({}, ({ data, emit }) => emit(data.city, 1))).toBe(all);
  expect(await bytesRead({ columns: ['city'] }, ({ data, emit }) => emit(data.city, data))).toBeLessThan(all);
});

const [ALL, NAMED] = [{ files: 'f' }, { files: 'f', columns: ['a'] }];
const nothing = (): void => undefined;

it.each<[object, true | undefined]>([
  [{ input: NAMED, mapBatch: nothing, reduce: 'sum' }, true],
  [{ inputs: { a: NAMED, b: NAMED }, mapBatch: nothing, reduce: 'count' }, true],
  [{ inputs: { a: NAMED, b: ALL }, mapBatch: nothing, reduce: 'count' }, undefined],
  [{ mapBatch: ({ emitColumns }: { emitColumns: () => void }) => emitColumns(), reduce: 'sum' }, undefined],
  [{ input: NAMED, map: nothing, reduce: 'sum' }, undefined],
  [{ input: NAMED, mapBatch: nothing, reduce: 'distinct' }, undefined],
  [{ input: NAMED, mapBatch: nothing, reduce: nothing }, undefined],
])('the declaration %j decides whether a job folds columns', (job, folds) => {
  expect(describeJob(defineJob(job as never)).settings.foldsColumns).toBe(folds);
});
