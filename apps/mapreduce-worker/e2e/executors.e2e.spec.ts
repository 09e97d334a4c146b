import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  DEFAULT_SETTINGS,
  type JobSettings,
  type MapOrder,
  prepareProgram,
  prepareQuery,
  settingsFor,
} from '@synod/engine';
import { builtProgram, eventually, isAlive, seen } from '@synod/harness';
import { silentLog, systemClock, systemTimers } from '@synod/runtime';
import type { AttemptEnd, TaskOrder } from '../src/pool/assignment';
import { ExecutorPool, type ExecutorPoolOptions } from '../src/pool/executor-pool';

/** Code that the test program runs for each record. Every entry becomes one line of the program. */
const ACTS = {
  fine: '',
  pid: 'console.log(process.pid)',
  loop: 'for (;;);',
  deep: 'Error.prepareStackTrace = () => ""; require("spin")(200)',
  lateError: 'console.log(process.pid); process.on("SIGUSR2", () => { throw new Error("too late"); })',
  lateBuffers: 'console.log(process.pid); process.on("SIGUSR2", () => (globalThis.kept = Buffer.alloc(200e6, 1)))',
  wait: 'await new Promise(() => {})',
  block: 'execSync("sleep 600")',
  exit: 'console.error("goodbye"); process.exit(0)',
  abort: 'process.abort()',
  heap: 'for (const all = []; ; ) all.push({ at: [all.length] })',
  buffers: 'const all = [Buffer.alloc(200e6, 1)]; while (all.length > 0);',
  disk: 'writeFileSync(tmpdir() + "/big", Buffer.alloc(3e6)); await new Promise(() => {})',
  reject: 'void Promise.reject(new Error("nobody waits"))',
  killed: 'process.kill(process.pid, "SIGKILL")',
  chatter: 'for (let at = 0; at < 2000; at++) console.log("é".repeat(499))',
  secret: 'console.log("job:secret"); throw new Error("got job:secret")',
  detach: 'console.log(spawn("/bin/sleep", ["600"], { detached: true, env: {}, stdio: "inherit" }).pid)',
  daemon: 'console.log(Number(execSync("setsid sleep 600 >/dev/null 2>&1 & echo $!")))',
};
type Act = keyof typeof ACTS;

const PROGRAM = [
  'import { execSync, spawn } from "node:child_process"; import { writeFileSync } from "node:fs";',
  'import { tmpdir } from "node:os"; import { defineJob } from "synod/jobs";',
  'export default defineJob({ reduce: "count", async map({ value, emit }) {',
  ...Object.entries(ACTS).map(([act, code]) => `if (value === "${act}") { ${code} }`),
  'emit(value, 1); } });',
];

let folder: string;
let pool: ExecutorPool;
let attempts = 0;
const file = (name: string): string => path.join(folder, name);

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-executors-'));
  mkdirSync(file('node_modules'));
  writeFileSync(file('node_modules/spin.js'), 'module.exports = function spin(n) { for (;;) if (n) spin(n - 1); };');
  writeFileSync(file('acts.ts'), PROGRAM.join('\n'));
  writeFileSync(file('acts.cjs'), (await prepareProgram(file('acts.ts'))).bundle);
});
beforeEach(() => open());
afterEach(() => pool.close());
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function open(change: Partial<ExecutorPoolOptions> = {}): void {
  const entry = path.join(builtProgram('mapreduce-worker'), '../executor-main.js');
  const options = { entry, scratch: file('scratch'), consensus: [], heapMb: 512, slots: 1, noProgressMs: 60_000 };
  pool = new ExecutorPool({ clock: systemClock, timers: systemTimers, log: silentLog }, { ...options, ...change });
}

interface Options extends Partial<Pick<MapOrder, 'attempt' | 'program' | 'token' | 'split' | 'settings' | 'source'>> {
  readonly job?: string;
  readonly careful?: boolean;
  readonly limits?: JobSettings['limits'];
  readonly runFile?: string;
  readonly print?: (text: string) => void;
}

