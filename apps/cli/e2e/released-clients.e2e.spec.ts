import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { bundleProgram, lastOf, loadProgram, MapReduceClient, runJob } from '@synod/client';
import { eventually, finished, WORKSPACE } from '@synod/harness';
import { GrpcChannels } from '@synod/rpc';
import { Place, type Up } from './test-cluster';

let place: Place;
let up: Up;

beforeAll(async () => {
  place = await Place.find();
  const kept = readFileSync(path.join(WORKSPACE, 'apps/cli/testdata/sdk-0.1.0.js.gz'));
  writeFileSync(path.join(place.folder, 'sdk.cjs'), gunzipSync(kept));
  symlinkSync(path.join(WORKSPACE, 'node_modules'), path.join(place.folder, 'node_modules'));
  up = place.up(['--single', '--shards=16']);
  await up.ready();
});

afterAll(async () => {
  up.kill('SIGTERM');
  await up.ended();
  await place.remove();
});

/** Runs the body of an async function with the SDK of 0.1.0 as `sdk`, and a connected `client`. Returns its result through JSON. */
async function withFirstSdk<T>(body: string, { endpoint }: Place = place): Promise<T> {
  const source = `const sdk = require('./sdk.cjs');
    sdk.connect({ endpoints: ['${endpoint}'], timeoutMs: 60000 }).then(async (client) => {
      console.log(JSON.stringify((await (async () => { ${body} })()) ?? null));
      client.close();
    });`;
  const { code, out, output } = await finished(process.execPath, ['-e', source], { cwd: place.folder });
  if (code !== 0) throw new Error(output);
  return JSON.parse(out.toString()) as T;
}

it('the SDK of 0.1.0 commits after the retention time, and learns a true outcome or none', async () => {
  const increment = `const { txn, attempts } = await client.execute(async (tx) => {
      const next = String(Number((await tx.get('a')) ?? 0) + 1);
      for (const key of ['a', 'b', 'c']) tx.put(key, next);
    });
    const { outcome } = await client.outcome(txn, attempts);
    return { ask: JSON.stringify(txn) + ',' + attempts, state: outcome.state };`;
  const first = await withFirstSdk<{ ask: string; state: string }>(increment);
  expect(first.state).toBe('committed');

  expect(await place.synod(['settings', '--retention', '3s'])).toMatchObject({ code: 0 });
  await eventually('the store to forget the first transaction', async () => {
    const told = await withFirstSdk<string>(
      `return client.outcome(${first.ask}, 1e6).then(({ outcome }) => outcome.state, (error) => error.message);`,
    );
    expect(told).not.toBe('aborted');
    return told.includes('has no record');
  });

  // The floor never falls, so it stays above the cutover.
  expect(await place.synod(['settings', '--retention', '10m'])).toMatchObject({ code: 0 });
  expect(await withFirstSdk(increment)).toMatchObject({ state: 'committed' });
  const read = "await client.kv.put('d', '4'); return (await client.kv.getMany(['a', 'c', 'd'])).join();";
  expect(await withFirstSdk(read)).toBe('2,2,4');
});

it('the SDK of 0.1.0 runs a job, and sees its counters', async () => {
  writeFileSync(path.join(place.folder, 'lines.txt'), 'a b a\n');
  const { masters } = await up.ready();
  const request = JSON.stringify({ program: 'wordcount', input: 'lines.txt', output: 'counts', masters });
  expect(await withFirstSdk(`return (await sdk.runJob(${request})).counters;`)).toMatchObject({
    spills: 0,
    'output-lines': 2,
  });
});

describe('the deprecated calls for jobs', () => {
  const at = (name: string): string => path.join(place.folder, name);
  const channels = new GrpcChannels();
  let masters: readonly string[];
  let client: MapReduceClient;

  beforeAll(async () => {
    ({ masters } = await up.ready());
    client = new MapReduceClient(channels, () => masters);
    writeFileSync(at('in.txt'), 'four\nsix...\n');
    const job = (map: string): string => `import type { MapReduceJob } from '@synod/mapreduce';
      const job: MapReduceJob = { map: ${map}, reduce: (key, values, emit) => emit(key, [...values].join()) };
      export default job;`;
    writeFileSync(at('lengths.ts'), job('({ document, line }, emit) => emit(document, line.length)'));
    writeFileSync(at('endless.ts'), job('() => { for (;;); }'));
  });
  afterAll(() => channels.close());

  it('runJob runs the result of bundleProgram, and a bundle that was kept as bytes', async () => {
    const program = await bundleProgram(at('lengths.ts'));
    for (const [name, each] of Object.entries({ fresh: program, kept: { name: 'kept', bundle: program.bundle } })) {
      const job = await runJob({ program: each, input: at('in.txt'), output: at(name), masters });
      expect(job.state).toBe('succeeded');
      expect(readFileSync(at(`${name}/part-00000`), 'utf8')).toBe('in.txt\t4,6\n');
    }
  });

  it('the signal of a run cancels its job', async () => {
    const stop = new AbortController();
    const request = { program: await bundleProgram(at('endless.ts')), input: at('in.txt'), output: at('aborted') };
    await expect(client.run(request, { signal: stop.signal, onProgress: () => stop.abort() })).rejects.toMatchObject({
      kind: 'failed-precondition',
    });
    expect((await client.list()).at(-1)).toMatchObject({ output: at('aborted'), state: 'cancelled' });
  });

  it('submit, job and cancel take and return a master, as in 0.1.0', async () => {
    const program = await bundleProgram(at('endless.ts'));
    const { master, jobId } = await client.submit({ program, input: at('in.txt'), output: at('cancelled') });
    expect(masters).toContain(master);
    await eventually('a task', async () => (await client.job(master, jobId)).tasks.length > 0);
    expect(await client.cancel(master, jobId)).toMatchObject({ jobId, state: 'cancelled' });
    expect((await client.job(master, jobId)).job.state).toBe('cancelled');
  });

  it('the result of submit is the id of the job, as in 0.2.0', async () => {
    const places = (output: string) => ({ input: at('in.txt'), output: at(output) });
    const loaded = await client.submit({ program: await loadProgram(at('lengths.ts')), ...places('loaded') });
    expect((await lastOf(client.watch(loaded))).jobId).toBe(loaded);
    const builtIn = await client.submit({ program: 'wordcount', ...places('built-in') });
    expect(await lastOf(client.watch(builtIn))).toMatchObject({ jobId: `${builtIn}`, state: 'succeeded' });
    expect(await client.job(builtIn)).toMatchObject({ state: 'succeeded' });
  });
});

it('the SDK of 0.1.0 commits and reads on the one shard that a single process has by default', async () => {
  const single = await Place.find();
  try {
    await single.start(['--single']);
    const body = `await client.execute(async (tx) => ['a', 'b'].forEach((key) => tx.put(key, key)));
      let read;
      await client.execute(async (tx) => { read = [String(await tx.get('a')), String(await tx.get('b'))]; });
      return read;`;
    expect(await withFirstSdk(body, single)).toEqual(['a', 'b']);
  } finally {
    await single.remove();
  }
});
