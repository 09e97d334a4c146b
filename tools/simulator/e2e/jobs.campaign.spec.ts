import { readFileSync } from 'node:fs';
import path from 'node:path';
import { descendantsOf, msUntilGone, seen } from '@synod/harness';
import { DAMAGES, FAULTS, runFilesIn, signalAll } from './jobs/faults';
import { JobCluster, type Output, type ProgramName } from './jobs/job-cluster';
import { RECORDS } from './jobs/programs';

let cluster: JobCluster;
beforeAll(async () => void (cluster = await JobCluster.start()));
beforeEach(() => cluster.reset());
afterAll(() => cluster.remove());

interface Phase {
  readonly program: ProgramName;
  readonly output: Output;
  readonly maps?: number;
  readonly reducers?: number;
  /**
   * Point in the job at which the fault is injected. `at the gate` means that the test has paused a task in the middle of its work.
   * The phases `submitted` and `reduces done` last only milliseconds, so a fault aimed at them may arrive slightly late.
   */
  readonly moment: 'submitted' | 'at the gate' | 'in the shuffle' | 'reduces done';
}

const PHASES: Readonly<Record<string, Phase>> = {
  planning: { program: 'gatedMap', output: 'store', moment: 'submitted' },
  'a map': { program: 'gatedMap', output: 'folder', moment: 'at the gate' },
  'a spill': { program: 'gatedSpill', output: 'folder', maps: 1, moment: 'at the gate' },
  'the shuffle': { program: 'gatedShuffle', output: 'store', moment: 'in the shuffle' },
  'a merge': { program: 'gatedMerge', output: 'folder', reducers: 1, moment: 'at the gate' },
  'a reduce into a folder': { program: 'gatedReduce', output: 'folder', moment: 'at the gate' },
  'a reduce into the store': { program: 'gatedReduce', output: 'store', moment: 'at the gate' },
  'a backfill': { program: 'gatedBackfill', output: 'store', maps: 2, moment: 'at the gate' },
  'the commit': { program: 'gatedReduce', output: 'folder', moment: 'reduces done' },
};

describe.each(Object.entries(PHASES))('during %s, a job survives', (_, { program, output, moment, ...sizes }) => {
  it.each(Object.keys(FAULTS))('%s', async (fault) => {
    const { processes, machines } = cluster;
    const [consensusLeader, shardLeader] = [
      await processes.victim('consensus'),
      await processes.victim('storage-shard'),
    ];
    const id = await cluster.submit(program, output, sizes);
    const gate = moment === 'submitted' ? undefined : await cluster.atGate();
    const executors = gate === undefined ? [] : [seen(gate.executor)];
    const worker = processes.all('mapreduce-worker').find(({ pid }) => pid === (gate?.worker ?? pid))!;
    if (moment === 'in the shuffle') await cluster.inShuffle(id);
    else if (moment !== 'at the gate') cluster.openGate();
    const before = await cluster.until(id, ({ state }) => moment !== 'reduces done' || state !== 'JOB_STATE_REDUCING');
    const master = processes.all().find((each) => each.id === before.master)!;

    await FAULTS[fault]!({ processes, machines, master, worker, consensusLeader, shardLeader });
    cluster.openGate();
    const job = await cluster.until(id);
    // Frozen executors wake before their worker, which would kill them at once.
    signalAll(descendantsOf(worker.pid), 'SIGCONT');
    await cluster.expectExact(job);

    await cluster.heal();
    await msUntilGone(executors);
    await cluster.expectClean(id);
    await cluster.expectExact(await cluster.until(id));
    if (moment === 'in the shuffle' && fault === 'a cut between the workers')
      expect(job.lastFault).toContain('worker 127.0.0.1');
    if (fault === 'a jump of two clocks') expect(job.mapsRerun).toBe(0);
    if (moment !== 'at the gate') return;
    if (fault === 'a cut around the master') expect(job.master).not.toBe(master.id);
    if (/killed (executors|worker)/.test(fault)) expect(job.lastFault).toContain(worker.id);
    if (/(killed|frozen|around the) master/.test(fault)) expect(job).toMatchObject({ mapsRerun: 0, machineFaults: 0 });
  });
});

