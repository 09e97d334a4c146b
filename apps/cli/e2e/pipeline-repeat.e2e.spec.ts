// Jobs that run again on real processes: outputs that replace earlier ones, and retries of pipelines.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '@synod/harness';
import { connect, type Job, type Synod } from '@synod/sdk';
import { Place, type Up } from './test-cluster';

const SHAPE = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--workers', '1'];

let place: Place;
let up: Up;
let synod: Synod;

const at = (name: string): string => path.join(place.folder, name);
const rowsIn = (folder: string): unknown[] =>
  readdirSync(at(folder))
    .filter((name) => name.startsWith('part-'))
    .flatMap((part) =>
      readFileSync(at(`${folder}/${part}`), 'utf8')
        .split('\n')
        .slice(0, -1),
    )
    .map((line) => JSON.parse(line) as unknown);
const keysIn = async (prefix: string): Promise<string[]> =>
  (await Array.fromAsync(synod.kv.entries(prefix))).map(({ key }) => key);
const recordsIn = async (name: string): Promise<unknown[]> => (await synod.collection(name)).find({}).toArray();

function pipeline(name: string, steps: string): string {
  const code = `const csv = (name) => read({ files: ${JSON.stringify(at(''))} + '/' + name, columns: { id: 'integer', n: 'integer' } });`;
  writeFileSync(
    at(name),
    `import { definePipeline } from 'synod/jobs';\nexport default definePipeline(({ read }) => { ${code} ${steps} });`,
  );
  return at(name);
}

/** Returns the code of a function that waits for a file and then fails, at a row whose `n` is 0. */
const failsAfter = (name: string): string => `(row) => {
  if (row.n > 0) return row;
  while (!process.getBuiltinModule('fs').existsSync(${JSON.stringify(at(name))})) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  throw new Error('oops');
}`;

function csv(name: string, ...rows: string[]): void {
  writeFileSync(at(name), ['id,n', ...rows, ''].join('\n'));
}

async function start(): Promise<void> {
  up = place.up(SHAPE);
  await up.ready();
  synod = await connect({ endpoints: [place.endpoint] });
}

async function stop(): Promise<void> {
  await synod.close();
  up.kill('SIGTERM');
  await up.ended();
}

async function failing(started: Promise<Job>): Promise<Job> {
  const job = await started;
  await expect(job.done()).rejects.toThrow('oops');
  return job;
}

beforeAll(async () => {
  place = await Place.find();
  await start();
});
afterAll(async () => {
  await stop();
  await place.remove();
});

it('a pipeline replaces a folder, a prefix and a collection, and a failure leaves the old rows', async () => {
  await synod.collection('nightly', { key: ['id'], indexes: { byN: { fields: ['n'], unique: true } } });
  const program = pipeline(
    'nightly.mjs',
    `const rows = csv('night.csv');
     rows.write({ folder: ${JSON.stringify(at('nightly'))}, replace: true });
     rows.map(({ id, n }) => ({ key: String(id), value: n })).write({ store: 'nightly/', replace: true });
     rows.write({ collection: 'nightly', replace: true });`,
  );
  const outputs = async () => [rowsIn('nightly'), await keysIn('nightly/'), await recordsIn('nightly')];
  await synod.kv.put('nightly0', 'beside the prefix');
  for (const rows of [
    ['1,1', '2,2'],
    ['2,1', '3,2'],
  ]) {
    csv('night.csv', ...rows);
    await (await synod.jobs.run(program)).done();
  }
  const second = [
    { id: 2, n: 1 },
    { id: 3, n: 2 },
  ];
  expect(await outputs()).toEqual([second, ['nightly/2', 'nightly/3'], second]);
  csv('night.csv', '4,oops');
  await failing(synod.jobs.run(program));
  expect(await outputs()).toEqual([second, ['nightly/2', 'nightly/3'], second]);
  csv('night.csv');
  await (await synod.jobs.run(program)).done();
  expect([...(await outputs()), await keysIn('nightly')]).toEqual([[], [], [], ['nightly0']]);
});

it('mr run --replace replaces the folder and the prefix of a job', async () => {
  for (const text of ['old', 'new']) {
    writeFileSync(at('words.txt'), `${text}\n`);
    for (const output of [at('words'), 'store:words/'])
      expect(
        await place.synod(['mr', 'run', 'wordcount', '--input', at('words.txt'), '--output', output, '--replace']),
      ).toMatchObject({ code: 0 });
  }
  expect([readFileSync(at('words/part-00000'), 'utf8'), await keysIn('words/')]).toEqual(['new\t1\n', ['words/new']]);
});

it('a retry keeps a finished folder, and replaces what the failed runs have written in part, also after a restart', async () => {
  await synod.collection('rates', { key: ['id'] });
  // The bad row waits for the first output. The first batches of the second output commit before it.
  const program = pipeline(
    'two.mjs',
    `const totals = csv('sales.csv').groupBy((row) => row.id).aggregate(({ sum }) => ({ n: sum((row) => row.n) }));
     totals.write({ folder: ${JSON.stringify(at('totals'))} });
     csv('rates.csv').map(${failsAfter('totals')}).write({ collection: 'rates' });`,
  );
  const rates = (first: number): string[] => Array.from({ length: 1_200 }, (_, at) => `${first + at},1`);
  csv('sales.csv', '1,250');
  csv('rates.csv', ...rates(1_000), '1,0');
  const first = await failing(synod.jobs.run(program));
  expect((await recordsIn('rates')).length).toBeGreaterThan(0);
  csv('rates.csv', ...rates(5_000), '1,0');
  const { id } = await failing(first.retry({ replace: true }));
  await stop();
  await start();
  csv('rates.csv', '1,2');
  const { stages } = await (await (await synod.jobs.get(id)).retry()).done();
  expect(stages?.map(({ output, kept }) => [output, kept])).toEqual([
    [at('totals'), true],
    ['collection:rates', undefined],
  ]);
  expect([rowsIn('totals'), await recordsIn('rates')]).toEqual([[{ key: 1, n: 250 }], [{ id: 1, n: 2 }]]);
});

it('a retry leaves a record that the application has written during the failed run, unless it replaces', async () => {
  await synod.collection('shared', { key: ['id'] });
  csv('shared.csv', '1,0');
  const job = await synod.jobs.run(
    pipeline('shared.mjs', `csv('shared.csv').map(${failsAfter('go')}).write({ collection: 'shared' });`),
  );
  await eventually(
    'the stage to run',
    async () => (await synod.jobs.get(job.id)).latest.stages?.[0]?.state === 'mapping',
  );
  await (await synod.collection('shared')).put({ id: 7 });
  writeFileSync(at('go'), '');
  await failing(Promise.resolve(job));
  csv('shared.csv', '1,1');
  await expect(job.retry().then((next) => next.done())).rejects.toThrow('use --replace');
  expect(await recordsIn('shared')).toEqual([{ id: 7 }]);
  await (await job.retry({ replace: true })).done();
  expect(await recordsIn('shared')).toEqual([{ id: 1, n: 1 }]);
});
