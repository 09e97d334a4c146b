import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { parquetWriteBuffer } from 'hyparquet-writer';
import { localFiles } from '@synod/files';
import { DEFAULT_SETTINGS } from '@synod/engine';
import { bytesOf, type JobSpec } from '../job';
import { noStore } from '../store/job-store';
import { describeSplit, findInputs, planJob } from './job-plan';
import { evenShare, splitBytesFor } from './sizes';

const MIB = 2 ** 20;
const folder = mkdtempSync(path.join(tmpdir(), 'synod-plan-'));
afterAll(() => rmSync(folder, { recursive: true }));

const SPEC: JobSpec = {
  program: { kind: 'built-in', name: 'wordcount' },
  input: { kind: 'files', glob: folder },
  output: { kind: 'folder', path: '/out' },
  settings: { ...DEFAULT_SETTINGS, format: 'auto' },
};

async function plan(name: string, text: string | Buffer, change: Partial<JobSpec>) {
  const file = path.join(folder, name);
  writeFileSync(file, name.endsWith('.gz') ? gzipSync(text) : text);
  const spec: JobSpec = { ...SPEC, input: { kind: 'files', glob: file }, ...change };
  const { signal } = new AbortController();
  const inputs = await findInputs(spec, localFiles, () => Promise.resolve(), { signal });
  return planJob(spec, inputs, { slots: 2, store: noStore, signal });
}

describe('the plan of a job', () => {
  it('gives a job that folds columns, or passes files to a query, large tasks of Parquet, unless the submitter chooses a size', async () => {
    const columnData = [
      { name: 'x', data: [...'abcd'].map((letter) => letter.repeat(MIB)), encoding: 'PLAIN' as const },
    ];
    const file = Buffer.from(
      parquetWriteBuffer({ columnData, codec: 'UNCOMPRESSED', rowGroupSize: 1, statistics: false }),
    );
    const tasks = async (change: Partial<JobSpec>): Promise<number> =>
      (await plan('f.parquet', file, change)).splitBytes.length;
    const settings = { ...SPEC.settings, foldsColumns: true } as const;
    expect([await tasks({}), await tasks({ settings }), await tasks({ settings, splitBytes: MIB })]).toEqual([2, 1, 4]);
    const passing = { settings: { ...SPEC.settings, passesParquet: true } } as const;
    const textTasks = (await plan('f.txt', 'a\n'.repeat(2 * MIB), passing)).splitBytes.length;
    expect([await tasks(passing), textTasks]).toEqual([1, 2]);
  });

  it('gives a small input of a stage to one task', () => {
    const stage = { ...SPEC, settings: { ...SPEC.settings, stage: { graph: '', timeMs: 0, feeds: {}, steps: [] } } };
    expect([SPEC, stage].map((spec) => splitBytesFor(spec, 4 * MIB, 4) / MIB)).toEqual([1, 8]);
  });

  it('starts no task for a small remainder', () => {
    expect([10, 275, 400, 1_100].map((bytes) => evenShare(bytes, 256))).toEqual([10, 275, 200, 275]);
  });

  it('gives larger splits to a job that skips columns, but leaves no slot without a task', () => {
    const splitMib = (inputMib: number, readShare: number): number =>
      splitBytesFor(SPEC, inputMib * MIB, 2, readShare) / MIB;
    expect([splitMib(2_048, 1), splitMib(2_048, 0.5), splitMib(2_048, 0.01), splitMib(100, 0.01)]).toEqual([
      64, 128, 256, 50,
    ]);
  });

  it('cuts CSV only between rows, for every split size', async () => {
    const rows = ['\uFEFF"a\nb",c\r\n', '5" disk,"x""\n,"\n', '"\n\n",é\n', 'last,row'];
    const edges = [0, 1, 2, 3, 4].map((count) => Buffer.byteLength(rows.slice(0, count).join('')));
    for (let splitBytes = 1; splitBytes < 50; splitBytes++) {
      const { input } = await plan('rows.csv', rows.join(''), { splitBytes });
      const ranges = input.splits.flatMap(({ files }) => files?.ranges ?? []);
      const cuts = [0, ...ranges.map(({ end }) => end)];
      expect([...ranges.map(({ start }) => start), edges.at(-1)]).toEqual(cuts);
      expect(edges).toEqual(splitBytes === 1 ? cuts : expect.arrayContaining(cuts));
    }
  });

  it.each([
    [true, {}],
    [false, { splitBytes: 2 }],
    [false, { reducers: 2 }],
    [false, { output: { kind: 'store', prefix: '' } }],
  ] as const)('sets earlyReduce to %s for a tiny input with %j', async (earlyReduce, change) => {
    expect(await plan('tiny.txt', 'a\nb\n', change)).toMatchObject({ earlyReduce });
  });

  it('keeps a gzip file whole', async () => {
    const { input, splitBytes } = await plan('rows.csv.gz', 'a\nb\n', { splitBytes: 2 });
    expect([splitBytes, describeSplit(input, 0)]).toEqual([[24], 'bytes 0 to 24 of rows.csv.gz']);
  });

  it('has one task for an empty file, so that the output has its parts', async () => {
    expect((await plan('empty', '', {})).splitBytes).toEqual([0]);
  });

  it.each([
    ['sorted', (index: number) => index],
    ['shuffled.gz', (index: number) => (index * 7_919) % 10_000],
  ])('balances the range partitions of the skewed file %s', async (name, rank) => {
    const lines = Array.from(
      { length: 10_000 },
      (_, index) => `https://example.com/${String(rank(index) ** 3).padStart(12, '0')}`,
    );
    const { input } = await plan(name, lines.join('\n'), { program: { kind: 'built-in', name: 'sort' }, reducers: 4 });
    const shares = input.boundaries
      .map((key) => bytesOf(key).toString())
      .map((key) => lines.filter((line) => line < key).length / lines.length);
    expect(shares).toEqual([0.25, 0.5, 0.75].map((share): unknown => expect.closeTo(share, 1)));
  });

  it('runs one map at a time, without backups, if the job has a rate', async () => {
    const limited = await plan('text', 'a', { settings: { ...SPEC.settings, rate: 5 } });
    expect(limited).toMatchObject({ mapsRunningMax: 1, backups: { map: false } });
  });

  it.each([
    [100_001, 1, 'more than 100000 map tasks; choose a larger split size'],
    [30_000, 4_096, 'more than 128 MiB of journal'],
  ])('is refused with %d maps and %d reducers', async (maps, reducers, limit) => {
    await expect(plan('text', 'x'.repeat(maps), { splitBytes: 1, reducers })).rejects.toThrow(limit);
  });

  it.each([
    [0.1, 4, 1],
    [64, 4, 16],
    [10_000, 4, 62.5],
  ])('divides %d MiB among %d slots into splits of %d MiB', (input, slots, split) => {
    expect(splitBytesFor(SPEC, input * MIB, slots)).toBe(split * MIB);
  });
});