it.each([
  ['a map', 'EROFS'],
  ['a map', 'ENOSPC'],
  ['a spill', 'ENOSPC'],
  ['a merge', 'ENOSPC'],
  ['a reduce into a folder', 'ENOSPC'],
] as const)('if all disks fail in %s, a job shows %s and waits for the repair', async (phase, code) => {
  const { program, output, ...sizes } = PHASES[phase]!;
  const id = await cluster.submit(program, output, sizes);
  await cluster.atGate();
  for (const worker of cluster.processes.all('mapreduce-worker')) cluster.machines.failWrites(worker.id, code);
  cluster.openGate();
  await cluster.until(id, ({ machineFaults, lastFault }) => machineFaults > 2 && lastFault.includes(code));
  await cluster.heal();
  await cluster.expectExact(await cluster.until(id));
  await cluster.expectClean(id);
});

it.each(Object.keys(DAMAGES))('a map runs again if its output is %s', async (damage) => {
  const id = await cluster.submit('gatedMap', 'folder');
  await cluster.until(id, ({ maps }) => maps !== null && maps.completed > 0);
  for (const file of cluster.jobFolders(id).flatMap(runFilesIn)) DAMAGES[damage]!(file);
  cluster.openGate();
  const job = await cluster.until(id);
  await cluster.expectExact(job);
  expect(job.mapsRerun).toBeGreaterThan(0);
  await cluster.expectClean(id);
});

it('an executor that has not heard of a cancellation writes nothing more', async () => {
  const id = await cluster.submit('gatedBackfill', 'store', { maps: 1 });
  const { executor, worker } = await cluster.atGate();
  const zombie = seen(executor);
  signalAll([{ pid: worker }], 'SIGSTOP');
  await cluster.cancel(id);
  const job = await cluster.until(id);
  const written = await cluster.results(job);
  expect(written.length).toBeGreaterThan(0);
  cluster.openGate();
  // The zombie runs for as long as a whole further job takes.
  await cluster.expectExact(await cluster.until(await cluster.submit('gatedBackfill', 'store')));
  await cluster.processes.heal();
  await msUntilGone([zombie]);
  expect((await cluster.results(job)).length).toBe(written.length);
  await cluster.expectClean(id);
});

it('a job reads its snapshot although the rows change and the map runs again', async () => {
  const { kv } = cluster.client;
  const id = await cluster.submit('gatedMap', 'folder', { maps: 1 });
  const { executor } = await cluster.atGate();
  await Promise.all([kv.delete('in/1'), kv.put('in/2', 'changed'), kv.put('in/new', 'new')]);
  signalAll([{ pid: executor }], 'SIGKILL');
  cluster.openGate();
  const job = await cluster.until(id);
  await Promise.all([kv.put('in/1', '1'), kv.put('in/2', '2'), kv.delete('in/new')]);
  await cluster.expectExact(job);
});

// Source: MIT 6.5840, lab 1, test-mr.sh. Every test covers the case "early exit": it reads the output as soon as the job has ended.
describe('the cases of the MIT lab:', () => {
  it.each([
    ['WORDCOUNT', (word: number) => `${word}\t1`],
    ['INDEX', (word: number) => `${word}\tin/${word}`],
  ] as const)('%s equals a sequential run', async (program, lineOf) => {
    const job = await cluster.until(await cluster.submit(program, 'store'));
    expect(await cluster.results(job)).toEqual(Array.from({ length: RECORDS }, (_, word) => lineOf(word)).sort());
  });

  it('maps run in parallel, and so do reduces', async () => {
    await cluster.expectExact(await cluster.until(await cluster.submit('parallel', 'folder')));
  });

  it('without faults, each record is mapped once', async () => {
    await cluster.expectExact(await cluster.until(await cluster.submit('counted', 'folder')));
    expect(readFileSync(path.join(cluster.signals, 'calls'))).toHaveLength(RECORDS);
  });

  it.each(['folder', 'store'] as const)(
    'executors that crash and stall at random leave an exact %s',
    async (output) => {
      const id = await cluster.submit('crashing', output, { reducers: 8 });
      await cluster.expectExact(await cluster.until(id));
      await cluster.expectClean(id);
    },
  );
});
