// Runs the examples of the manual that the package ships, as its reader would.
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually, freePorts, IN_CAMPAIGN, where, whereInstalled, WORKSPACE } from '@synod/harness';
import { examplesIn } from '../reference/doc-comments';
import { brokenExamples, exampleFiles, type Outcome, SUPPORT_FILES } from '../reference/example-project';
import { GuideReader } from './guide-reader';
import { codeIn, freeSingleBase, InstalledPackage } from './installed-package';

const installed = new InstalledPackage();
const { folder, run, install, read, program, typeCheck, runProgram } = installed;

const hasDuckDb = (process.env['NODE_PATH'] ?? '')
  .split(path.delimiter)
  .some((modules) => modules !== '' && existsSync(path.join(modules, '@duckdb/node-api')));

const page = (name: string): string => read(`node_modules/synod/docs/${name}.md`);
const firstProgram = (): string => program('first.mts', codeIn(read('node_modules/synod/README.md'))[0] ?? '');
const FIRST_OUTPUT = "[ { id: 1, title: 'Try Synod', status: 'done' } ]\n";

/** Compiles statements strictly, and runs them with a connection `synod`. */
async function runConnected(name: string, statements: string): Promise<string> {
  const start = "import * as sdk from 'synod';\nconst synod = await sdk.connect();\n";
  const file = program(name, `${start}${statements}\nawait synod.close();\n`);
  await typeCheck(file);
  return runProgram(file);
}

beforeAll(() => installed.start());
afterAll(() => installed.remove());

it('no page with TypeScript lacks a test', () => {
  const here = [
    'start/guide',
    'develop/collections',
    'develop/deploys',
    'develop/job-inputs',
    'develop/jobs',
    'develop/keys',
    'develop/modelling',
    'develop/pipelines',
    'develop/queries',
    'develop/queues',
    'develop/reports',
    'develop/relations',
    'develop/rules',
    'develop/schemas',
    'develop/sdk',
    'develop/search',
    'develop/sql',
    'develop/transactions',
    'develop/writing-jobs',
    'operate/diagnose',
  ];
  const elsewhere = [
    'start/mongodb-and-prisma', // from-mongodb.e2e.spec.ts
    'operate/local-cluster', // apps/cli/e2e/first-cluster.e2e.spec.ts
    'develop/namespaces', // development.e2e.spec.ts
    'develop/adapters', // adapters.e2e.spec.ts
    'develop/nextjs', // nextjs.campaign.spec.ts
    'start/guide.zh-CN', // tools/build/documents.spec.ts compares its code with that of start/guide
    // These show toys, which use no part of Synod.
    'internals/how-synod-works',
    'internals/how-synod-works.zh-CN',
  ];
  const withCode = readdirSync(path.join(folder, 'node_modules/synod/docs'), { recursive: true, encoding: 'utf8' })
    .flatMap((file) => /.*(?=\.md$)/.exec(file) ?? [])
    .filter((name) => !name.startsWith('reference/api/') && codeIn(page(name)).length > 0);
  expect(new Set(withCode)).toEqual(new Set([...here, ...elsewhere]));
});

