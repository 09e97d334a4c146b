import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { eventually, finished, WORKSPACE } from '@synod/harness';
import { Place, type Up } from './test-cluster';

let place: Place;
let up: Up;

beforeAll(async () => {
  place = await Place.find();
  const kept = readFileSync(path.join(WORKSPACE, 'apps/cli/testdata/sdk-0.1.0.js.gz'));
  writeFileSync(path.join(place.folder, 'sdk.cjs'), gunzipSync(kept));
  symlinkSync(path.join(WORKSPACE, 'node_modules'), path.join(place.folder, 'node_modules'));
  up = place.up(['--single']);
  await up.ready();
});

afterAll(async () => {
  up.kill('SIGTERM');
  await up.ended();
  await place.remove();
});

/** Runs the body of an async function with the SDK of 0.1.0 as `sdk`, and a connected `client`. Returns its result through JSON. */
async function withFirstSdk<T>(body: string): Promise<T> {
  const source = `const sdk = require('./sdk.cjs');
    sdk.connect({ endpoints: ['${place.endpoint}'], timeoutMs: 60000 }).then(async (client) => {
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
