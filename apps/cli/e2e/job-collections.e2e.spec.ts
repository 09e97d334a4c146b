import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Collection, connect, lt, not, type Synod } from '@synod/sdk';
import { Place, type ReadyLine, SMALL } from './test-cluster';

const COUNT = 2_400;
const ORDERS = Array.from({ length: COUNT }, (_, id) => ({
  id,
  customer: `c${id % 3}`,
  at: new Date(id),
  isPaid: id % 2 === 0,
}));

let place: Place;
let ready: ReadyLine;
let synod: Synod;
let sums: string;

beforeAll(async () => {
  place = await Place.find();
  ready = await place.start([...SMALL, '--masters', '2']);
  synod = await connect({ endpoints: ready.consensus });
  const orders = await synod.collection('orders', { key: ['id'], indexes: { byTime: ['at'] } });
  await Promise.all(ORDERS.map((order) => orders.insert(order)));
  sums = program(
    'sums',
    `input: { collection: 'orders', where: { at: gte(new Date(10)), isPaid: true } },
    map: ({ data, emit }) => emit(data.customer, data.id),
    reduce: 'sum',
    output: { collection: 'sums', fields: ['id', 'n'] }`,
  );
});
afterAll(async () => {
  await synod.close();
  await place.remove();
});

function program(name: string, fields: string): string {
  const file = path.join(place.folder, `${name}.ts`);
  writeFileSync(
    file,
    `import fs from 'node:fs'; import { defineJob, gte } from 'synod/jobs';\nexport default defineJob({ ${fields} });`,
  );
  return file;
}

async function declared(name: string): Promise<Collection> {
  await synod.collection(name, { key: ['id'], indexes: { byN: { fields: ['n'], unique: true } } });
  return synod.collection(name);
}

async function until(isReached: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isReached())) await new Promise((resolve) => setTimeout(resolve, 50));
}

it('the command line narrows the query of a job, and its results are found by an index', async () => {
  const out = await declared('sums');
  const { output } = await place.synod(['mr', 'run', sums, '--where', '{"id":{"$lt":17}}']);
  expect(output).toContain('collection:sums');
  expect(await out.find({}, { index: 'byN' }).toArray()).toEqual([
    { id: 'c0', n: 12 },
    { id: 'c2', n: 14 },
    { id: 'c1', n: 26 },
  ]);
  expect((await place.synod(['mr', 'run', sums, '--where', '{"id":{"lt":1}}'])).output).toMatch(
    /--where: .*no operator/,
  );
});

it('a second run needs --merge, and still fails with two results for one key', async () => {
  const out = await declared('again');
  await out.insert({ id: 'kept', n: 0 });
  const run = (file: string, ...flags: string[]) =>
    place.synod(['mr', 'run', file, '--output', 'collection:again', ...flags]);
  expect((await run(sums)).output).toMatch(/collection:again already has records.*--merge/);
  await run(sums, '--merge');
  expect(await out.find({}).count()).toBe(4);
  // The two records lie in different batches.
  const twice = program('twice', `map: ({ data, emit }) => emit('', { id: data.id === 1500 ? 0 : data.id })`);
  expect((await run(twice, '--input', 'collection:orders', '--merge')).output).toContain(
    'two results have the key {"id":0}',
  );
});

it('a schedule writes its report where the application reads', async () => {
  const out = await declared('nightly');
  const input = { collection: 'orders', where: { id: lt(11) } };
  await synod.queues.schedule('report', {
    cron: '0 3 29 2 *',
    job: { program: sums, input, output: { collection: 'nightly' } },
  });
  await synod.queues.trigger('report');
  await until(async () => (await out.find({}).count()) > 0);
  expect(await out.find({}).toArray()).toEqual([{ id: 'c1', n: 10 }]);
});

it('a job whose condition matches nothing succeeds', async () => {
  const out = await declared('empty');
  const input = { collection: 'orders', where: { at: lt(new Date(0)) } };
  await (await synod.jobs.run(sums, { input, output: 'collection:empty' })).done();
  expect(await out.find({}).count()).toBe(0);
});

