import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';

async function affectedBy(file: string): Promise<string[]> {
  const args = ['show', 'projects', '--affected', `--files=${file}`, '--json'];
  const { out } = await finished(path.join(WORKSPACE, 'node_modules/.bin/nx'), args, { cwd: WORKSPACE });
  return JSON.parse(out.toString()) as string[];
}

/** Returns the tasks of the targets `build` and `test` that a change of a file makes Nx run. */
async function tasksAfter(file: string): Promise<string[]> {
  const args = ['affected', '--targets=build,test', `--files=${file}`, '--graph=stdout'];
  const { out } = await finished(path.join(WORKSPACE, 'node_modules/.bin/nx'), args, { cwd: WORKSPACE });
  return Object.keys((JSON.parse(out.toString()) as { tasks: { tasks: object } }).tasks.tasks);
}

it('a change of Paxos affects the services that replicate, and not the other cores', async () => {
  const affected = await affectedBy('libs/algorithms/paxos/src/acceptor.ts');
  expect(affected).toEqual(expect.arrayContaining(['paxos', 'groups', 'consensus', 'storage-shard', 'simulator']));
  expect(affected).not.toContain('mapreduce');
});

it('a change of a proto affects those who use the generated messages', async () => {
  const affected = await affectedBy('protos/synod/peer/v1/peer.proto');
  expect(affected).toEqual(expect.arrayContaining(['contracts', 'messages', 'rpc', 'mapreduce-worker']));
  expect(affected).not.toContain('invariant');
});

it('a change of a document affects the checks of documents, and no service', async () => {
  const affected = await affectedBy('docs/internals/decisions/README.md');
  expect(affected).toContain('workspace');
  expect(affected).not.toContain('consensus');
});

it.each(['apps/consensus/src/node.ts', 'tools/simulator/src/quiet-cluster.ts'])(
  'a change of %s runs the tests in the sim/ folders again, and not the builds of their projects',
  async (file) => {
    const tasks = await tasksAfter(file);
    expect(tasks).toEqual(expect.arrayContaining(['sdk:test', 'storage-shard:test']));
    expect(tasks).not.toContain('sdk:build');
    expect(tasks).not.toContain('storage-shard:build');
  },
);
