import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { builtProgram, eventually, synod as command } from '@synod/harness';
import { jobKeys, prefixRange } from '@synod/metadata';
import { connect, openClient, type Synod } from '@synod/sdk';
import { startCluster, type TestCluster } from '../src/start-cluster';

let folder: string;
let cluster: TestCluster;
let synod: Synod;

const mr = (...args: string[]) => command(['mr', ...args], { env: { SYNOD_ENDPOINTS: cluster.endpoints.join() } });

function program(name: string, definition: string): string {
  const file = path.join(folder, name);
  writeFileSync(file, `import { defineJob, definePipeline } from 'synod/jobs';\nexport default ${definition};`);
  return file;
}

const aJob = (key: string): string =>
  program(
    'job.ts',
    `defineJob({ input: { store: 'in/' }, params: { day: String }, map: ({ params, emit }) => emit('${key}', params.day) })`,
  );

const aPipeline = (): string =>
  program(
    'pipeline.ts',
    `definePipeline({ params: { to: String } }, ({ read, params, time }) => {
      const counts = read({ store: 'in/' }).groupBy((row) => row.key).aggregate(({ count }) => ({ n: count() }));
      counts.map(() => ({ key: 'time', value: time.getTime() })).write({ store: params.to + '/' });
      counts.write({ folder: ${JSON.stringify(folder)} + '/' + params.to + '-{time}', format: 'jsonl' });
    })`,
  );

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-requests-'));
  cluster = await startCluster({ program: builtProgram('cli') });
  synod = await connect(cluster);
  await synod.kv.put('in/1', '1');
});
afterAll(async () => {
  await synod.close();
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

it('a request id belongs to one request, whether the SDK or the command line sends it', async () => {
  const file = aJob('day');
  const step = (day: string) => synod.jobs.run(file, { params: { day }, output: 'store:step/', requestId: 'step' });
  const job = await step('monday');
  await job.done();
  const repeat = await mr('submit', file, '--param', 'day=monday', '--output', 'store:step/', '--request-id', 'step');
  expect(repeat.output.trim()).toBe(job.id);
  await expect(step('tuesday')).rejects.toMatchObject({ details: { reason: 'request-id-reused', hint: job.id } });
});

it('a scheduled job gets its due time, and is not started again after a deploy', async () => {
  const job = { program: aJob('old'), params: { day: '{time}' }, output: 'store:due/', merge: true };
  // A connection that declares a schedule also runs it, so the start waits in a paused queue.
  await synod.queues.pause('job:nightly');
  await synod.queues.schedule('nightly', { cron: '0 3 1 1 *', job });
  const requestId = await synod.queues.trigger('nightly');
  const time = new Date(requestId.slice('nightly@'.length));
  const { program: file, ...options } = job;
  await (await synod.jobs.run(file, { ...options, time, requestId })).done();
  aJob('new');
  await synod.queues.resume('job:nightly');
  await eventually('the end of the run', async () => {
    const { waiting, delayed, running } = await synod.queues.counts('job:nightly');
    return waiting + delayed + running === 0;
  });
  expect(await synod.queues.peek('job:nightly')).toEqual([]);
  expect(await synod.kv.entries('due/').toArray()).toMatchObject([{ key: 'due/old', value: time.toISOString() }]);

  const next = await synod.queues.trigger('nightly');
  expect(`nightly@${await eventually('the next run', () => synod.kv.get('due/new'))}`).toBe(next);
});

it('a scheduled pipeline gets its parameters and its due time', async () => {
  const schedule = (job: object) =>
    synod.queues.schedule('report', { cron: '0 3 1 1 *', job: { program: aPipeline(), ...job } });
  await expect(schedule({})).rejects.toThrow('the parameter to is missing');
  await expect(schedule({ params: { to: 'report' }, output: 'out' })).rejects.toThrow('takes no output');
  await schedule({ params: { to: 'report' } });
  const id = await synod.queues.trigger('report');
  const ms = await eventually('the report', () => synod.kv.get('report/time'));
  expect(`report@${new Date(Number(ms)).toISOString()}`).toBe(id);
});

it('the command line runs a pipeline for a past time, and shows its stages and each output', async () => {
  const run = await mr('run', aPipeline(), '--param', 'to=past', '--time', '2020-01-31');
  const [, keys = ''] = /^1 row of stage (\S+) in store:past\/$/m.exec(run.output) ?? [];
  const [, files = ''] = /^1 row of stage (\S+) in \S+\/past-20200131T000000Z$/m.exec(run.output) ?? [];
  const { id, latest } = (await synod.jobs.list()).at(-1)!;
  expect((await mr('results', id)).output).toContain('has several outputs; choose with --stage');
  expect((await mr('results', id, '--stage', keys)).output).toBe(`time\t${Date.parse('2020-01-31')}\n`);
  expect((await mr('results', id, '--stage', files)).output).toBe('{"key":"in/1","n":1}\n');
  const [first] = latest.stages!;
  expect((await mr('show', id)).output).toMatch(
    new RegExp(`^${first!.name} +succeeded +1 .* ${first!.jobId} +store:in/`, 'm'),
  );
  expect((await synod.jobs.get(first!.jobId)).latest.parent).toBe(id);
  expect((await mr('results', first!.jobId)).output).toContain(`ask for the results of its pipeline ${id}`);
  expect((await mr('list')).output).not.toContain(first!.jobId);
});

it('a repeat of a pipeline gets the same job, although its default time is later', async () => {
  const submit = () => synod.jobs.run(aPipeline(), { params: { to: 'once' }, requestId: 'once' });
  const first = await submit();
  await first.done();
  expect((await submit()).id).toBe(first.id);
});

it('a client without the secret of the account starts and stops no code or job on files, and sees nothing that they have read', async () => {
  const input = path.join(folder, 'private.txt');
  writeFileSync(input, 'a-private-value');
  const file = program('reads.ts', `defineJob({ map({ value }) { console.log(value); throw new Error(value); } })`);
  const job = await synod.jobs.run(file, { input, output: 'store:read/' });
  await expect(job.done()).rejects.toThrow('a-private-value');
  expect((await mr('logs', job.id)).output).toContain('a-private-value');

  const env = { SYNOD_ENDPOINTS: cluster.endpoints.join(), SYNOD_SECRET_FILE: path.join(folder, 'no-secret') };
  const stranger = async (...args: string[]) => (await command(['mr', ...args], { env })).output;
  const refused = await Promise.all([
    stranger('submit', aJob('x'), '--param', 'day=x', '--output', 'store:x/'),
    stranger('submit', 'wordcount', '--input', input, '--output', 'store:x/'),
    stranger('submit', 'wordcount', '--input', 'store:in/', '--output', path.join(folder, 'x')),
    stranger('retry', job.id),
  ]);
  for (const output of refused) expect(output).toContain('only from the account that runs it');
  expect(await stranger('cancel', job.id)).toContain('only the account that runs the cluster may cancel');
  expect(await stranger('logs', job.id)).toContain('only the account that runs the cluster');

  await using client = await openClient({ endpoints: cluster.endpoints });
  const masters = client.masters.asStranger();
  const { entries } = await client.etcd.range(jobKeys.journal, prefixRange(jobKeys.journal).rangeEnd);
  expect(entries.length).toBeGreaterThan(1);
  const seen = [await masters.details(job.id), await masters.list(), entries.map(({ value }) => String(value))];
  expect(inspect(seen, { depth: null, maxArrayLength: null, maxStringLength: null })).not.toContain('a-private-value');
  const counted = await masters.submit({ program: 'wordcount', input: 'store:in/', output: 'store:free/' });
  await (await synod.jobs.get(counted)).done();
});
