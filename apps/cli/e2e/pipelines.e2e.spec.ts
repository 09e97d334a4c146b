import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, IN_CAMPAIGN, processesNaming, WORKSPACE } from '@synod/harness';
import { connect, type Job, type JobStatus, type Synod } from '@synod/sdk';
import { type Workload, writeWorkloads } from './pipelines/workloads';
import { Place } from './test-cluster';

const SHAPE = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--masters', '2', '--workers', '2'];
const EXAMPLES = ['q1', 'q3', 'sessions', 'top-ten', 'page-rank'];

let place: Place;
let synod: Synod;
let workloads: Record<string, Workload>;
let runs = 0;

beforeAll(async () => {
  place = await Place.find();
  workloads = writeWorkloads(place.folder);
  await place.start(SHAPE);
  synod = await connect({ endpoints: [place.endpoint] });
});
afterAll(async () => {
  await synod.close();
  await place.remove();
});

const exampleFile = (name: string): string => path.join(WORKSPACE, 'examples/pipelines', `${name}.ts`);

/** Returns rows with ten digits of each number. The factor keeps a sum of cents from lying exactly between two roundings. */
function rounded(rows: readonly unknown[]): string[] {
  return rows
    .map((row) =>
      JSON.stringify(row, (_, it: unknown) => (typeof it === 'number' ? (it * Math.PI).toPrecision(10) : it)),
    )
    .sort();
}

/** Starts an example. `check` waits for its end, and compares its output with that of the plain program. */
async function start(name: string): Promise<{ job: Job; check: () => Promise<void> }> {
  const { params, expected } = workloads[name]!;
  const output = path.join(place.folder, `output-${runs++}`);
  const job = await synod.jobs.run(exampleFile(name), { params: { ...params, output }, splitBytes: 200_000 });
  const check = async (): Promise<void> => {
    await (await synod.jobs.get(job.id)).done();
    const text = readdirSync(output)
      .filter((name) => name.startsWith('part-'))
      .map((part) => readFileSync(path.join(output, part), 'utf8'));
    const lines = text.join('').trimEnd().split('\n');
    expect(rounded(lines.map((line): unknown => JSON.parse(line)))).toEqual(rounded(expected));
  };
  return { job, check };
}

/** Kills the leading master, and a worker that has tasks of a pipeline. The launcher starts both again. */
async function killMasterAndWorker({ id }: Job): Promise<void> {
  for (;;) {
    const { state, master, workers } = JSON.parse(
      (await place.synod(['mr', 'show', id, '--json'])).output,
    ) as JobStatus;
    expect(['planning', 'mapping']).toContain(state);
    if (workers.length === 0) continue;
    const victims = [master, workers[0]!.nodeId].flatMap((node) => processesNaming(path.join(place.data, node)));
    expect(victims.length).toBeGreaterThanOrEqual(2);
    for (const pid of victims) process.kill(pid, 'SIGKILL');
    return;
  }
}

function program(name: string, body: string): string {
  const file = path.join(place.folder, `${name}.ts`);
  writeFileSync(
    file,
    `import fs from 'node:fs';\nimport { definePipeline } from 'synod/jobs';\nexport default definePipeline(({ read }) => {\n${body}\n});`,
  );
  return file;
}

function scratchData(): string[] {
  const folder = path.join(place.data, 'scratch');
  return existsSync(folder)
    ? readdirSync(folder, { recursive: true, withFileTypes: true })
        .filter((it) => it.isFile())
        .map(({ name }) => name)
    : [];
}

it.each(EXAMPLES)('the example %s has at most 20 lines', (name) => {
  const lines = readFileSync(exampleFile(name), 'utf8').trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(20);
  expect(lines.filter(({ length }) => length > 120)).toEqual([]);
});

it("a missing collection is refused, also before the cluster's first collection", async () => {
  const input = program('no-input', `read({ collection: 'typo' }).write({ store: 'out/' });`);
  const output = program('no-output', `read({ store: 'in/' }).write({ collection: 'typo' });`);
  const starts = [
    synod.jobs.run(input),
    synod.jobs.run(output),
    synod.jobs.run('wordcount', { input: 'collection:typo', output: 'store:words/' }),
  ];
  await Promise.all(
    starts.map((start) => expect(start.then((job) => job.done())).rejects.toThrow('typo: it does not exist')),
  );
});

it('the examples equal plain programs, although a master and a worker are killed', async () => {
  const started = await Promise.all(EXAMPLES.map(start));
  await killMasterAndWorker(started.at(-1)!.job);
  for (const { check } of started) await check();
  expect(scratchData()).toEqual([]);
});

