import { randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { prepareProgram } from '@synod/engine';
import { builtProgram, eventually, freePorts, isAlive, LoggedProcess, seen } from '@synod/harness';
import {
  addressesOf,
  addressOf,
  type ClusterPlan,
  DEFAULT_SHAPE,
  flagsOf,
  listedPorts,
  planCluster,
  portCount,
  type ProcessPlan,
} from '@synod/launcher';
import { type mapreduceV1, required, serviceDefinition } from '@synod/messages';
import { nodeKey, type Service } from '@synod/metadata';
import { GrpcChannels, proveOwner } from '@synod/rpc';
import type { CalledMethod, SynodError } from '@synod/runtime';

const { SubmitJob, GetJob, CancelJob, GetJobLogs } = serviceDefinition('synod.mapreduce.v1.MapReduce');
const { Range } = serviceDefinition('etcdserverpb.KV');
const CALL = { deadlineMs: 30_000 };
const signed = <Request>(address: string, method: CalledMethod<Request, unknown>, request: Request) => ({
  ...CALL,
  metadata: proveOwner(address, method, request),
});
/** Cluster as `synod up` plans it, with its two masters and three workers. These jobs need no coordinator, and no replicas. */
const SHAPE = { ...DEFAULT_SHAPE, consensus: 1, 'storage-shard': 1, 'txn-coordinator': 0 };

let folder: string;
let plan: ClusterPlan;
/** Address of a master, which leads or forwards to the leader. */
let address: string;
const channels = new GrpcChannels();
const nodes = new Map<string, LoggedProcess>();

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-jobs-'));
  writeInput();
  plan = planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE))));
  [address = ''] = addressesOf(plan, 'mapreduce-master');
  await Promise.all(plan.processes.map(({ id }) => start(id)));
});

afterAll(async () => {
  await Promise.all([...nodes.values()].map((node) => node.end('SIGTERM')));
  channels.close();
  rmSync(folder, { recursive: true });
});

/** Starts a node with the flags that `synod up` gives it. */
function launch(node: ProcessPlan, env: Record<string, string> = {}): LoggedProcess {
  const flags = flagsOf(plan, node, pathOf(node.id));
  if (node.service === 'mapreduce-worker') flags.push('--slots', '1');
  return new LoggedProcess(node.id, { program: builtProgram(node.service), flags, env });
}

/** Starts or restarts the node with the given id, and waits until it is ready. */
async function start(id: string, env: Record<string, string> = {}): Promise<void> {
  await nodes.get(id)?.end('SIGKILL');
  const node = launch(
    required(
      plan.processes.find((each) => each.id === id),
      id,
    ),
    env,
  );
  nodes.set(id, node);
  // The workers do not connect to a master with another secret.
  if (env['SYNOD_SECRET_FILE'] === undefined) await node.logged('"message":"ready"');
}

const nodesOf = (service: Service): [string, LoggedProcess][] => [...nodes].filter(([id]) => id.startsWith(service));

/** Writes a few hundred documents of pseudo-random words. The documents are the same in every run, and some have unusual names or contents. */
function writeInput(): void {
  let state = 42;
  const below = (bound: number): number => (state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0) % bound;
  for (let at = 0; at < 120; at++) {
    const words = Array.from(
      { length: 2_000 },
      () => `w${Math.floor(3_000 / (1 + below(3_000)))}${at % 7 === 0 ? 'é' : ''}`,
    );
    const file = path.join(folder, 'in', `sub${at % 3}`, `d${at},.txt`);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, words.map((word, index) => word + (index % 11 === 0 ? '\r\n' : ' ')).join(''));
  }
  writeFileSync(path.join(folder, 'in', 'empty'), '');
  writeFileSync(path.join(folder, 'in', 'bytes'), Buffer.from([0xff, 0, 0x20, 0xfe, 0x0a, 0xff, 0]));
}

