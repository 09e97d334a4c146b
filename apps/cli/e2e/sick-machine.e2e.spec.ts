import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '@synod/harness';
import type { Diagnosis } from '../src/doctor/diagnosis';
import type { NodeSummary } from '../src/store/node-summary';
import { Place, type ReadyLine } from './test-cluster';

const SHAPE = ['--consensus', '3', '--storage', '3', '--coordinators', '1', '--masters', '1', '--workers', '1'];
const STALL_MS = 2_000;

let place: Place;
let cluster: ReadyLine;

const synod = (...args: string[]) => place.synod([...args, '--endpoints', cluster.consensus.join()]);

async function storageNodes(): Promise<NodeSummary[]> {
  return (JSON.parse((await synod('node', 'list', '--json')).out.toString()) as { nodes: NodeSummary[] }).nodes;
}

function firstNodeWhere(what: string, holds: (node: NodeSummary) => boolean) {
  return eventually(what, async () => {
    const [first] = await storageNodes();
    return first !== undefined && holds(first) && first;
  });
}

/** Suspends processes half of the time, until `work` has ended. */
async function whileStalling(ids: string[], work: () => Promise<void>): Promise<void> {
  const pids = cluster.processes.filter(({ id }) => ids.includes(id)).map(({ pid }) => pid);
  const ending = new AbortController();
  const stall = async (): Promise<void> => {
    while (!ending.signal.aborted)
      for (const signal of ['SIGSTOP', 'SIGCONT'] as const) {
        for (const pid of pids) process.kill(pid, signal);
        await pause(STALL_MS);
      }
  };
  const stalling = stall();
  await work().finally(() => {
    ending.abort();
    return stalling;
  });
}

beforeAll(async () => {
  place = await Place.find();
  cluster = await place.start([...SHAPE, '--shards', '4']);
});

afterAll(() => place.remove());

it('a cordon takes the oracle and the shards off a machine, and moves no replica', async () => {
  const { replicas } = await firstNodeWhere('a leader', ({ leaders }) => leaders > 0);
  const names = ['consensus-1', 'storage-shard-1'];
  expect(await synod('node', 'cordon', ...names)).toMatchObject({
    code: 0,
    output: expect.stringContaining('nor a shard is led from there') as string,
  });
  expect((await storageNodes())[0]).toMatchObject({ cordoned: true, leaders: 0, replicas });
  expect((await synod('status')).out.toString()).toContain('consensus-1, storage-shard-1 are cordoned');

  expect((await synod('node', 'cordon', ...names)).output).not.toContain('do not stop');
  names.push('storage-shard-2');
  expect((await synod('node', 'cordon', ...names)).output).toContain('do not stop them yet');
  expect((await synod('node', 'uncordon', '127.0.0.1')).err).toContain(`uncordon 127.0.0.1 ${names.join(' ')}`);
  const all = await synod('node', 'cordon', '127.0.0.1');
  expect([all.code, all.err]).toEqual([1, expect.stringContaining('no running member would be left')]);

  expect((await synod('node', 'uncordon', ...names)).code).toBe(0);
  await firstNodeWhere('the return of its shards', ({ cordoned, leaders }) => !cordoned && leaders > 0);
});

it('a machine that is suspended half of the time leads nothing, and the tools name it', async () => {
  await whileStalling(['consensus-1', 'storage-shard-1'], async () => {
    await firstNodeWhere(
      'a sick node without leaderships',
      ({ health, leaders }) => health === 'sick' && leaders === 0,
    );
    await eventually('a failed check', async () => {
      const { code, err } = await synod('status', '--check');
      return code === 1 && /the node consensus-1 keeps stalling; the node storage-shard-1 keeps stalling/.test(err);
    });
    const { findings } = JSON.parse((await synod('doctor', '--json')).out.toString()) as Diagnosis;
    const problems = findings.filter(({ severity }) => severity === 'problem');
    expect(problems.map(({ rule }) => rule)).toEqual(['machine-sick', 'machine-sick']);
  });
  await firstNodeWhere('the return of its shards', ({ health, leaders }) => health === 'up' && leaders > 0);
});