it('the examples of the API reference compile strictly, run, and print what their comments say', async () => {
  const [synod = '', jobs = '', testing = ''] = ['index', 'jobs', 'testing'].map((name) =>
    read(`node_modules/synod/${name}.d.cts`),
  );
  const own = examplesIn(synod + testing);
  // Both modules have the operators.
  const ofJobs = examplesIn(jobs).filter(({ code }) => !own.some((each) => each.code === code));
  const examples = [
    ...exampleFiles('synod', own, { synod, 'synod/testing': testing }),
    ...exampleFiles('jobs', ofJobs, { 'synod/jobs': jobs, synod }),
  ];
  const cwd = path.join(folder, 'reference');
  mkdirSync(path.join(cwd, 'node_modules'), { recursive: true });
  symlinkSync(path.join(WORKSPACE, 'node_modules/zod'), path.join(cwd, 'node_modules/zod'));
  for (const [file, source] of Object.entries(SUPPORT_FILES)) program(`reference/${file}`, source);
  await typeCheck(...examples.map(({ file, source }) => program(`reference/${file}`, source)));

  const running = examples.filter(({ runs }) => runs);
  expect(running.length).toBeGreaterThan(150);
  const env = { SYNOD_ENDPOINTS: installed.endpoints };
  const output = await run(process.execPath, ['example-runner.mts', ...running.map(({ file }) => file)], { cwd, env });
  expect(brokenExamples(running, JSON.parse(/^\[\{"file".*/m.exec(output)?.[0] ?? output) as Outcome[])).toEqual([]);
});

it('the first program of the README compiles strictly and runs', async () => {
  const file = firstProgram();
  await typeCheck(file);
  expect(await run(process.execPath, [file], { env: { SYNOD_ENDPOINTS: installed.endpoints } })).toBe(FIRST_OUTPUT);
});

it('the examples in "The SDK" and "Keys, watches and locks" compile strictly and run', async () => {
  const [lists, expiry, versions, , locks, ...rest] = codeIn(page('develop/keys'));
  expect(rest).toEqual([]);
  const end = "console.log(await synod.kv.get('login/7'));\nawait synod.close();\n";
  const file = program('sdk.ts', [...codeIn(page('develop/sdk')), lists, expiry, versions, locks, end].join(''));
  await typeCheck(file);
  expect(await runProgram(file)).toMatch(/put config\/theme dark\nbob\n$/);
});

it('the examples in "Transactions" compile strictly, and commit their writes', async () => {
  const statements = `await synod.kv.delete('seat/7');
    ${codeIn(page('develop/transactions')).join('')}
    const keys = ['{table-7}/ada', 'seat/7', 'invoices/last', 'invoices/total'];
    console.log(succeeded, ...(await Promise.all(keys.map((key) => synod.kv.get(key)))));`;
  expect(await runConnected('transactions.ts', statements)).toBe('true vegan ada 1 0\n');
});

it('the example in "Diagnose" compiles strictly, and prints the steps of its commit', async () => {
  const output = await runConnected('stories.ts', codeIn(page('operate/diagnose')).join(''));
  expect(output).toMatch(
    /^client .* makes the traced calls\n(.*\n)*.* records the decision to commit\n(.*\n)*.* is chosen /,
  );
});

it.each(['modelling', 'relations'])(
  'the examples of %s compile strictly, and print what their comments say',
  async (name) => {
    const source = codeIn(page(`develop/${name}`)).join('');
    const file = program(`${name}.ts`, `${source}await synod.close();\n`);
    await typeCheck(file);
    expect((await runProgram(file)).trim().split('\n')).toEqual(source.match(/(?<=^console\.log.*; \/\/ ).*/gm));
  },
);

it('the example in "Checks and references" compiles strictly, and its rules hold', async () => {
  mkdirSync(path.join(folder, 'rules/node_modules'), { recursive: true });
  symlinkSync(path.join(WORKSPACE, 'node_modules/zod'), path.join(folder, 'rules/node_modules/zod'));
  const file = program('rules/bills.ts', codeIn(page('develop/rules')).join(''));
  await typeCheck(file);
  expect(await runProgram(file)).toBe('check-failed notNegative\n0\n');
});

it('the jobs in "Writing a job" compile strictly and run', async () => {
  mkdirSync(path.join(folder, 'writing'));
  const files = codeIn(page('develop/writing-jobs')).map((code) =>
    program(`writing/${/^\/\/ (.+)/.exec(code)?.[1]}`, code),
  );
  const source = `import { runLocal } from 'synod/jobs';
    import './totals.test.js';
    import averages from './averages.js';
    import geocode from './geocode.js';
    import words from './words.js';
    import recent from './recent.js';
    import named from './named.js';
    globalThis.fetch = async (_url, request) => new Response('near ' + request?.body);
    const weather = ['city,celsius', 'Oslo,1', 'Oslo', 'Oslo,', 'Oslo,2'];
    const runs = [await runLocal(averages, weather), await runLocal(geocode, ['Oslo']), await runLocal(words, ['a  b', 'a'])];
    const orders = ['id,customer,day,currency,total', '1,7,2026-02-01,CHF,5', '2,8,2025-01-01,CHF,5'];
    runs.push(await runLocal(recent, orders, { params: { since: '2026-01-01' } }));
    runs.push(await runLocal(named, ['id,customer', '1,7'], { store: { 'customers/7': { name: 'Ada' } } }));
    console.log(runs.flatMap(({ pairs, skipped }) => [...pairs, ...skipped]).join('\\n'));`;
  files.push(program('writing/all.ts', source));
  program('rates.csv', 'code,rate\nCHF,1.5\n');
  const recipes = codeIn(page('develop/jobs'));
  files.push(...recipes.map((code, index) => program(`writing/recipe-${index}.ts`, code)));
  await typeCheck('--noUncheckedIndexedAccess', ...files);
  await run(path.join(folder, 'node_modules/.bin/esbuild'), [...files, '--outdir=writing', '--sourcemap']);
  expect((await run(process.execPath, ['--enable-source-maps', 'writing/all.js'])).trim().split('\n')).toEqual([
    'Oslo,{"mean":1.5,"days":2}',
    expect.stringMatching(/^map failed on "Oslo" at byte 20 .*averages\.ts:6:9\)$/),
    'addresses/0,near Oslo',
    'a,2',
    'b,1',
    '2026-02-01,{"day":"2026-02-01","euros":7.5}',
    '1,{"id":"1","customer":"7","name":"Ada"}',
  ]);
  expect(read('node_modules/synod/jobs.d.cts')).not.toMatch(/(?<!\*\/\n)^export /m);
});

it('the examples of collections and schemas compile strictly, and find their records', async () => {
  mkdirSync(path.join(folder, 'collections/node_modules'), { recursive: true });
  symlinkSync(path.join(WORKSPACE, 'node_modules/zod'), path.join(folder, 'collections/node_modules/zod'));
  const schemas = page('develop/schemas');
  const [first = '', partial = '', stored = '', ...rest] = codeIn(page('develop/collections'));
  const recipes = program('collections/recipes.ts', codeIn(schemas).join(''));
  const [file, accounts] = [program('collections/issues.ts', first), program('collections/accounts.ts', partial)];
  expect(rest).toEqual([]);
  const invoices = program('collections/invoices.ts', stored);
  await typeCheck(file, accounts, invoices, recipes);
  expect(await runProgram(invoices)).toMatch(/cents: 500.*\nquery\n$/s);
  expect((await runProgram(recipes)).trim().split('\n')).toEqual(schemas.match(/(?<=^console\.log.*; \/\/ ).*/gm));
  expect(await runProgram(accounts)).toBe("{ id: 2, mail: 'Ada@example.com' }\n");
  expect(await runProgram(file)).toMatch(/title: 'Slow',\s+status: 'closed',.*\] undefined 1\n$/s);
});