/** Runs a map attempt over the given records. Returns the attempt's outcome and its console output. */
async function run(records: Act[], options: Options = {}): Promise<AttemptEnd & { log: string }> {
  const name = `input${++attempts}`;
  const { job = 'a', careful = false, limits = {}, runFile = file(`${name}.run`), print, ...change } = options;
  const text = records.join('\n');
  writeFileSync(file(name), text);
  const order: TaskOrder = {
    kind: 'map',
    attempt: name,
    program: { kind: 'user', path: file('acts.cjs') },
    settings: { ...DEFAULT_SETTINGS, asynchronous: true, limits },
    split: {
      kind: 'files',
      folder: Buffer.from(`${folder}/`),
      ranges: [{ document: Buffer.from(name), start: 0, end: text.length }],
    },
    output: { kind: 'shuffle', partitions: 1, runFile },
    ...change,
  };
  let log = '';
  const end = await pool.run({ job, order, careful, print: print ?? ((printed) => (log += printed)) });
  return { ...end, log };
}

const containing = (text: string): unknown => expect.stringContaining(text);
const lineOf = (act: Act): string => `acts.ts:${PROGRAM.findIndex((line) => line.includes(`=== "${act}"`)) + 1}:`;

describe('a careful attempt', () => {
  it.each([
    ['loop', { recordSeconds: 0.1 }, 'no progress for 0.1 s', lineOf('loop')],
    ['deep', { recordSeconds: 0.1 }, 'no progress for 0.1 s', lineOf('deep')],
    ['wait', { recordSeconds: 0.1 }, 'no progress for 0.1 s', undefined],
    ['block', { recordSeconds: 0.1 }, 'no progress for 0.1 s', undefined],
    ['exit', {}, 'process.exit(0) was called', lineOf('exit')],
    ['abort', {}, 'crashed with SIGABRT', undefined],
    ['heap', { heapMb: 96 }, 'the heap of 96 MB is exhausted', lineOf('heap')],
    // The source is unknown if the probe arrives during the allocation.
    ['buffers', { memoryMb: 200 }, 'more than 200 MB of memory', undefined],
  ] as const)('names the record that stops user code: %s', async (act, limits, cause, line) => {
    const blame = { place: { offset: 5, preview: act }, ...(line && { source: containing(line) }) };
    expect(await run(['fine', act, 'fine'], { careful: true, limits })).toMatchObject({
      failure: { kind: 'user', message: containing(cause), ...blame },
    });
  });

  it('names the line of an unhandled rejection, and blames no record', async () => {
    const end = await run(['reject', 'fine'], { careful: true });
    expect(end).toMatchObject({ failure: { kind: 'user', message: containing(lineOf('reject')) } });
    expect(end).not.toHaveProperty('failure.place');
  });
});

describe('a fault of the machine', () => {
  const fault = (text: string) => ({ failure: { kind: 'machine', message: containing(text) } });

  it('is reported for a killed executor, and for a map output that cannot be written', async () => {
    expect(await run(['killed'], { careful: true })).toMatchObject(fault('killed by SIGKILL'));
    expect(await run(['fine'], { runFile: file('missing/run') })).toMatchObject(fault('ENOENT'));
  });

  it('is reported if no executor can start', async () => {
    open({ entry: file('missing.js') });
    expect(await run(['fine'])).toMatchObject(fault('did not start: Error: Cannot find module'));
    open({ scratch: file('acts.ts') });
    expect(await run(['fine'])).toMatchObject(fault('ENOTDIR'));
  });
});

