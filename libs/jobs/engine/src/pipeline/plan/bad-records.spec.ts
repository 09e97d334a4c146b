import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { definePipeline, type PipelineContext } from '../../api/pipeline';
import { runLocal } from '../../local/run-local';

type Build = (read: PipelineContext['read'], files: string) => void;

const columns = { id: 'integer' } as const;
const idOf = ({ id }: { id: number }) => id;
const ONE_SKIP = { onError: 'skip', maxSkipped: 1 } as const;
const LINES = ['{"id":1}', '{"id":"x"}', '{"id":3}'];

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-bad-'));
  for (const name of ['a', 'b']) {
    mkdirSync(path.join(folder, name));
    writeFileSync(path.join(folder, name, 'rows.jsonl'), LINES.join('\n'));
  }
});
afterEach(() => rmSync(folder, { recursive: true }));

const pipelineOf = (build: Build, files: string) => definePipeline(ONE_SKIP, ({ read }) => build(read, files));

describe.each<[string, Build]>([
  [
    'two stages take one read',
    (read, files) => {
      const rows = read({ files, columns });
      rows.write({ collection: 'all' });
      rows.distinct().write({ collection: 'different' });
    },
  ],
  [
    'both sides of a join take one read',
    (read, files) => {
      const rows = read({ files, columns });
      rows
        .join(rows, idOf, idOf)
        .map(([left]) => left)
        .write({ collection: 'all' });
    },
  ],
  [
    'two reads name one file with different columns',
    (read, files) => {
      read({ files, columns }).write({ collection: 'all' });
      read({ files, columns: { id: 'number' } }).write({ collection: 'numbers' });
    },
  ],
  [
    'two stages fail on one row of an earlier stage',
    (read, files) => {
      const rows = read<{ id: number }>({ files }).map((row) => row);
      for (const collection of ['all', 'again'])
        rows.map(({ id }) => ({ id: Number(id.toFixed()) })).write({ collection });
    },
  ],
])('a bad record counts once if %s', (_, build) => {
  const once = { outputs: { all: [{ id: 1 }, { id: 3 }] }, skipped: [expect.any(String)] };

  it('in files', async () => {
    expect(await runLocal(pipelineOf(build, path.join(folder, 'a')))).toMatchObject(once);
  });

  it('in given records', async () => {
    const records = LINES.map((line) => JSON.parse(line) as object);
    expect(await runLocal(pipelineOf(build, 'in'), { in: records })).toMatchObject(once);
  });
});

it('a bad record counts once if two patterns match its file', async () => {
  const build: Build = (read) =>
    read({ files: path.join(folder, 'a/rows.jsonl'), columns })
      .union(read({ files: path.join(folder, '[a]/*.jsonl'), columns }))
      .write({ collection: 'all' });
  expect((await runLocal(pipelineOf(build, ''))).skipped).toHaveLength(1);
});

it('equal bad records of two files with one name count twice', async () => {
  const build: Build = (read) =>
    read({ files: path.join(folder, 'a'), columns })
      .union(read({ files: path.join(folder, 'b'), columns }))
      .write({ collection: 'all' });
  await expect(runLocal(pipelineOf(build, ''))).rejects.toThrow('failed on 2 records, but the job may skip at most 1');
});