it('the recipes in "Deploys" compile strictly, and print what their comments say', async () => {
  mkdirSync(path.join(folder, 'deploys/node_modules'), { recursive: true });
  symlinkSync(path.join(WORKSPACE, 'node_modules/zod'), path.join(folder, 'deploys/node_modules/zod'));
  const text = page('develop/deploys');
  const file = program('deploys/recipes.ts', codeIn(text).join(''));
  await typeCheck(file);
  expect((await runProgram(file)).trim().split('\n')).toEqual(text.match(/(?<=^console\.log.*; \/\/ ).*/gm));
});

it('the example in "Queries" compiles strictly, and prints a page, totals and a plan', async () => {
  const [first = '', ...live] = codeIn(page('develop/queries'));
  const file = program('queries.ts', first);
  // The loops of live queries never end, so they are only compiled.
  await typeCheck(file, program('live.ts', `${first}declare const signal: AbortSignal;\n${live.join('')}`));
  expect(await runProgram(file)).toMatch(/status: 'open'.*count: 1, sum: \{ hours: 3 \}.*index: 'byStatus'/s);
});

it.each(['develop/reports', 'develop/search'])(
  'the example of %s compiles strictly, and prints what its comments say',
  async (name) => {
    const text = page(name);
    const file = program(`${path.basename(name)}.ts`, codeIn(text).join(''));
    await typeCheck(file);
    expect((await runProgram(file)).match(/.+/g)).toEqual(text.match(/(?<=^console\.log.*; \/\/ ).*/gm));
  },
);

it('the watch in "Keys, watches and locks" compiles strictly, and renders each state', async () => {
  const statements = `const stop = new AbortController();
    const { signal } = stop;
    const deletions: Promise<void>[] = [];
    function render(seats: ReadonlyMap<string, string>): void {
      console.log(seats.get('seat/1'));
      if (seats.has('seat/1')) deletions.push(synod.kv.delete('seat/1'));
      else stop.abort();
    }
    await synod.kv.put('seat/1', 'ada');
    ${codeIn(page('develop/keys'))[3]}
    await Promise.all(deletions);`;
  expect(await runConnected('watches.ts', statements)).toMatch(/^(ada\n)+undefined\n$/);
});

