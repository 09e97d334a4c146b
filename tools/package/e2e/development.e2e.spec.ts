// Runs the recipes for tests and hot reload in "The SDK", and that of "Namespaces", in the installed package.
import { mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';
import { codeIn, InstalledPackage } from './installed-package';

const installed = new InstalledPackage();
const { folder, run, read, program, typeCheck, runProgram } = installed;
const temporary = path.join(folder, 'temporary');
const FILE_COUNT = 3;

let testFile: string;

/** Runs a test runner beside a developer's own settings, and checks that it leaves no cluster behind. */
async function runTests(args: readonly string[]): Promise<string> {
  const env = { TMPDIR: temporary, SYNOD_ENDPOINTS: installed.endpoints, SYNOD_CERTS_DIR: 'missing' };
  const output = await run(process.execPath, args, { env });
  expect(readdirSync(temporary).filter((name) => name.startsWith('synod-test-'))).toEqual([]);
  return output;
}

beforeAll(async () => {
  await installed.start();
  mkdirSync(temporary);
  for (const [, code = '', name = ''] of read('node_modules/synod/docs/develop/sdk.md').matchAll(
    /^```js\n(\/\/ (.+?)\n.*?)^```$/gms,
  ))
    program(name, code);
  testFile = read('greeting.test.mjs');
});
afterAll(() => installed.remove());

it('the example in "Namespaces" compiles strictly, and prints what its comment says', async () => {
  const file = program('namespaces.ts', codeIn(read('node_modules/synod/docs/develop/namespaces.md')).join(''));
  await typeCheck(file);
  expect(await runProgram(file)).toBe('undefined\n');
});

it('the files of a run of node:test share one cluster, and no key', async () => {
  for (let at = 1; at < FILE_COUNT; at++) program(`greeting-${at}.test.mjs`, testFile);
  expect(await runTests(['--test', '--test-global-setup=./synod-setup.mjs'])).toMatch(
    new RegExp(`pass ${FILE_COUNT}\\n.*fail 0`),
  );
});

it('the workers of jest share one cluster, and no key', async () => {
  const source = testFile
    .replace(/^import \{ test \}.*\n/m, '')
    .replaceAll(/^import (.*) from (.*);/gm, 'const $1 = require($2);');
  for (let at = 0; at < FILE_COUNT; at++) program(`jest-${at}.check.cjs`, source);
  const config = { rootDir: folder, globalSetup: './synod-setup.mjs', testMatch: ['**/*.check.cjs'], transform: {} };
  const jest = path.join(WORKSPACE, 'node_modules/jest/bin/jest.js');
  expect(await runTests([jest, '--maxWorkers=2', '--no-cache', '--config', JSON.stringify(config)])).toContain(
    `${FILE_COUNT} passed`,
  );
});

it('a test without the global setup reaches no cluster', async () => {
  const env = { SYNOD_ENDPOINTS: installed.endpoints };
  const { code, output } = await finished(process.execPath, ['greeting.test.mjs'], { cwd: folder, env });
  expect([code, output]).toEqual([1, expect.stringContaining('this test run shares no cluster')]);
});

it('after a reload, only the new worker handles messages', async () => {
  program('mail-worker-2.mjs', read('mail-worker.mjs').replace("'sent'", "'reloaded'"));
  const source = `const { synod } = await import('./mail-worker.mjs');
    const send = async (data) => synod.queues.result('mail', (await synod.queues.enqueue('mail', data, { resultTtlMs: 60_000 })).id);
    await send(0);
    await import('./mail-worker-2.mjs');
    for (let data = 1; data <= 10; data++) await send(data);
    await synod.close();`;
  const output = await run(process.execPath, [program('reload.mjs', source)], {
    env: { SYNOD_ENDPOINTS: installed.endpoints },
  });
  expect(output.match(/^\w+/gm)).toEqual(['sent', ...Array<string>(10).fill('reloaded')]);
});