describe('the pool of executors', () => {
  it('gives each job its own process, and reuses the process while jobs take turns', async () => {
    const [a, b, ...later] = await Promise.all(
      ['a', 'b', 'a', 'b'].map(async (job) => (await run(['pid'], { job })).log),
    );
    expect(a).not.toBe(b);
    expect(later).toEqual([a, b]);
  });

  it('shares a process between built-in jobs, unless the jobs have tokens', async () => {
    open({ scratch: file('shared') });
    const program = { kind: 'built-in', name: 'wordcount' } as const;
    for (const job of ['a', 'b']) await run(['fine'], { program, job });
    expect(readdirSync(file('shared'))).toHaveLength(1);
    for (const job of ['c', 'd']) await run(['fine'], { program, job, token: `job:${job}` });
    expect(readdirSync(file('shared'))).toHaveLength(2);
  });

  it('stops running and waiting attempts, and goes on with the next', async () => {
    await run(['fine']);
    const ends = [run(['loop'], { attempt: 'running' }), run(['loop'], { attempt: 'waiting' }), run(['fine'])];
    expect([pool.busy, pool.queued]).toEqual([1, 2]);
    for (const attempt of ['running', 'waiting']) pool.stop(attempt);
    expect((await Promise.all(ends)).map(({ kind }) => kind)).toEqual(['stopped', 'stopped', 'finished']);
  });

  it('gives back a waiting attempt, but not a running one', async () => {
    const attempts = ['running', 'waiting'];
    const ends = attempts.map((attempt) => run(['fine'], { attempt }));
    for (const attempt of attempts) pool.recall(attempt);
    expect((await Promise.all(ends)).map(({ kind }) => kind)).toEqual(['finished', 'stopped']);
  });

  it('assigns all console output to the right attempt, up to the last line before an exit', async () => {
    const ends = await Promise.all([run(['chatter']), run(['fine']), run(['exit'])]);
    expect(ends.map(({ log }) => log)).toEqual([`${'é'.repeat(499)}\n`.repeat(2_000), '', 'goodbye\n']);
  });

  it.each([
    ['lateError', 'uncaught exception: Error: too late'],
    ['lateBuffers', 'limits.memoryMb'],
  ] as const)('stops an executor that misbehaves between attempts, and logs the cause: %s', async (act, cause) => {
    const log: string[] = [];
    await run([act], { limits: { memoryMb: 200 }, print: (text) => log.push(text) });
    const executor = seen(Number(log[0]));
    process.kill(executor.pid, 'SIGUSR2');
    await eventually('the executor to end with a message', () => !isAlive(executor) && log.length > 1);
    expect(log[1]).toContain(cause);
  });

  it("keeps a job's token out of logs and failures", async () => {
    expect(await run(['secret'], { token: 'job:secret' })).toMatchObject({
      log: '[token]\n',
      failure: { message: containing('got [token]') },
    });
  });

  it('limits and removes the temporary files of user code', async () => {
    expect(await run(['disk'], { limits: { diskMb: 1 } })).toMatchObject({
      failure: { kind: 'user', message: containing('limits.diskMb') },
    });
    await eventually('an empty scratch folder', () => readdirSync(file('scratch')).length === 0);
  });

  it('kills the executor, detached children and daemons at the end of their job', async () => {
    const acts: Act[] = existsSync('/proc') ? ['pid', 'detach', 'daemon'] : ['pid', 'detach'];
    const { log } = await run(acts);
    const processes = log
      .trim()
      .split('\n')
      .flatMap((pid) => seen(Number(pid)) ?? []);
    expect(processes.filter(isAlive)).toHaveLength(acts.length);
    pool.release('a');
    await eventually('all processes of the job to end', () => !processes.some(isAlive));
  });
});