it('the examples in "Queues and schedules" compile strictly, and have their effects', async () => {
  const [first, byId, errors = '', limits, results, schedules, parent, ...rest] = codeIn(page('develop/queues'));
  expect(rest).toEqual([]);
  const throwers = errors.replaceAll(/^(throw .*?;).*$/gm, '() => { $1 },');
  const statements = `const { PermanentError, RetryLaterError } = sdk;
    const { queues } = synod;
    const tomorrow = new Date(Date.now() + 86_400_000);
    const [runAt, cause, photos] = [tomorrow, new Error('404'), ['a.jpg', 'b.jpg']];
    const send = async (_data: unknown, _options: { signal: AbortSignal }) => undefined;
    const resize = async (_photo: string) => undefined;
    const show = (value: unknown) => console.log('effect:', JSON.stringify(value));
    const take = (queue: string) => new Promise((resolve) => queues.work(queue, ({ data }) => resolve(data)));

    ${first}
    show(await synod.kv.get('seat/7'));
    ${byId}
    show([await synod.kv.get('booking/7'), (await queues.counts('remind')).delayed]);
    for (const fail of [${throwers}]) await Promise.resolve().then(fail).catch((error: Error) => show(error.name));
    ${limits}
    show(await queues.settings('mail').then(({ paused, concurrency }) => [paused, concurrency]));
    ${results}
    show(await queues.result('sums', id));
    ${schedules}
    show([await queues.unschedule('nightly'), await queues.unschedule('words')]);
    ${parent}
    show(await take('publish'));`;
  expect((await runConnected('queues.ts', statements)).match(/(?<=^effect: ).*/gm)).toEqual([
    '"ada"',
    '["moved",0]',
    '"PermanentError"',
    '"RetryLaterError"',
    '"RetryLaterError"',
    '[true,20]',
    '3',
    '[true,true]',
    '{"album":7}',
  ]);
});

it('the inputs in "Files and S3" compile strictly, and read their rows', async () => {
  const files = {
    'lake/orders/year=2026/shop=web/month=03/part.csv': 'id,coupon\n1,spring\n',
    'lake/orders/year=2026/shop=app/month=05/part.csv': 'id\n2\n',
    'lake/orders/year=2026/shop=web/month=06/part.csv': 'id\n3\n',
    'export.csv': 'Rain\nby city\n\xb1\xb1\xbe\xa9,1,7\n', // 北京 in GBK
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text, 'latin1');
  }
  const runs = codeIn(page('develop/job-inputs')).map(
    (input, index) => `await runLocal(defineJob<Record<string, string | null>>({
      ${input},
      map: ({ data }) => console.log(JSON.stringify(data)),
      output: { folder: 'read-${index}' },
    }));`,
  );
  const file = program('inputs.ts', `import { defineJob, runLocal } from 'synod/jobs';\n${runs.join('\n')}`);
  await typeCheck(file);
  const rows = (await runProgram(file)).trim().split('\n');
  expect(rows.map((row): unknown => JSON.parse(row))).toEqual([
    { id: '2', coupon: null, year: '2026', shop: 'app', month: '05' },
    { id: '1', coupon: 'spring', year: '2026', shop: 'web', month: '03' },
    { city: '北京', day: '1', rain: '7' },
  ]);
});

