import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import {
  BrowserTab,
  eventually,
  finished,
  freePortBase,
  freePorts,
  IN_CAMPAIGN,
  installedChromium,
  LoggedProcess,
  whereInstalled,
  WORKSPACE,
} from '@synod/harness';
import { DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { OtlpReceiver, pathsBelow } from '@synod/tracing/testing';
import { type Browser, chromium } from 'playwright-core';
import { snapshotOf } from '../surface/snapshot';
import { InstalledPackage } from './installed-package';

/** Maximum size of the installed package including its dependencies, in MB. */
const SIZE_MAX_MB = 35;

const installed = new InstalledPackage();
const { folder, run, install, read, program, typeCheck, compiled, runProgram } = installed;
let endpoints: string;
let consoleUrl: string;
let receiver: OtlpReceiver;

beforeAll(async () => {
  receiver = await OtlpReceiver.listen();
  consoleUrl = (await installed.start(receiver.env)).console;
  endpoints = installed.endpoints;
});

afterAll(async () => {
  await installed.remove();
  await receiver.close();
});

it('needs at most 35 MB with everything that it installs', () => {
  expect(installed.installedMb).toBeLessThanOrEqual(SIZE_MAX_MB);
});

it('the frequent commands load no server', () => {
  const { size } = JSON.parse(read('node_modules/synod/programs/cli/main.part.json')) as { size: number };
  const bundle = read('node_modules/synod/programs/shared.bundle.js');
  expect(bundle.search(/\bGrpcJsEngine=/)).toBeGreaterThan(size);
});

it('has the licences of the libraries in its programs, its SDK and its pages', () => {
  const notices = read('node_modules/synod/THIRD-PARTY-NOTICES.txt');
  const bundles = [
    'cli/main.bundle.js',
    'cli/opentelemetry.js',
    'cli/aws-providers.js',
    'mapreduce-worker/executor-main.bundle.js',
  ];
  // Unlike those of the package, the workspace's bundles name each file in a comment.
  const names = bundles.flatMap((file) =>
    Array.from(
      readFileSync(path.join(WORKSPACE, 'dist/apps', file), 'utf8').matchAll(
        /^\/\/ (?:\S*\/)?node_modules\/((?:@[^/]+\/)?[^/]+)\//gm,
      ),
      ([, name]) => name,
    ),
  );
  expect(names).toEqual(expect.arrayContaining(['winston', '@opentelemetry/api', '@smithy/core']));
  expect([...new Set(names), 'preact', 'buffer'].filter((name) => !notices.includes(`\n${name} `))).toEqual([]);
  expect(notices).toMatch(/Apache License\s+Version 2\.0/);
});

it('the cluster starts where file handles cannot sync, as under Yarn', async () => {
  const preload = `const { promises } = require('node:fs');
    const [{ open }, refuse] = [promises, () => Promise.reject(new Error('Method not implemented.'))];
    promises.open = async (...given) => Object.assign(await open(...given), { sync: refuse, datasync: refuse });`;
  const env = { NODE_OPTIONS: `--require ${path.join(folder, program('no-sync.cjs', preload))}` };
  const script =
    "require('synod/testing').startCluster().then((cluster) => cluster.stop()).then(() => console.log('ok'))";
  expect(await run(process.execPath, ['-e', script], { env })).toBe('ok\n');
});

describe("the client's package", () => {
  const client = new InstalledPackage();
  const node = (script: string) =>
    finished(process.execPath, ['-e', script], { cwd: client.folder, env: { SYNOD_ENDPOINTS: endpoints } });
  beforeAll(() => client.installClient());
  afterAll(() => client.remove());

  it('installs at most 5 MB, and no other package', async () => {
    expect(client.tarball).toMatch(/^synod-client-\d/);
    expect(readdirSync(path.join(client.folder, 'node_modules')).filter((name) => name[0] !== '.')).toEqual(['synod']);
    expect(parseInt(await client.run('du', ['-sm', 'node_modules']))).toBeLessThanOrEqual(5);
  });

  it('no link in its README is dead', () => {
    expect(client.deadLinks()).toEqual([]);
  });

  it('has every module and value of the public surface, with the types of the whole package', async () => {
    // The adapters are only resolved, because they load libraries that are not installed here.
    const exported = snapshotOf('types')
      .filter((fact) => /^synod\S* (?!type:)/.test(fact))
      .map((fact) => fact.split(' ', 2).join(' '));
    const script = `console.log(${JSON.stringify([...new Set(exported)])}.filter((fact) => {
      const [from, name] = fact.split(' ');
      return /^synod(.jobs|.testing)?$/.test(from) ? !(name in require(from)) : !require.resolve(from);
    }))`;
    expect(await node(script)).toMatchObject({ code: 0, output: '[]\n' });
    for (const name of ['index', 'jobs', 'testing']) {
      const file = `node_modules/synod/${name}.d.cts`;
      expect(readFileSync(path.join(client.folder, file), 'utf8')).toBe(read(file));
    }
  });

  it('names the whole package for all that it lacks', async () => {
    const uses = [
      "require('synod/testing').startCluster()",
      "import('synod/jobs').then(({ runLocal }) => runLocal())",
      "require('./node_modules/.bin/synod')",
    ];
    for (const script of uses)
      expect(await node(script)).toMatchObject({
        code: 1,
        output: expect.stringContaining('install the whole package') as string,
      });
  });

  it("works with the whole package's errors, operators and handles, and that with its own", async () => {
    const script = `const copies = [require('synod'), require(${JSON.stringify(path.join(folder, 'node_modules/synod'))})];
      async function use(own, other, name) {
        const synod = own.connectLazily();
        const users = synod.lazyCollection(name, { schema: other.recordType(), key: ['id'] });
        await users.insert({ id: 1 });
        const duplicate = await users.insert({ id: 1 }).catch((error) => error);
        const busy = await synod.locks.with(name, () => synod.locks.acquire(name, { timeoutMs: 0 }).catch((error) => error));
        await synod.queues.enqueue(name, 1, { attemptsMax: 3 });
        let runs = 0;
        synod.queues.work(name, { onError() {} }, () => {
          throw ++runs === 1 ? new other.RetryLaterError('', { delayMs: 1, countAttempt: false }) : new other.PermanentError('');
        });
        while ((await synod.queues.counts(name)).dead === 0);
        const [{ attempts }] = await synod.queues.peek(name, { state: 'dead' });
        const found = await users.find(other.anyOf({ id: other.gte(1) })).count();
        const kinds = [duplicate, busy].map((error) => [error instanceof other.SynodError, error instanceof other.LockBusyError]);
        console.log(kinds.join(), found, runs, attempts, own.sortableId() < other.sortableId());
        await synod.close();
      }
      use(...copies, 'first-copy').then(() => use(...copies.reverse(), 'second-copy'));`;
    expect(await node(script)).toMatchObject({ code: 0, output: 'true,false,true,true 1 2 1 true\n'.repeat(2) });
  });

  it('lets a program end that has only made its handles', async () => {
    const script =
      "require('synod').connectLazily({ endpoints: [undefined] }).lazyCollection('a', { key: ['id'] }).find({})";
    expect(await node(script)).toMatchObject({ code: 0, output: '' });
  });
});

it.each(['docs', 'deploy'])(
  'has the files of %s/, to which the README points, but no certificates or decisions',
  (name) => {
    const filesIn = (root: string): string[] =>
      readdirSync(path.join(root, name), { recursive: true, encoding: 'utf8' }).sort();
    const wanted = filesIn(WORKSPACE).filter((file) => !/^(kubernetes\/certs|internals\/decisions)/.test(file));
    expect(filesIn(path.join(folder, 'node_modules/synod'))).toEqual(wanted);
  },
);

it('no link in its pages is dead', () => {
  expect(installed.deadLinks()).toEqual([]);
  expect(read('node_modules/synod/README.md')).toContain('](docs/README.md');
});

it('synod-consensus accepts the flags of etcd', async () => {
  const output = await run(path.join(folder, 'node_modules/.bin/synod-consensus'), ['--help']);
  expect(output).toContain('--initial-advertise-peer-urls');
});

it('synod status shows the release and the commit of each node', async () => {
  const { version } = JSON.parse(read('node_modules/synod/package.json')) as { version: string };
  const head = await finished('git', ['rev-parse', '--short=8', 'HEAD'], { cwd: WORKSPACE });
  const release = head.code === 0 ? `${version} (${head.output.trim()}` : version;
  const status = await run(path.join(folder, 'node_modules/.bin/synod'), ['status', '--endpoints', endpoints]);
  expect(status.split('\n').filter((line) => line.includes(` ${release}`))).toHaveLength(5);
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

it.each(['synod', 'synod/jobs', 'synod/testing'])(
  'an ES module gets the same names from %s as CommonJS',
  async (name) => {
    const script = `import('${name}').then((names) => console.log(Object.keys(require('${name}')).filter((each) => !(each in names))));`;
    expect(await run(process.execPath, ['-e', script])).toBe('[]\n');
  },
);

it('a CommonJS program can use the package', async () => {
  const source = `import { connect, SynodError } from 'synod';
    import { startCluster } from 'synod/testing';
    console.log(typeof connect, typeof SynodError, typeof startCluster);\n`;
  await typeCheck(program('common.cts', source));
  const script =
    "const { connect } = require('synod'); connect().then((synod) => synod.close()).then(() => console.log('ok'));";
  expect(await run(process.execPath, ['-e', script], { env: { SYNOD_ENDPOINTS: endpoints } })).toBe('ok\n');
});

it.each(['before', 'after'])('the SDK works under fake timers that are installed %s it is loaded', async (moment) => {
  const script = `const { stdout } = process;
    const fake = () => {
      for (const name of ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask']) globalThis[name] = () => 0;
      // As in Jest, Node's own code keeps the real process.
      globalThis.process = Object.create(process, { nextTick: { value: Object.assign(() => 0, { clock: {} }) } });
    };
    ${moment === 'before' ? 'fake();' : ''}
    const { connect } = require('synod');
    fake();
    connect().then(async (synod) => {
      await synod.transaction(async (tx) => tx.put('faked', 'ok'));
      await synod.jobs.list();
      stdout.write(await synod.kv.get('faked'));
      await synod.close();
    });`;
  expect(await run(process.execPath, [program('faked.cjs', script)], { env: { SYNOD_ENDPOINTS: endpoints } })).toBe(
    'ok',
  );
});

it('a program ends after close, also if it has left calls and iterations half-way', async () => {
  const [silentPort] = await freePorts(1);
  const script = `import { connect } from 'synod';
    const ignore = () => undefined;
    await connect({ signal: AbortSignal.timeout(1) }).then((late) => late.close(), ignore);
    await connect({ endpoints: ['127.0.0.1:${silentPort}'], timeoutMs: 1e9, signal: AbortSignal.timeout(50) }).catch(ignore);
    const synod = await connect();
    await Promise.all([1, 2].map((n) => synod.kv.put('left/' + n, 'a b')));
    await synod.kv.entries('left/')[Symbol.asyncIterator]().next();
    const job = await synod.jobs.run('wordcount', { input: 'store:left/', output: 'store:left-counts/' });
    await job.progress()[Symbol.asyncIterator]().next();
    const options = { timeoutMs: 1e9 };
    const calls = [synod.transaction(() => new Promise(ignore), options), synod.kv.put('left/3', '', options), job.done(options)];
    await Promise.allSettled([...calls, synod.status(options), synod.close()]);
    await synod.kv.get('left/1').catch(({ kind }) => console.log(kind));`;
  const env = { SYNOD_ENDPOINTS: endpoints };
  expect(await run(process.execPath, [program('left.mjs', script)], { env })).toBe('failed-precondition\n');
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

it('has the protos, and the commands of all releases', async () => {
  const script = "console.log(require.resolve('synod/protos/synod/storage/v1/storage.proto'))";
  expect(readFileSync((await run(process.execPath, ['-e', script])).trim(), 'utf8')).toContain('service Storage {');
  const services = ['consensus', 'storage-shard', 'txn-coordinator', 'mapreduce-master', 'mapreduce-worker'];
  const commands = ['synod', ...services.map((service) => `synod-${service}`)];
  expect(readdirSync(path.join(folder, 'node_modules/.bin'))).toEqual(expect.arrayContaining(commands));
});

it('exports the public values and types from both kinds of module', async () => {
  const names = [...new Set(snapshotOf('types').flatMap((fact) => /^synod(?:\/jobs|\/testing)? \S+/.exec(fact) ?? []))];
  const imports = names.map((each, index) => {
    const [module, name = ''] = each.split(' ');
    return `export { ${name.replace('type:', 'type ')} as name${index} } from '${module}';\n`;
  });
  await typeCheck(program('names.cts', imports.join('')), program('names.ts', imports.join('')));
  await runProgram('names.ts');
});

describe('a program that is bundled again', () => {
  const BODY = `async function main() {
    const synod = await connect();
    await synod.kv.put('bundled/in', 'a b');
    const refusal = await synod.kv.put('', '').catch((error) => error instanceof SynodError && error.kind);
    await (await synod.jobs.run('bundled-job.js', { input: 'store:bundled/in', output: 'store:bundled/out/' })).done();
    const stored = await synod.kv.get('bundled/out/length');
    await synod.kv.delete('bundled/out/length');
    await synod.close();
    const { pairs } = await runLocal(defineJob({ map: ({ value, emit }) => emit(value, 1), reduce: 'sum' }), ['x', 'x']);
    const failing = runLocal(defineJob({ map() { throw new Error('planted'); } }), ['x']);
    const failure = await failing.catch((error) => /planted/.exec(error.message)?.[0]);
    if (process.argv.includes('--cluster')) await (await startCluster()).stop();
    console.log(refusal, stored, pairs.join(), failure);
  }
  main();`;
  const NAMES = { synod: 'connect, SynodError', 'synod/jobs': 'defineJob, runLocal', 'synod/testing': 'startCluster' };
  const WEBPACK = `const [entry, file, mode] = process.argv.slice(1);
    const isModule = file.endsWith('.mjs');
    const output = { path: process.cwd() + '/bundles', filename: file, module: isModule };
    const config = { mode, entry, output, target: 'node26', devtool: false, experiments: { outputModule: isModule } };
    require('./bundlers/node_modules/webpack')(config, (error, stats) => {
      if (error || stats.hasErrors() || stats.hasWarnings()) throw error ?? new Error(stats.toString('errors-warnings'));
    });`;

  beforeAll(async () => {
    await install('--prefix', path.join(folder, 'bundlers'), 'webpack@5.114.3');
    program(
      'bundled-job.js',
      "export default { map: ({ line }, emit) => emit('length', line.length), reduce: (key, [one], emit) => emit(key, one) };",
    );
    const modules = Object.entries(NAMES);
    program('app.mjs', modules.map(([from, names]) => `import { ${names} } from '${from}';\n`).join('') + BODY);
    program('app.cjs', modules.map(([from, names]) => `const { ${names} } = require('${from}');\n`).join('') + BODY);
  });

  it.each([
    ['webpack', 'app.mjs', 'cjs', 'development'],
    ['webpack', 'app.cjs', 'cjs', 'none'],
    ['webpack', 'app.mjs', 'mjs', IN_CAMPAIGN ? 'production' : 'none'],
    ['esbuild', 'app.cjs', 'cjs', 'development'],
    ['esbuild', 'app.mjs', 'cjs', 'production'],
    ['esbuild', 'app.mjs', 'mjs', 'production'],
  ])('works: by %s, from %s to %s, in mode %s', async (bundler, entry, extension, mode) => {
    const file = `${bundler}-${entry}.${extension}`;
    if (bundler === 'webpack') await run(process.execPath, ['-e', WEBPACK, `./${entry}`, file, mode]);
    else {
      const flags = ['--bundle', '--platform=node', `--format=${extension === 'mjs' ? 'esm' : 'cjs'}`];
      if (mode === 'production') flags.push('--minify');
      await run(path.join(folder, 'node_modules/.bin/esbuild'), [entry, ...flags, `--outfile=bundles/${file}`]);
    }
    // Two of the programs also start a cluster and export a trace, because each of these needs another file of the package.
    const isFull = extension === 'mjs';
    const env = { SYNOD_ENDPOINTS: endpoints, ...(isFull && { ...receiver.env, OTEL_SERVICE_NAME: file }) };
    const output = await run(process.execPath, [`bundles/${file}`, ...(isFull ? ['--cluster'] : [])], { env });
    expect(output).toBe('invalid-argument 3 x,2 planted\n');
    if (isFull) await eventually('the trace', () => receiver.spans.some(({ service }) => service === file));
  });
});

describe('without its optional native modules', () => {
  const cwd = path.join(folder, '../', `${path.basename(folder)}-bare`);
  const bare = (...args: readonly string[]) =>
    finished(process.execPath, args, { cwd, env: { SYNOD_ENDPOINTS: endpoints } });

  // npm leaves an optional package out if its install script fails, as it does without a binary and without a compiler.
  beforeAll(() => install('--prefix', cwd, '--omit=optional', path.join(folder, installed.tarball)));
  afterAll(() => rmSync(cwd, { recursive: true, force: true }));

  it('no package that is left has an install script', () => {
    const { packages } = JSON.parse(readFileSync(path.join(cwd, 'node_modules/.package-lock.json'), 'utf8')) as {
      packages: Record<string, { hasInstallScript?: boolean }>;
    };
    expect(Object.keys(packages)).toContain('node_modules/synod');
    expect(Object.keys(packages).filter((name) => packages[name]?.hasInstallScript)).toEqual([]);
  });

  it('the SDK and the commands of a client work', async () => {
    rmSync(path.join(cwd, 'node_modules/fs-native-extensions'), { recursive: true });
    const script = `require('synod/jobs'); require('synod/testing');
      require('synod').connect().then((synod) => synod.kv.put('bare', 'works').then(() => synod.close()));`;
    expect(await bare('-e', script)).toMatchObject({ code: 0, output: '' });
    expect(await bare('node_modules/.bin/synod', 'kv', 'get', 'bare')).toMatchObject({ code: 0, output: 'works' });
  });

  it.each([
    ['esbuild', 'synod', ['mr', 'run', path.join(folder, 'bundled-job.js'), '--input', 'store:a', '--output', 'out']],
    ['fs-native-extensions', 'synod-consensus', []],
    ['bcrypt', 'synod-consensus', []],
  ])('a program that lacks %s says so in one line', async (name, command, args) => {
    const [client, peer] = await freePorts(2);
    const node = ['--node-id', 'n1', '--data-dir', name, '--listen', `127.0.0.1:${client}`];
    const flags = command === 'synod' ? args : [...node, '--peer-listen', `127.0.0.1:${peer}`, '--log-level', 'error'];
    const { code, output } = await bare(`node_modules/.bin/${command}`, ...flags);
    expect(output).toMatch(new RegExp(`^error: .*the native module ${name}, .* is missing .*\\n$`));
    expect(code).toBe(1);
    // With this module, the next case gets one step further.
    symlinkSync(path.join(folder, 'node_modules', name), path.join(cwd, 'node_modules', name));
  });
});

it('the types refuse mistakes in queries, relations and derived fields', async () => {
  cpSync(path.join(WORKSPACE, 'tools/package/types'), path.join(folder, 'types'), { recursive: true });
  expect(await typeCheck('types/derive.ts', 'types/queries.ts', 'types/relations.ts', 'types/rules.ts')).toBe('');
});

describe('the examples', () => {
  const source = path.join(folder, 'node_modules/synod/examples');
  const started: LoggedProcess[] = [];
  beforeAll(async () => {
    cpSync(source, path.join(folder, 'examples'), { recursive: true });
    mkdirSync(path.join(folder, 'examples/node_modules'));
    symlinkSync(path.join(WORKSPACE, 'node_modules/zod'), path.join(folder, 'examples/node_modules/zod'));
    const files = ['ticket-shop', 'issue-tracker', 'scheduled-task', 'pipelines']
      .flatMap((example) => readdirSync(path.join(source, example)).map((name) => `examples/${example}/${name}`))
      .filter((name) => name.endsWith('.ts'));
    await typeCheck(...files);
    await run(path.join(folder, 'node_modules/.bin/esbuild'), [...files, '--outdir=examples']);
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

  it('plain-grpc calls all five services with the shipped protos, proto-loader and grpc-js', async () => {
    // The package does not install the two libraries, so the example gets those of the workspace.
    const modules = path.join(folder, 'examples/plain-grpc/node_modules');
    mkdirSync(modules);
    symlinkSync(path.join(WORKSPACE, 'node_modules/@grpc'), path.join(modules, '@grpc'));
    const example = await compiled('examples/plain-grpc/five-services.ts');
    expect((await run(process.execPath, [example, endpoints.split(':')[1] ?? ''])).split('\n')).toEqual([
      'consensus: hello',
      'txn-coordinator: committed',
      'storage-shard: to be or not',
      'mapreduce-master: be=2 not=1 or=1 to=2',
      'mapreduce-worker: the output is missing',
      '',
    ]);
  });

  it('issue-tracker passes its own tests', async () => {
    const output = await run(process.execPath, [
      '--test',
      '--test-reporter=tap',
      'examples/issue-tracker/tracker.test.js',
    ]);
    expect(output).toMatch(/^# pass 13\n# fail 0$/m);
  });

  whereInstalled('chromium', 'issue-tracker in a browser', () => {
    let browser: Browser;
    afterAll(() => browser?.close());

    it('an invited colleague sees a new issue without a reload, and closes it', async () => {
      const [port = 0] = await freePorts(1);
      const url = `http://127.0.0.1:${port}/`;
      const server = await start('examples/issue-tracker/server.ts', { PORT: String(port) });
      await server.logged('listening');
      browser = await chromium.launch(installedChromium());
      const [ada, bob] = [new BrowserTab(await browser.newPage(), url), new BrowserTab(await browser.newPage(), url)];
      const submit = async (button: string, fields: Record<string, string>): Promise<void> => {
        for (const [label, text] of Object.entries(fields)) await ada.page.getByLabel(label).fill(text);
        await ada.button(button).click();
      };
      await ada.page.goto(url);
      await submit('Sign up', { Team: 'acme', 'E-mail': 'ada@example.org', 'Your name': '<i>Ada' });
      await submit('Invite', { Colleague: 'bob@example.org' });
      await bob.page.goto(`${url}${/#[\w-]+/.exec(await server.logged('mail to bob'))?.[0]}`);
      await bob.page.getByText('0 open, 0 closed').waitFor();
      await submit('Add', { Title: '<b>Slow', Labels: 'web bug' });
      await bob.page.getByText('#1 <b>Slow').waitFor();
      await bob.button('Vote #1').click();
      await ada.page.getByText('by <i>Ada · 1 vote').waitFor();
      expect([ada.complaints, bob.complaints, await bob.inaccessible()]).toEqual([[], [], []]);
      await submit('Show', { 'With label': 'web', Search: 'fast' });
      await ada.page.getByText('#1 <b>Slow').waitFor({ state: 'detached' });
      await submit('Show', { Search: 'SLOW' });
      await ada.page.getByText('#1 <b>Slow').waitFor();
      await ada.button('Totals').click();
      await ada.page.getByText('unassigned: 1, the oldest').waitFor();
      await bob.button('Close #1').click();
      await ada.page.getByText('0 open, 1 closed').waitFor();
      await server.logged('mail to ada@example.org: "bob@example.org changed #1');
      await submit('Add', { Title: '<b>Slow' });
      await ada.page.getByText('Another issue has this title.').waitFor();
      expect(await server.end('SIGTERM')).toBe(0);
    });
  });

  it('ticket-shop passes its own tests', async () => {
    const output = await run(process.execPath, ['--test', '--test-reporter=tap', 'examples/ticket-shop/shop.test.js']);
    expect(output).toMatch(/^# pass 7\n# fail 0$/m);
  });

  whereInstalled('chromium', 'ticket-shop in a browser', () => {
    let replicated: LoggedProcess;
    let server: LoggedProcess;
    let browser: Browser;

    afterAll(async () => {
      await Promise.all([browser?.close(), server?.end('SIGTERM')]);
      await replicated?.end('SIGTERM');
    });

    it('sells 100 seats to 100 buyers while a storage node is killed, and its page shows that', async () => {
      const portBase = await freePortBase((base) =>
        planCluster(DEFAULT_SHAPE, fixedPorts(base)).processes.flatMap(({ ports }) => Object.values({ ...ports })),
      );
      const shape = ['--consensus', '1', '--coordinators', '1', '--masters', '1', '--workers', '1'];
      replicated = new LoggedProcess('synod up', {
        program: path.join(folder, 'node_modules/synod/bin/synod.cjs'),
        flags: ['up', '--json', '--data', 'shop-data', '--port-base', String(portBase), ...shape],
        env: { SYNOD_PARENT_PID: String(process.pid) },
        folder,
      });
      const ready = JSON.parse(await replicated.logged('"ready":true')) as {
        consensus: string[];
        processes: { id: string; pid: number }[];
      };
      const env = { SYNOD_ENDPOINTS: ready.consensus.join() };
      const [port = 0] = await freePorts(1);
      const url = `http://127.0.0.1:${port}/`;
      server = await start('examples/ticket-shop/server.ts', { ...env, PORT: String(port) });
      await server.logged('listening');
      browser = await chromium.launch(installedChromium());
      const tab = new BrowserTab(await browser.newPage(), url);
      await tab.page.goto(url);
      await tab.page.getByText('100 free, 0 held, 0 sold').waitFor();

      const status = await run(path.join(folder, 'node_modules/.bin/synod'), ['status'], { env });
      const leader = /(storage-shard-\d).*leads [1-9]/.exec(status)?.[1];
      const { pid } = ready.processes.find(({ id }) => id === leader) as { pid: number };
      // No request is repeated, so each must succeed.
      const post = async (route: string, customer = '', body = {}) => {
        const headers = { authorization: `Bearer ${customer}` };
        const response = await fetch(url + route, { method: 'POST', headers, body: JSON.stringify(body) });
        const answer = (await response.json()) as { customer: string };
        expect({ route, status: response.status, answer }).toMatchObject({ status: 200 });
        return answer;
      };
      let held = 0;
      const buy = async (seat: number): Promise<void> => {
        const { customer } = await post('customers', '', { email: `buyer${seat}@example.org` });
        await post(`seats/${seat}/hold`, customer);
        if (++held === 30) process.kill(pid, 'SIGKILL');
        await post(`seats/${seat}/buy`, customer);
      };
      const buyInBrowser = async (): Promise<void> => {
        await tab.page.getByLabel('E-mail').fill('buyer100@example.org');
        await tab.button('Register').click();
        await tab.page.getByText('Choose a seat.').waitFor();
        for (const name of ['Seat 100, free', 'Buy seat 100']) await tab.button(name).click();
        await tab.page.locator('#orders li', { hasText: 'Seat 100' }).waitFor();
      };
      await Promise.all([buyInBrowser(), ...Array.from({ length: 99 }, (_, index) => buy(index + 1))]);

      await tab.page.getByText('0 free, 0 held, 100 sold').waitFor();
      expect(await tab.page.locator('#seats .sold').count()).toBe(100);
      expect([tab.complaints, await tab.inaccessible()]).toEqual([[], []]);
      for (let seat = 1; seat <= 100; seat++)
        await server.logged(`mail to buyer${seat}@example.org: Seat ${seat} is yours.`);
      expect(await server.end('SIGTERM')).toBe(0);
      expect(await run(path.join(folder, 'node_modules/.bin/synod'), ['kv', 'get', 'mails/sent'], { env })).toBe('100');
    });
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