describe('an executor that has run a query', () => {
  let cases = 0;
  const executors = (): string[] => readdirSync(file(`queries${cases}`));

  beforeEach(() => {
    // A map task only looks whether DuckDB is installed.
    mkdirSync(file('packages/@duckdb'), { recursive: true });
    writeFileSync(file('packages/@duckdb/node-api.js'), '');
    open({ scratch: file(`queries${++cases}`), environment: { NODE_PATH: file('packages') } });
  });

  /** Runs the map task of a query. */
  async function query(job: string, { limits, ...options }: Options = {}): Promise<void> {
    const tables = new Map([['lines', { files: ['/lines'], format: 'text' }]]);
    const given = { text: 'FROM lines', tables, values: new Map(), output: { folder: '/rows' }, isPrinted: false };
    const { bundle, stages = [] } = prepareQuery(given, limits);
    writeFileSync(file('query.json'), bundle);
    const [source = ''] = Object.keys(stages[0]!.inputs);
    const settings = settingsFor(stages[0]!.settings, source);
    const program = { kind: 'query', path: file('query.json') } as const;
    expect(await run(['fine'], { job, program, settings, source, ...options })).toMatchObject({ kind: 'finished' });
  }

  it('stays for the next query, but runs no code of a user', async () => {
    await query('a');
    pool.release('a');
    await eventually('a spare beside the first executor', () => executors().length === 2);
    await run(['fine'], { job: 'b' });
    // Job b keeps the spare. So the next job needs a new executor, and a query needs none.
    await run(['fine'], { job: 'c' });
    const before = executors();
    expect(before).toHaveLength(3);
    await query('d');
    expect(executors()).toEqual(before);
  });

  it.each<[string, Options]>([
    ['has seen a token', { token: 'job:secret' }],
    ['holds more than half of its limit', { limits: { memoryMb: 130 } }],
  ])('ends with its job if it %s', async (_, options) => {
    await query('a', options);
    const [first = ''] = executors();
    pool.release('a');
    await eventually('the executor to end', () => !executors().includes(first));
  });
});

it.each([
  ['reads on with keys for S3 that the worker has renewed', 'by itself', { counters: { 'map-input-records': 1 } }],
  ['has its worker renew keys that S3 refuses', 'on demand', { counters: { 'map-input-records': 1 } }],
  ['learns why its worker gets no new keys', 'never', { failure: { message: containing('provider is down') } }],
])('a running attempt %s', async (_, renews, expected) => {
  let sessionToken = 'first';
  const server = createServer(({ headers }, response) => {
    if (renews === 'by itself') sessionToken = 'second';
    if (headers['x-amz-security-token'] === 'second')
      response.writeHead(200, { etag: 'v', 'content-length': 4 }).end('fine');
    else response.writeHead(400).end('<Error><Code>ExpiredToken</Code></Error>');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  open({
    s3Access: (refused) => {
      if (refused !== undefined && renews === 'never') throw new Error('the provider is down');
      if (refused?.sessionToken === 'first') sessionToken = 'second';
      return { endpoint, region: 'r', virtualHosts: false, accessKeyId: 'i', secretAccessKey: 's', sessionToken };
    },
  });
  const ranges = [{ document: Buffer.from('key'), start: 0, end: 4, stamp: '4 v' }];
  const end = await run([], { split: { kind: 'files', folder: Buffer.from('s3://bucket/'), ranges } });
  server.close().closeAllConnections();
  expect(end).toMatchObject(expected);
});

describe('a worker with little memory', () => {
  it('lets the kernel end an executor first', async () => {
    const { log } = await run(['pid']);
    expect(Number(readFileSync(`/proc/${Number(log)}/oom_score_adj`, 'utf8'))).toBe(1_000);
  });

  it('stops a task that needs more than the worker has, whatever its job allows', async () => {
    open({ executorsMb: 200 });
    expect(await run(['buffers'], { limits: { memoryMb: 4_096 } })).toMatchObject({
      failure: { message: containing('more than 200 MB of memory; its worker has no more') },
    });
  });

  it('runs large tasks one after the other, and ends idle executors to make room', async () => {
    open({ slots: 2, executorsMb: 512 });
    const limits = { memoryMb: 500 };
    const executors: ReturnType<typeof seen>[] = [];
    const print = (pid: string): void => void executors.push(seen(Number(pid)));
    const both = Promise.all([run(['pid'], { job: 'a', limits, print }), run(['pid'], { job: 'b', limits })]);
    expect([pool.busy, pool.queued]).toEqual([1, 1]);
    const [first, second] = await both;
    expect([first.kind, second.kind]).toEqual(['finished', 'finished']);
    await eventually('the idle executor to end', () => !isAlive(executors[0]!));
  });
});