it('each mistake ends the job with its cause', async () => {
  await declared('strict');
  const run = async (file: string, input = 'collection:orders', output = 'collection:strict'): Promise<unknown> =>
    (await synod.jobs.run(file, { input, output })).done();
  const emitting = (record: string): string => program('bad', `map: ({ data, emit }) => emit('', ${record})`);
  await expect(run(emitting('{ n: 1 }'))).rejects.toThrow(/"id" is missing.*bad\.ts:2/);
  await expect(run(sums, 'collection:orders', 'collection:typo')).rejects.toThrow(
    'typo: it does not exist; declare it',
  );
  await expect(run(sums, 'collection:typo')).rejects.toThrow('typo: it does not exist');
  await expect(run(sums, 'store:orders/')).rejects.toThrow('must be a collection');
  await expect(run('wordcount')).rejects.toThrow('cannot write a collection');
  await expect(run(emitting('{ id: 7, n: data.id }'))).rejects.toThrow('two results have the key {"id":7}');
  await expect(run(emitting('{ id: data.id, n: 1 }'))).rejects.toThrow(/record \{"id":\d+\}.*unique index byN/);
});

it("a job outlives its worker and its master, and keeps the application's edit of an early result", async () => {
  const out = await declared('copy');
  const [stalled, go] = [path.join(place.folder, 'stalled'), path.join(place.folder, 'go')];
  const file = program(
    'copy',
    `input: { collection: 'orders', where: { at: gte(new Date(0)), isPaid: true } },
    async map({ data, emit }) {
      while (data.id === 1500 && !fs.existsSync(${JSON.stringify(go)})) {
        fs.writeFileSync(${JSON.stringify(stalled)}, '');
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
      emit('', { id: data.id, n: data.at });
    }`,
  );
  const job = await synod.jobs.run(file, { output: 'collection:copy', splitBytes: 1 << 30 });
  await until(() => existsSync(stalled));
  await out.update({ id: 0 }, { isEdited: true });
  const { master, workers } = JSON.parse((await place.synod(['mr', 'show', job.id, '--json'])).output) as {
    master: string;
    workers: { nodeId: string }[];
  };
  const victims = ready.processes.filter(({ id }) => id === master || id === workers[0]?.nodeId);
  expect(victims).toHaveLength(2);
  for (const { pid } of victims) process.kill(pid, 'SIGKILL');
  writeFileSync(go, '');
  expect((await job.done()).counters).toMatchObject({ 'map-input-records': COUNT / 2, 'output-lines': COUNT / 2 });
  expect(await out.get({ id: 0 })).toEqual({ id: 0, n: new Date(0), isEdited: true });
  expect(await out.check()).toEqual({ records: COUNT / 2, entries: COUNT / 2, problems: [] });
  const lines = (await place.synod(['mr', 'results', job.id])).output.trimEnd().split('\n');
  expect(lines).toHaveLength(COUNT / 2);
  expect(JSON.parse(lines[0] ?? '')).toEqual({ id: 0, n: { $date: new Date(0).toISOString() }, isEdited: true });
});

it('a job keeps the shapes of its collections, unless it says raw or unchecked', async () => {
  const shapeWith = (n: string) => ({ type: 'object', properties: { n: { type: n } } });
  await (await synod.collection('typed', { key: ['id'], shape: shapeWith('integer') })).put({ id: 1, n: 1 });
  const texts = await synod.collection('texts', { key: ['id'], shape: shapeWith('string') });
  const derived = await synod.collection('derived', { key: ['id'], derive: () => ({}) });
  const copy = program('copy-typed', `input: { collection: 'typed' }, map: ({ data, emit }) => emit('', data)`);
  const run = async (...flags: string[]): Promise<string> => (await place.synod(['mr', 'run', copy, ...flags])).output;

  expect(await run('--output', 'collection:texts')).toContain('"n" is a number, but must be a text');
  await expect(synod.jobs.run(copy, { output: { collection: 'derived' } })).rejects.toThrow('derived fields');
  const where = ['--where', '{"n":{"$not":"1"}}'];
  expect(await run('--output', 'collection:derived', '--raw', ...where)).toContain('compared with a text');
  await run('--output', 'collection:derived', '--raw', ...where, '--unchecked', 'n');
  expect(await derived.find({}).count()).toBe(1);

  const input = { collection: 'typed', where: { n: not('1') }, unchecked: ['n'] };
  await (await synod.jobs.run(copy, { input, output: { collection: 'texts', raw: true } })).done();
  expect(await texts.get({ id: 1 })).toEqual({ id: 1, n: 1 });

  const sql = ['sql', 'SELECT 2 AS id', '--table', 'typed', '--output', 'collection:derived', '--merge'];
  expect((await place.synod(sql)).output).toContain('derived fields');
}, 120_000);
