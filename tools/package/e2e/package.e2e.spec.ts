import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  eventually,
  finished,
  freePortBase,
  freePorts,
  IN_CAMPAIGN,
  LoggedProcess,
  type RunOptions,
  WORKSPACE,
} from '@synod/harness';
import { fixedPorts, planCluster, SINGLE_SHAPE } from '@synod/launcher';
import { OtlpReceiver, pathsBelow } from '@synod/tracing/testing';

/** Maximum size of the installed package including its dependencies, in MB. */
const SIZE_MAX_MB = 80;

/** Empty folder for testing a fresh install of the package. */
const folder = mkdtempSync(path.join(tmpdir(), 'synod-package-'));
let endpoints: string;
let consoleUrl: string;

async function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<string> {
  const { code, output } = await finished(command, args, { cwd: folder, ...options });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${code}: ${output}`);
  return output;
}

/** Runs `npm install` with the extra CA certificates restored. tools/test/setup-e2e.mjs hides these certificates from other processes. */
function install(...args: readonly string[]): Promise<string> {
  const env = { NODE_EXTRA_CA_CERTS: process.env['NPM_EXTRA_CA_CERTS'] ?? '' };
  return run('npm', ['install', '--no-audit', '--no-fund', '--loglevel=error', ...args], { env });
}

const read = (file: string): string => readFileSync(path.join(folder, file), 'utf8');

/** Extracts the TypeScript code blocks from a text. Strips the leading asterisks from blocks inside doc comments. */
function codeIn(text: string): string[] {
  return [...text.matchAll(/^( *\* )?```ts\n([\s\S]*?)^(?: *\* )?```$/gm)].map(([, , code = '']) =>
    code.replaceAll(/^ *\* ?/gm, ''),
  );
}

/** Writes TypeScript source code to a file, and returns the file name. */
function program(name: string, source: string): string {
  writeFileSync(path.join(folder, name), source);
  return name;
}

/** Type-checks the given files and the package's declaration files in strict mode. */
function typeCheck(...files: readonly string[]): Promise<string> {
  const flags = ['--strict', '--skipLibCheck', 'false', '--noEmit', '--module', 'nodenext', '--target', 'es2022'];
  const types = ['--typeRoots', path.join(WORKSPACE, 'node_modules/@types'), '--types', 'node'];
  return run(process.execPath, [path.join(WORKSPACE, 'node_modules/ts7/bin/tsc'), ...flags, ...types, ...files]);
}

/** Compiles a TypeScript file with the copy of esbuild that was installed with the package. */
async function compiled(file: string): Promise<string> {
  const target = file.replace(/\.ts$/, '.mjs');
  const flags = ['--format=esm', '--platform=node', '--target=node20', `--outfile=${target}`, '--log-level=error'];
  await run(path.join(folder, 'node_modules/.bin/esbuild'), [file, ...flags]);
  return path.join(folder, target);
}

async function runProgram(file: string, node: string = process.execPath): Promise<string> {
  return run(node, [await compiled(file)], { env: { SYNOD_ENDPOINTS: endpoints } });
}

const [first = ''] = codeIn(readFileSync(path.join(WORKSPACE, 'README.md'), 'utf8'));
let cluster: LoggedProcess;
let receiver: OtlpReceiver;

beforeAll(async () => {
  await run(process.execPath, [path.join(WORKSPACE, 'tools/run.mjs'), 'package', folder]);
  const tarball = readdirSync(folder).find((name) => name.endsWith('.tgz')) ?? '';
  writeFileSync(path.join(folder, 'package.json'), '{ "type": "module" }\n');
  await install(`./${tarball}`);
  const portBase = await freePortBase((base) =>
    planCluster(SINGLE_SHAPE, fixedPorts(base)).processes.flatMap(({ ports }) => Object.values({ ...ports })),
  );
  receiver = await OtlpReceiver.listen();
  cluster = new LoggedProcess('synod', {
    program: path.join(folder, 'node_modules/synod/bin/synod.cjs'),
    flags: ['up', '--single', '--json', '--port-base', String(portBase)],
    env: receiver.env,
    folder,
  });
  const ready = JSON.parse(await cluster.logged('"ready":true')) as { consensus: string[]; console: string };
  endpoints = ready.consensus.join(',');
  consoleUrl = ready.console;
});

afterAll(async () => {
  await cluster.end('SIGTERM');
  await receiver.close();
  rmSync(folder, { recursive: true, force: true });
});

it('needs at most 80 MB with everything that it installs', async () => {
  const [size] = (await run('du', ['-sm', 'node_modules'])).split('\t');
  expect(Number(size)).toBeLessThanOrEqual(SIZE_MAX_MB);
});

it('the first program of the README compiles strictly and runs', async () => {
  const file = program('first.ts', first);
  await typeCheck(file);
  expect(await runProgram(file)).toBe('2\n');
});

it('the examples in "The SDK" compile strictly and run', async () => {
  const examples = codeIn(readFileSync(path.join(WORKSPACE, 'docs/sdk.md'), 'utf8'));
  const job = program('longest-line.ts', examples.pop() ?? '');
  const file = program('sdk.ts', `${examples.join('')}await synod.close();\n`);
  await typeCheck(file, job);
  expect(await runProgram(file)).toMatch(/^put config\/theme dark\n(.*\n)*100\n$/);
  expect(read('longest/part-00000')).toContain('and a somewhat longer one');
});

it('the jobs in "Writing a job" compile strictly and run', async () => {
  mkdirSync(path.join(folder, 'writing'));
  const guide = readFileSync(path.join(WORKSPACE, 'docs/writing-jobs.md'), 'utf8');
  const files = codeIn(guide).map((code) => program(`writing/${/^\/\/ (.+)/.exec(code)?.[1]}`, code));
  const source = `import { runLocal } from 'synod/jobs';
    import './totals.test.js';
    import averages from './averages.js';
    import geocode from './geocode.js';
    import words from './words.js';
    globalThis.fetch = async (_url, request) => new Response('near ' + request?.body);
    const weather = ['city,celsius', 'Oslo,1', 'Oslo', 'Oslo,', 'Oslo,2'];
    const runs = [await runLocal(averages, weather), await runLocal(geocode, ['Oslo']), await runLocal(words, ['a  b', 'a'])];
    console.log(runs.flatMap(({ pairs, skipped }) => [...pairs, ...skipped]).join('\\n'));`;
  files.push(program('writing/all.ts', source));
  await typeCheck(...files);
  await run(path.join(folder, 'node_modules/.bin/esbuild'), [...files, '--outdir=writing', '--sourcemap']);
  expect((await run(process.execPath, ['--enable-source-maps', 'writing/all.js'])).trim().split('\n')).toEqual([
    'Oslo,{"mean":1.5,"days":2}',
    expect.stringMatching(/^map failed on "Oslo" at byte 20 .*averages\.ts:6:9\)$/),
    'addresses/0,near Oslo',
    'a,2',
    'b,1',
  ]);
  expect(read('node_modules/synod/jobs.d.mts')).not.toMatch(/(?<!\*\/\n)^export /m);
});

it('synod-consensus accepts the flags of etcd', async () => {
  const output = await run(path.join(folder, 'node_modules/.bin/synod-consensus'), ['--help']);
  expect(output).toContain('--initial-advertise-peer-urls');
});

it('synod up serves the console', async () => {
  expect(await (await fetch(`${consoleUrl}page.js`)).text()).toContain('x-synod-token');
});

it('synod play serves the playground', async () => {
  const program = path.join(folder, 'node_modules/synod/bin/synod.cjs');
  const server = new LoggedProcess('synod play', { program, flags: ['play', '--no-open', '--port', '0'], folder });
  try {
    const [address = ''] = /http\S+/.exec(await server.logged('The playground is at')) ?? [];
    expect(await (await fetch(address)).text()).toContain('<title>Synod playground</title>');
  } finally {
    await server.end('SIGTERM');
  }
});

it('a CommonJS program can use the package', async () => {
  const source = `import { connect, SynodError } from 'synod';
    import { startCluster } from 'synod/testing';
    console.log(typeof connect, typeof SynodError, typeof startCluster);\n`;
  await typeCheck(program('common.cts', source));
  const script =
    "const { connect } = require('synod'); connect().then((synod) => synod.close()).then(() => console.log('ok'));";
  expect(await run(process.execPath, ['-e', script], { env: { SYNOD_ENDPOINTS: endpoints } })).toBe('ok\n');
});

it('the variables of OpenTelemetry make a program and the services export one trace', async () => {
  const script = "require('synod').connect().then((synod) => synod.kv.put('a', 'b').then(() => synod.close()));";
  const env = { SYNOD_ENDPOINTS: endpoints, ...receiver.env, OTEL_SERVICE_NAME: 'shop' };
  await run(process.execPath, ['-e', script], { env });
  const synced = 'Storage/mutate > [storage-shard] Storage/mutate > paxos.propose > wal.sync';
  const { spans } = receiver;
  await eventually('the trace', () => spans.some((span) => pathsBelow(span, spans).includes(synced)));
  expect(spans.filter(({ parentId }) => parentId === '')).toMatchObject([{ service: 'shop', name: 'kv.put' }]);
});

it('every exported name is documented, and the examples in the documentation compile and run', async () => {
  const declarations = ['index', 'testing'].map((name) => read(`node_modules/synod/${name}.d.mts`)).join('');
  const undocumented = declarations.match(/(?<!\*\/\n)^export .*/gm) ?? [];
  expect(undocumented).toEqual([]);
  const examples = codeIn(declarations);
  expect(examples.length).toBeGreaterThanOrEqual(7);
  const source = examples.map((code) => `{\n${code}}\n`).join('');
  const file = program(
    'documented.ts',
    `import { connect } from 'synod';\nimport { startCluster } from 'synod/testing';\nconst synod = await connect();\n${source}await synod.close();\n`,
  );
  await typeCheck(file);
  expect(await runProgram(file)).toContain('notes/1 buy milk');
});

describe('the examples', () => {
  const source = path.join(WORKSPACE, 'examples');
  const started: LoggedProcess[] = [];
  beforeAll(async () => {
    cpSync(source, path.join(folder, 'examples'), { recursive: true });
    await typeCheck('examples/http-api/server.ts', 'examples/scheduled-task/task.ts');
  });
  afterAll(() => Promise.all(started.map((each) => each.end('SIGTERM'))));

  async function start(file: string, env: Readonly<Record<string, string>>): Promise<LoggedProcess> {
    const each = new LoggedProcess(file, {
      program: await compiled(file),
      flags: [],
      folder,
      env: { SYNOD_ENDPOINTS: endpoints, ...env },
    });
    started.push(each);
    return each;
  }

  it('http-api moves money between two accounts', async () => {
    const [port = 0] = await freePorts(1);
    await (await start('examples/http-api/server.ts', { PORT: String(port) })).logged('listening');
    const url = `http://127.0.0.1:${port}`;
    const transfer = (amount: number): Promise<Response> =>
      fetch(`${url}/transfer`, { method: 'POST', body: JSON.stringify({ from: 'ada', to: 'bea', amount }) });
    expect(await (await transfer(30)).json()).toEqual({ done: true });
    expect((await transfer(1_000)).status).toBe(400);
    expect(await (await fetch(`${url}/accounts/bea`)).json()).toEqual({ account: 'bea', balance: 130 });
  });

  it('scheduled-task runs in one process, and moves to another one', async () => {
    const env = { EVERY_MS: '100' };
    const former = await start('examples/scheduled-task/task.ts', env);
    await former.logged('made the report');
    const next = await start('examples/scheduled-task/task.ts', env);
    await former.end('SIGTERM');
    await next.logged('made the report');
  });
});

if (IN_CAMPAIGN) {
  it('the first program of the README runs on Node 24', async () => {
    await install('--prefix', path.join(folder, 'node24'), 'node@24');
    const node = path.join(folder, 'node24/node_modules/node/bin/node');
    expect(await run(node, ['--version'])).toMatch(/^v24\./);
    expect((await runProgram(program('first.ts', first), node)).trim().split('\n').at(-1)).toBe('2');
  });
}
