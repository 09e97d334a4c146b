// Installs and runs the package with the tools of the page "The SDK".
import { cpSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { InstalledPackage, NPM_ENV } from './installed-package';

const TOOLS = [
  'pnpm@12.31.0',
  '@yarnpkg/cli-dist@4.19.0',
  'bun@1.5.0',
  'deno@2.9.6',
  'typescript@5.9.3',
  '@types/node@26.6.13',
];
const PROGRAM = `import { connect } from 'synod';
  import { startCluster } from 'synod/testing';
  const cluster = await startCluster({ secure: true });
  const synod = await connect({ ...cluster, timeoutMs: 60_000 });
  await synod.kv.put('in/1', 'a b a');
  await (await synod.jobs.run('./job.ts', { input: 'store:in/', output: 'store:out/' })).done();
  console.log('counted', await synod.kv.get('out/a'));
  await synod.close();
  await cluster.stop();`;
const JOB = `import { defineJob } from 'synod/jobs';
  export default defineJob({ map: ({ value, emit }) => value.split(' ').forEach((word) => emit(word, 1)), reduce: 'sum' });`;

const installed = new InstalledPackage();
const { folder, run, program } = installed;
const tool = (name: string): string => path.join(folder, 'node_modules/.bin', name);

beforeAll(async () => {
  await installed.pack();
  await installed.install(`./${installed.tarball}`, ...TOOLS);
});
afterAll(() => installed.remove());

it.each([
  ['pnpm', ['pnpm', 'add', '--ignore-scripts', './synod.tgz'], ['pnpm', 'exec', 'node', 'main.mjs']],
  ['Yarn', ['yarn', 'add', 'synod@./synod.tgz'], ['yarn', 'node', 'main.mjs']],
  ['Bun', ['bun', 'add', './synod.tgz'], ['bun', 'main.mjs']],
  ['Deno', ['pnpm', 'add', '--ignore-scripts', './synod.tgz'], ['deno', 'run', '--allow-all', 'main.mjs']],
])('with %s, a program starts a secure cluster and runs a job', async (name, ...commands) => {
  const cwd = path.join(folder, name);
  mkdirSync(cwd);
  cpSync(path.join(folder, installed.tarball), path.join(cwd, 'synod.tgz'));
  const files = {
    'package.json': '{ "name": "own" }',
    'main.mjs': PROGRAM,
    'job.ts': JOB,
    ...(name === 'Yarn' && { 'yarn.lock': '' }),
  };
  for (const [file, text] of Object.entries(files)) program(`${name}/${file}`, text);
  const quiet = {
    DO_NOT_TRACK: '1',
    DENO_NO_UPDATE_CHECK: '1',
    YARN_ENABLE_TELEMETRY: '0',
    pnpm_config_update_notifier: 'false',
  };
  // The caches of the tools belong into the folder of the test.
  const homes = {
    XDG_CACHE_HOME: cwd,
    XDG_DATA_HOME: cwd,
    XDG_STATE_HOME: cwd,
    YARN_GLOBAL_FOLDER: cwd,
    BUN_INSTALL: cwd,
  };
  let output = '';
  for (const [command = '', ...args] of commands)
    output = await run(tool(command), args, { cwd, env: { ...NPM_ENV, ...quiet, ...homes, NO_COLOR: '1' } });
  expect(output).toContain('counted 2');
});

it.each([
  ['commonjs', 'node10'],
  ['node16', 'node16'],
  ['nodenext', 'nodenext'],
  ['esnext', 'bundler'],
  ['preserve', 'bundler'],
])('TypeScript 5 finds the types with module %s and resolution %s', async (module, resolution) => {
  const source = `import { connectLazily } from 'synod';
    import { defineJob } from 'synod/jobs';
    import { SynodKeyvStore } from 'synod/keyv';
    import { startCluster } from 'synod/testing';
    export const all = [new SynodKeyvStore(connectLazily()), defineJob({ map() {} }), startCluster];
    // @ts-expect-error
    connectLazily().kv.put(1);`;
  const files = ['ts', 'cts', 'mts'].map((extension) => program(`typed.${extension}`, source));
  const flags = ['--strict', '--noEmit', '--target', 'es2015', '--module', module, '--moduleResolution', resolution];
  expect(await run(tool('tsc'), [...flags, ...files])).toBe('');
});