where(hasDuckDb, '@duckdb/node-api in NODE_PATH', 'the examples in "SQL"', () => {
  it('the command prints what its comments say, and the pipeline compiles strictly and runs', async () => {
    const [commands = ''] = codeIn(page('develop/sql'), 'sh');
    const file = program('sql.ts', codeIn(page('develop/sql')).join(''));
    await typeCheck(file);
    const script = `npx() { node_modules/.bin/"$@"; }\n${commands}npx synod mr run ${file} >/dev/null`;
    const output = await run('bash', ['-ec', script], { env: { SYNOD_ENDPOINTS: installed.endpoints } });
    expect(output).toBe(commands.match(/(?<=^# ).*\n/gm)?.join(''));
    expect(read('dollars/part-00000.jsonl')).toBe('{"city":"Lima","dollars":1}\n{"city":"Oslo","dollars":2.5}\n');
  });
});

/** Saves the files of a page in a new folder, and expects each command to print what its comment says. Returns the files. */
async function followCommands(name: string, text: string): Promise<string[]> {
  const cwd = path.join(folder, name);
  mkdirSync(cwd);
  const files = codeIn(text).map((job) => program(`${name}/${/^\/\/ (.+)/.exec(job)?.[1]}`, job));
  const commands = codeIn(text, 'sh').join('');
  const comment = / +# (.*)$/gm;
  const script = `npx() { ../node_modules/.bin/"$@"; }\n${commands.replaceAll(comment, '; echo @@')}`;
  const output = await run('sh', ['-euc', script], { cwd, env: { SYNOD_ENDPOINTS: installed.endpoints } });
  const promised = [...commands.matchAll(comment)].map(([, each = '']): unknown => expect.stringContaining(each));
  expect(promised).not.toEqual([]);
  expect(output.split('@@\n')).toEqual([...promised, '']);
  return files;
}

it('the commands in "Running jobs" print what their comments say', async () => {
  // apps/cli/e2e/s3.e2e.spec.ts runs the job on S3.
  await followCommands('running', page('develop/jobs').replace(/^## A job on S3$.*?(?=^## )/ms, ''));
});

it('the examples in "Pipelines" compile strictly, print what their comments say, and pass their test', async () => {
  const files = await followCommands('pipelines', page('develop/pipelines'));
  await typeCheck('--noUncheckedIndexedAccess', ...files);
  await run(path.join(folder, 'node_modules/.bin/esbuild'), [...files, '--outdir=pipelines']);
  await run(process.execPath, ['pipelines/daily.test.js']);
});

whereInstalled('curl', 'the guide "Build an application"', () => {
  const project = path.join(folder, 'rooms');
  let reader: GuideReader;

  beforeAll(async () => {
    cpSync(path.join(folder, installed.tarball), path.join(project, installed.tarball));
    const [web = 0] = await freePorts(1);
    reader = new GuideReader(project, { base: await freeSingleBase(), web });
  });
  afterEach(() => reader.stop());

  it('leads from an empty folder to a tested service', async () => {
    await reader.follow('Install', 'Describe the data', 'Keep a rule', 'Serve it', 'Test it');
    await reader.process('server.ts').logged('mail: ada, the room blue is yours.');
  });

  where(process.platform === 'linux', 'several loopback addresses', 'on three machines', () => {
    it('the service survives the loss of a machine, and a mistaken deletion', async () => {
      await reader.follow('Start three machines', 'Give the application a user');
      await reader.process('on m3').end('SIGKILL');
      await reader.follow('Lose a machine', 'Keep a backup');
      // The guide notes the time in whole seconds, and that time must be after the start of the backup.
      await pause(1_000);
      await reader.follow('Make a mistake');
      const noted = Date.parse(await reader.run('printf $BEFORE'));
      await eventually('the backup to have that time', async () => {
        const status = await reader.run('sleep 1; synod backup status vault --json');
        return Date.parse(/"through":"(.+?)"/.exec(status)?.[1] ?? '') > noted;
      });
      await reader.follow('Undo it');
      expect([...reader.unread.keys()]).toEqual([]);
      await typeCheck(...reader.files);
    });
  });
});

if (IN_CAMPAIGN) {
  it.each([
    ['bun', '1.5.0', []],
    ['deno', '2.9.6', ['--allow-all']],
  ])('the first program of the README runs on %s %s', async (name, version, flags) => {
    await install('--prefix', path.join(folder, name), `${name}@${version}`);
    const env = {
      SYNOD_ENDPOINTS: installed.endpoints,
      DO_NOT_TRACK: '1',
      DENO_NO_UPDATE_CHECK: '1',
      HOME: folder,
      NO_COLOR: '1',
    };
    const runtime = path.join(folder, name, 'node_modules/.bin', name);
    // Each runtime has its own way to lay out and quote an object.
    const words = (text: string) => text.match(/\w+/g);
    expect(words(await run(runtime, ['run', ...flags, firstProgram()], { env }))).toEqual(words(FIRST_OUTPUT));
  });
}