/** Computes the expected output in the simplest way, without splits and partitions. */
function sequential(program: 'wordcount' | 'index'): string[] {
  const counts = new Map<string, number>();
  const holders = new Map<string, Set<string>>();
  for (const entry of readdirSync(path.join(folder, 'in'), { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = path.join(entry.parentPath, entry.name);
    const name = path.relative(path.join(folder, 'in'), file).replaceAll(',', '%2C');
    for (const word of readFileSync(file, 'latin1').split(/[\t\n\v\f\r ]+/)) {
      if (word === '') continue;
      counts.set(word, (counts.get(word) ?? 0) + 1);
      holders.set(word, (holders.get(word) ?? new Set()).add(name));
    }
  }
  if (program === 'wordcount') return [...counts].map(([word, count]) => `${word}\t${count}`).sort();
  return [...holders].map(([word, names]) => `${word}\t${[...names].sort().join(',')}`).sort();
}

/** Returns the lines of all output files of a job. Fails if the lines of a file are not sorted. */
function outputOf(output: string): string[] {
  return readdirSync(output).flatMap((part) => {
    const lines = readFileSync(path.join(output, part), 'latin1').split('\n').slice(0, -1);
    expect(lines).toEqual([...lines].sort());
    return lines;
  });
}

type Job = mapreduceV1.Job__Output;

/** Submits a job whose output folder has the given name, and returns the job's id. */
async function submit(name: string, change: mapreduceV1.JobSpec): Promise<string> {
  const spec = { files: { glob: pathOf('in/**') }, output: pathOf(name), reducers: 3, splitBytes: 16_384, ...change };
  const request = { requestId: randomUUID(), spec };
  return (await channels.callUnary(address, SubmitJob, request, signed(address, SubmitJob, request))).jobId;
}

function until(jobId: string, holds: (job: Job) => boolean): Promise<Job> {
  return eventually(`${jobId} to fulfil ${String(holds)}`, async () => {
    // The call fails while the master is down, or no master leads.
    const answer = await channels
      .callUnary(address, GetJob, { jobId }, signed(address, GetJob, { jobId }))
      .catch(() => undefined);
    const job = answer && required(answer.job, 'job');
    return job !== undefined && holds(job) && job;
  });
}

/** Waits until a job has ended, its staging folder is gone, and all running workers have removed its files. */
async function ended(jobId: string): Promise<Job> {
  const job = await until(jobId, ({ state }) => /SUCCEEDED|FAILED|CANCELLED/.test(state));
  const scratches = nodesOf('mapreduce-worker').flatMap(([name, { runs }]) =>
    runs ? pathOf(`${name}/scratch/${jobId}`) : [],
  );
  await eventually(
    'nothing left of the job',
    () => !scratches.some(existsSync) && !readdirSync(folder).some((name) => name.includes(jobId)),
  );
  return job;
}

const pathOf = (name: string): string => path.join(folder, name);
const linesOf = (name: string): string[] =>
  existsSync(pathOf(name)) ? readFileSync(pathOf(name), 'utf8').split('\n').slice(0, -1) : [];
const DIGITS = ['0', '1', '2', '3', '4', '5'];

/**
 * Submits a job that counts the `DIGITS`, with one map task for each digit. Each call of `map` adds a line to the file `<name>.calls`.
 * @param code statements on line 2 of the program, inside `map`. `await gate()` waits until the test calls `openGate`.
 */
async function submitDigits(name: string, code: string, options = ''): Promise<string> {
  writeFileSync(pathOf('digits'), DIGITS.map((digit) => `${digit.padEnd(1_023)}\n`).join(''));
  writeFileSync(
    pathOf('tools.ts'),
    `import { appendFileSync, existsSync } from 'node:fs';
     const base: string = ${JSON.stringify(pathOf(name))};
     export const note = (kind: string, line: unknown) => appendFileSync(base + '.' + kind, line + '\\n');
     export async function gate() { while (!existsSync(base + '.gate')) await new Promise((go) => setTimeout(go, 10)); }`,
  );
  writeFileSync(
    pathOf(`${name}.ts`),
    `import { defineJob } from 'synod/jobs'; import { gate, note } from './tools';
     async function map({ value, emit, count }) { const n = Number(value); note('calls', n); emit(String(n), 1); count('seen'); ${code} }
     export default defineJob({ map, reduce: 'sum', ${options} });`,
  );
  const { bundle, settings } = await prepareProgram(pathOf(`${name}.ts`));
  return submit(name, {
    user: { name, bundle },
    settings: JSON.stringify(settings),
    files: { glob: pathOf('digits') },
    splitBytes: 1_024,
  });
}

/** Submits a job, and waits until three maps have finished and another map is blocked in `gate()`. */
async function halfWay(name: string, code = ''): Promise<Job> {
  const jobId = await submitDigits(name, `${code} if (n >= 3) { note("pids", process.pid); await gate(); }`);
  return until(jobId, ({ maps }) => maps?.completed === 3 && linesOf(`${name}.pids`).length > 0);
}

const openGate = (name: string): void => writeFileSync(pathOf(`${name}.gate`), '');
const holderOf = (job: Job): string => job.workers.find((worker) => worker.unfetchedMapOutputs > 0)?.nodeId ?? '';

/** Checks that a job started by `submitDigits` finishes with the expected output and counter, and without any failure in user code. */
async function unharmed({ jobId, output }: Job, ...furtherLines: string[]): Promise<Job> {
  const job = await ended(jobId);
  expect(job).toMatchObject({ reason: '', counters: { seen: '6' }, maps: { failures: 0 }, reduces: { failures: 0 } });
  expect(outputOf(output).sort()).toEqual([...DIGITS.map((digit) => `${digit}\t1`), ...furtherLines]);
  return job;
}

describe('a job on three workers', () => {
  it.each([
    ['wordcount', 'BUILT_IN_PROGRAM_WORDCOUNT'],
    ['index', 'BUILT_IN_PROGRAM_INDEX'],
  ] as const)('%s gives what a sequential program gives', async (program, builtIn) => {
    const job = await ended(await submit(program, { builtIn, settings: '{"words":"whitespace"}' }));
    expect(outputOf(pathOf(program)).sort()).toEqual(sequential(program));
    expect(job).toMatchObject({ mapsRerun: 0, counters: { 'map-input-bytes': job.inputBytes } });
  });

  it('writes every part if there are more reducers than keys', async () => {
    writeFileSync(pathOf('one-word'), 'word');
    const spec = { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', files: { glob: pathOf('one-word') }, reducers: 5 } as const;
    const { output } = await ended(await submit('sparse', spec));
    expect([readdirSync(output).length, outputOf(output)]).toEqual([5, ['word\t1']]);
  });

  it('survives kill -9 of the leading master under its standby, and repeats no call', async () => {
    const job = await halfWay('master');
    const standby = required(
      plan.processes.find(({ service, id }) => service === 'mapreduce-master' && id !== job.master),
      'standby',
    );
    await required(nodes.get(job.master), 'leader').end('SIGKILL');
    openGate('master');
    address = addressOf(standby);
    expect(await unharmed(job)).toMatchObject({ master: standby.id, epoch: String(Number(job.epoch) + 1) });
    expect(linesOf('master.calls').sort()).toEqual(DIGITS);
    await start(job.master);
  });

  it('survives kill -9 of all masters, and repeats no call', async () => {
    const job = await halfWay('masters');
    const masters = nodesOf('mapreduce-master');
    await Promise.all(masters.map(([, master]) => master.end('SIGKILL')));
    openGate('masters');
    await Promise.all([...masters.map(([id]) => start(id)), unharmed(job)]);
    expect(linesOf('masters.calls').sort()).toEqual(DIGITS);
  });

  it('survives kill -9 of an executor, and shows the cause', async () => {
    const job = await halfWay('executor');
    process.kill(Number(linesOf('executor.pids')[0]), 'SIGKILL');
    openGate('executor');
    expect((await unharmed(job)).lastFault).toContain('killed by SIGKILL');
  });

  it('survives kill -9 of a worker that holds finished output', async () => {
    const job = await halfWay('worker');
    await nodes.get(holderOf(job))?.end('SIGKILL');
    openGate('worker');
    expect((await unharmed(job)).mapsRerun).toBeGreaterThan(0);
    for (const [, master] of nodesOf('mapreduce-master')) expect(master.log).not.toContain('it was silent');
    await start(holderOf(job));
  });

  it('survives the shutdown of a worker, which removes its files', async () => {
    const job = await halfWay('shutdown');
    await nodes.get(holderOf(job))?.end('SIGTERM');
    openGate('shutdown');
    expect(existsSync(pathOf(`${holderOf(job)}/scratch`))).toBe(false);
    await Promise.all([unharmed(job), start(holderOf(job))]);
  });

  it('survives a worker that is paused beyond its session and then returns', async () => {
    const job = await halfWay('zombie');
    const zombie = nodes.get(holderOf(job));
    zombie?.signal('SIGSTOP');
    // Usually the session times out. On a busy machine the master's ticks are late, and an unanswered ping breaks the connection first.
    await until(job.jobId, ({ mapsRerun }) => mapsRerun > 0).finally(() => zombie?.signal('SIGCONT'));
    openGate('zombie');
    await unharmed(job);
  });

  it("survives the loss of a worker's map outputs and program", async () => {
    // Only a large map output has a file.
    const job = await halfWay('deleted', 'emit("x".repeat(20_000), 1);');
    rmSync(pathOf(`${holderOf(job)}/scratch/${job.jobId}`), { recursive: true });
    openGate('deleted');
    expect((await unharmed(job, `${'x'.repeat(20_000)}\t6`)).mapsRerun).toBeGreaterThan(0);
  });
});

it('masters that have lost the secret name the remedy, and keep the jobs for its return', async () => {
  const job = await halfWay('secret');
  const masters = nodesOf('mapreduce-master');
  await Promise.all(masters.map(([, node]) => node.end('SIGKILL')));
  await Promise.all(masters.map(([id]) => start(id, { SYNOD_SECRET_FILE: pathOf('new-secret') })));
  const answer = () =>
    channels
      .callUnary(address, GetJob, { jobId: job.jobId }, CALL)
      .catch((error: SynodError) => !['unavailable', 'not-leader'].includes(error.kind) && error);
  expect(await eventually('an answer', answer)).toMatchObject({
    kind: 'failed-precondition',
    message: expect.stringContaining(
      `such as ${job.jobId}, under a secret other than ${pathOf('new-secret')}`,
    ) as string,
  });
  // A worker with the new secret becomes ready, so that a launcher does not wait for ever.
  const [client = 0, http = 0] = await freePorts(2);
  const worker = launch(
    { service: 'mapreduce-worker', id: 'renewed', ports: { client, http } },
    { SYNOD_SECRET_FILE: pathOf('new-secret') },
  );
  await worker.logged('"message":"ready"').finally(() => worker.end('SIGTERM'));
  await Promise.all(masters.map(([id]) => start(id)));
  openGate('secret');
  await unharmed(job);
});

describe('a link that appears after the plan', () => {
  // A data folder is closed, also inside a job folder.
  const closed = (): string => pathOf('mapreduce-master-1');

  it('lets no worker read outside the job folders', async () => {
    const swap = `if (!fs.lstatSync(digits).isSymbolicLink()) { fs.symlinkSync(${JSON.stringify(`${closed()}/VERSION`)}, digits + n); fs.renameSync(digits + n, digits); }`;
    const jobId = await submitDigits(
      'read-link',
      `const fs = require('node:fs'), digits = ${JSON.stringify(pathOf('digits'))}; ${swap}`,
    );
    const { reason } = await ended(jobId).finally(() => rmSync(pathOf('digits')));
    expect(reason).toContain('leads out of the job folders');
  });

  it('lets no worker write there', async () => {
    const jobId = await submitDigits('write-link', 'await gate();');
    await eventually('a map to begin', () => linesOf('write-link.calls').length > 0);
    const staging = pathOf(`.write-link.synod-${jobId}`);
    renameSync(staging, pathOf('former-staging'));
    symlinkSync(closed(), staging);
    const before = readdirSync(closed());
    openGate('write-link');
    expect((await ended(jobId)).reason).toContain('leads out of the job folders');
    expect(readdirSync(closed())).toEqual(before);
  });
});

describe('a program that misbehaves', () => {
  it('fails after one repeat, with the record, the line and its console output', async () => {
    const jobId = await submitDigits('throws', 'if (n === 4) { console.log("at", n); throw new Error("oh no"); }');
    expect(await ended(jobId)).toMatchObject({
      reason: expect.stringMatching(/failed 2 times: .* Error: oh no \(.*throws\.ts:2:/) as string,
      badRecord: { document: 'digits', offset: '4096' },
    });
    const texts: string[] = [];
    for await (const { log } of channels.callServerStream(
      address,
      GetJobLogs,
      { jobId },
      signed(address, GetJobLogs, { jobId }),
    ))
      texts.push(log?.text ?? '');
    expect(texts).toEqual(['at 4\n', 'at 4\n']);
  });

  it('fails and names the split if a repeated map gives other pairs', async () => {
    const jobId = await submitDigits('random', 'emit("r".repeat(50_000), Math.random()); if (n === 5) await gate();');
    const job = await until(jobId, ({ maps }) => (maps?.completed ?? 0) > 0);
    const scratch = pathOf(`${holderOf(job)}/scratch/${jobId}`);
    for (const name of readdirSync(scratch)) if (name.endsWith('.run')) rmSync(path.join(scratch, name));
    openGate('random');
    expect((await ended(jobId)).reason).toMatch(/^map is not deterministic: two attempts at .*digits/);
  });

  it('goes on without the records that hang or exit, if the job skips errors', async () => {
    const code = 'if (n === 0) for (;;); if (n === 1) process.exit(1);';
    const job = await ended(await submitDigits('skips', code, 'onError: "skip", limits: { recordSeconds: 0.2 }'));
    expect(job).toMatchObject({ reason: '', skipped: 2, counters: { seen: '4' } });
    expect(outputOf(job.output).sort()).toEqual(DIGITS.slice(2).map((digit) => `${digit}\t1`));
  });

  it('ends with its children, even in an endless loop, when its worker is killed or its job is cancelled', async () => {
    const child = 'require("node:child_process").spawn("sleep", ["600"], { detached: true }).pid';
    const jobId = await submitDigits(
      'loop',
      `for (const pid of [process.pid, ${child}]) note(process.ppid, pid); for (;;);`,
    );
    const familyOn = (worker: string) =>
      eventually(`an executor of ${worker} to loop`, () => {
        const family = linesOf(`loop.${nodes.get(worker)?.pid}`).flatMap((pid) => seen(Number(pid)) ?? []);
        return family.length === 2 && family;
      });
    const [cancelled, orphans] = await Promise.all([familyOn('mapreduce-worker-1'), familyOn('mapreduce-worker-3')]);
    await nodes.get('mapreduce-worker-3')?.end('SIGKILL');
    await eventually('the orphans to end', () => !orphans.some(isAlive));
    await channels.callUnary(address, CancelJob, { jobId }, signed(address, CancelJob, { jobId }));
    await eventually('the cancelled processes to end', () => !cancelled.some(isAlive));
    await ended(jobId);
  });
});

describe('the master refuses', () => {
  it.each([
    [
      'an output that exists',
      () => ({ output: pathOf('in') }),
      'already-exists',
      /in exists; remove it or choose another/,
    ],
    [
      'a missing input',
      () => ({ files: { glob: pathOf('nowhere/*') } }),
      'not-found',
      /there is no folder .*nowhere\//,
    ],
  ])('%s', async (_, change, kind, message) => {
    await expect(submit('refused', { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', ...change() })).rejects.toMatchObject({
      kind,
      message: expect.stringMatching(message) as string,
    });
  });
});

it.each(['mapreduce-master', 'mapreduce-worker'] as const)(
  'a %s with the folder of another cluster ends, and never enters the registry',
  async (service) => {
    const id = `foreign-${service}`;
    const [client = 0, http = 0] = await freePorts(2);
    const version = JSON.parse(readFileSync(pathOf(`${service}-1/VERSION`), 'utf8')) as object;
    mkdirSync(pathOf(id));
    writeFileSync(pathOf(`${id}/VERSION`), JSON.stringify({ ...version, nodeId: id, clusterId: 'c0ffee' }));
    const node = launch({ service, id, ports: { client, http } });
    expect(await node.ended()).toBe(1);
    expect(node.log).toContain('belongs to cluster c0ffee');
    // A failed process revokes no lease, so an entry would still be there.
    const [consensus = ''] = addressesOf(plan, 'consensus');
    const registered = async (nodeId: string): Promise<number> =>
      (await channels.callUnary(consensus, Range, { key: nodeKey(service, nodeId) }, CALL)).kvs.length;
    expect([await registered(id), await registered(`${service}-1`)]).toEqual([0, 1]);
  },
);
