import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';

async function affectedBy(file: string): Promise<string[]> {
  const args = ['show', 'projects', '--affected', `--files=${file}`, '--json'];
  const { out } = await finished(path.join(WORKSPACE, 'node_modules/.bin/nx'), args, { cwd: WORKSPACE });
  return JSON.parse(out.toString()) as string[];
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