if (IN_CAMPAIGN) {
  it.each(EXAMPLES)('the example %s alone outlives all masters and workers', async (name) => {
    const { job, check } = await start(name);
    for await (const { stages = [] } of job.progress()) if (stages.some(({ state }) => state !== 'waiting')) break;
    for (const pid of processesNaming(path.join(place.data, 'mapreduce-'))) process.kill(pid, 'SIGKILL');
    await check();
  });
}

it('a pipeline outlives the whole cluster, repeats no finished stage, and reads one snapshot', async () => {
  const orders = await synod.collection('orders', { key: ['id'] });
  const report = await synod.collection('report', { key: ['id'] });
  for (const id of [1, 2, 10]) await orders.put({ id, at: new Date(id), cents: BigInt(id) });
  const [calls, stalled, go] = ['calls', 'stalled', 'go'].map((name) => path.join(place.folder, name));
  const file = program(
    'restart',
    `const total = read({ collection: 'orders' })
       .map((order) => (fs.appendFileSync(${JSON.stringify(calls)}, 'x'), order))
       .aggregate(({ sum }) => ({ cents: sum((order) => order.cents) }));
     const late = total.distinct().flatMap((row) => {
       fs.writeFileSync(${JSON.stringify(stalled)}, '');
       while (!fs.existsSync(${JSON.stringify(go)})) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
       return [row];
     });
     read({ collection: 'orders' }).join(late, () => 0, () => 0)
       .map(([order, all]) => ({ ...order, total: all.cents })).write({ collection: 'report' });`,
  );
  const id = (await place.synod(['mr', 'submit', file])).output.trim();
  await eventually('the second stage', () => existsSync(stalled!));
  const callsBefore = readFileSync(calls!, 'utf8');
  await orders.put({ id: 3, at: new Date(), cents: 1_000n });
  expect(scratchData()).not.toEqual([]);
  for (const pid of place.processes()) process.kill(pid, 'SIGKILL');
  await eventually('the end of the cluster', () => place.processes().length === 0);
  writeFileSync(go!, '');
  await place.start(SHAPE);
  expect(await place.synod(['mr', 'watch', id])).toMatchObject({ code: 0 });
  expect(await report.find({}).toArray()).toEqual(
    [1, 2, 10].map((id) => ({ id, at: new Date(id), cents: BigInt(id), total: 13n })),
  );
  expect(readFileSync(calls!, 'utf8')).toBe(callsBefore);
  expect(scratchData()).toEqual([]);
});

it('a join of text with numbers fails in its stage, and leaves no output and no scratch data', async () => {
  const [files, folder] = [workloads['q3']!.params['orders'], path.join(place.folder, 'never')].map((it) =>
    JSON.stringify(it),
  );
  const file = program(
    'mismatch',
    `read({ files: ${files} }).join(read({ files: ${files}, columns: { id: 'integer' } }).distinct(), (a) => a.id, (b) => b.id).write({ folder: ${folder} });`,
  );
  await expect((await synod.jobs.run(file)).done()).rejects.toThrow(
    /stage 2-join: .*left keys have the type text, and its right keys number.*mismatch\.ts:4/,
  );
  expect([existsSync(path.join(place.folder, 'never')), scratchData()]).toEqual([false, []]);
});

it("a pipeline runs in its submitter's time zone", async () => {
  const file = program(
    'zone',
    `const midnight = new Date(2026, 0, 2);
     read({ files: ${JSON.stringify(workloads['q3']!.params['customers'])} }).top(1, () => 0)
       .map(() => ({ key: 'midnight', value: midnight.toISOString() })).write({ store: 'zone/' });`,
  );
  expect(await place.synod(['mr', 'run', file], { env: { TZ: 'Asia/Kathmandu' } })).toMatchObject({ code: 0 });
  expect(await synod.kv.get('zone/midnight')).toBe('2026-01-01T18:15:00.000Z');
});

it('an empty collection flows through all stages, and its total is one row', async () => {
  await synod.collection('nothing', { key: ['id'] });
  const file = program(
    'empty',
    `read({ collection: 'nothing' }).distinct().aggregate(({ count }) => ({ value: count() })).map((row) => ({ key: 'rows', ...row })).write({ store: 'counted/' });`,
  );
  await (await synod.jobs.run(file)).done();
  expect(await synod.kv.get('counted/rows')).toBe('0');
});
