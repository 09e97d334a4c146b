// The master's part of pipelines on real processes: takeover, restart, scratch data and empty inputs.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, S3Server, whereInstalled } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place, type ReadyLine, type Up } from './test-cluster';

const SHAPE = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--workers', '1'];

let place: Place;
let up: Up;
let synod: Synod;

const at = (name: string): string => path.join(place.folder, name);
const linesIn = (folder: string): string[] =>
  readdirSync(at(folder))
    .filter((name) => name.startsWith('part-'))
    .flatMap((part) =>
      readFileSync(at(`${folder}/${part}`), 'utf8')
        .split('\n')
        .slice(0, -1),
    );

function program(name: string, code: string): string {
  writeFileSync(
    at(name),
    `import { existsSync } from 'node:fs';\nimport * as jobs from 'synod/jobs';\nexport default ${code};`,
  );
  return at(name);
}

/** Writes a pipeline of three stages. The second waits for the file `go`, and the last reads the collection `names`. */
const report = (): string =>
  program(
    'report.mjs',
    `jobs.definePipeline(({ read }) => {
      const wait = () => { while (!existsSync(${JSON.stringify(at('go'))})) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20); };
      read({ collection: 'orders' })
        .groupBy((o) => o.customer).aggregate(({ sum }) => ({ cents: sum((o) => o.cents) }))
        .groupBy((t) => t.key).sorted((t) => t.cents, (rows) => (wait(), [...rows]))
        .join(read({ collection: 'names' }), (t) => t.key, (n) => n.id)
        .map(([{ cents }, { name }]) => ({ name, cents }))
        .write({ folder: ${JSON.stringify(at('report'))}, format: 'jsonl' });
    })`,
  );

async function start(flags: readonly string[] = [], env: Record<string, string> = {}): Promise<ReadyLine> {
  up = place.up([...SHAPE, ...flags], { env });
  const ready = await up.ready();
  synod = await connect({ endpoints: [place.endpoint] });
  return ready;
}

async function stop(): Promise<void> {
  await synod.close();
  up.kill('SIGTERM');
  await up.ended();
}

const collection = (name: string) => synod.collection<Record<string, string | number>>(name, { key: ['id'] });

/** Starts the report, and returns its id once the first stage has finished. */
async function startReport(): Promise<string> {
  for (const [id, cents] of [3, 4].entries()) await (await collection('orders')).put({ id, customer: 1, cents });
  await (await collection('names')).put({ id: 1, name: 'before' });
  const job = await synod.jobs.run(report());
  await eventually(
    'the first stage to end',
    async () => (await synod.jobs.get(job.id)).latest.stages?.[0]?.state === 'succeeded',
  );
  return job.id;
}

beforeEach(async () => void (place = await Place.find()));
afterEach(async () => {
  await stop();
  await place.remove();
});

it('a pipeline outlives its client, its master and the cluster, and reads one snapshot', async () => {
  const { processes } = await start();
  const id = await startReport();
  await (await collection('names')).put({ id: 1, name: 'after' });
  expect(readdirSync(at('data/scratch'))).toHaveLength(1);
  for (const { pid } of processes.filter(({ service }) => service === 'mapreduce-master')) {
    process.kill(pid, 'SIGKILL');
    expect((await synod.jobs.get(id)).latest.stages?.[0]?.state).toBe('succeeded');
  }
  await stop();
  await start();
  writeFileSync(at('go'), '');
  await (await synod.jobs.get(id)).done();
  expect([linesIn('report'), readdirSync(at('data/scratch'))]).toEqual([['{"name":"before","cents":7}'], []]);
});

it('an input that is rightly empty stops no job, and a mistake does', async () => {
  await start();
  await (await collection('none')).put({ id: 1 });
  await (await collection('none')).delete({ id: 1 });
  mkdirSync(at('folder'));
  mkdirSync(at('days/day=1'), { recursive: true });
  writeFileSync(at('days/day=1/a.jsonl'), '{"x":1}\n');
  const inputs = [
    { collection: 'none' },
    { store: 'nothing/' },
    { files: at('folder') },
    { files: at('days'), where: { day: 2 } },
  ];
  const counting = (input: object, out: string): string =>
    program(
      `${out}.mjs`,
      `jobs.definePipeline(({ read }) => read(${JSON.stringify(input)}).aggregate(({ count }) => ({ rows: count() })).write({ folder: ${JSON.stringify(at(out))}, format: 'jsonl' }))`,
    );
  for (const [index, input] of inputs.entries()) {
    await (await synod.jobs.run(counting(input, `count${index}`))).done();
    expect(linesIn(`count${index}`)).toEqual(['{"rows":0}']);
  }
  for (const [index, input] of ['collection:none', at('folder'), at('words0')].entries()) {
    await (
      await synod.jobs.run(index === 1 ? 'sort' : 'wordcount', { input, output: at(`words${index}`), reducers: 2 })
    ).done();
    expect(linesIn(`words${index}`)).toEqual([]);
  }
  for (const input of [{ collection: 'typo' }, { files: at('folder/*.csv') }])
    await expect(synod.jobs.run(counting(input, 'never'))).rejects.toMatchObject({ kind: 'not-found' });
  for (const input of ['collection:typo', 'store:nothing/'])
    await expect(synod.jobs.run('wordcount', { input, output: at('never') })).rejects.toMatchObject({
      kind: 'not-found',
    });
  expect(existsSync(at('never'))).toBe(false);
});

whereInstalled('weed', 'scratch data in S3', () => {
  it('carries the rows, and is removed after a cancellation and after a success', async () => {
    const server = await S3Server.start(['shop']);
    try {
      await start(['--scratch', 's3://shop/scratch'], server.env);
      const job = await synod.jobs.get(await startReport());
      expect(await server.keys('shop')).not.toEqual([]);
      await job.cancel();
      await eventually('the scratch data to be gone', async () => (await server.keys('shop')).length === 0);
      writeFileSync(at('go'), '');
      await (await job.retry()).done();
      expect([linesIn('report'), await server.keys('shop')]).toEqual([['{"name":"before","cents":7}'], []]);
    } finally {
      await server.remove();
    }
  });
});
