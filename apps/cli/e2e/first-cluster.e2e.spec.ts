import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, msUntilGone, descendantsOf, whereInstalled, WORKSPACE } from '@synod/harness';
import { fixedPorts, loadOrCreatePlan, planCluster } from '@synod/launcher';
import { blocks, runCommands } from './guide-commands';
import { Place } from './test-cluster';

let place: Place;
/** Path of the scratch copy of the repository, where the guide's commands run. */
let repository: string;
let nx: ChildProcess;
let printed = '';

const run = (commands: string): Promise<string> => runCommands(place, repository, commands);

beforeAll(async () => {
  place = await Place.find();
  repository = path.join(place.folder, 'synod');
  const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: WORKSPACE });
  for (const file of files.toString().trim().split('\n')) {
    cpSync(path.join(WORKSPACE, file), path.join(repository, file), { recursive: true });
  }
  symlinkSync(path.join(WORKSPACE, 'node_modules'), path.join(repository, 'node_modules'));
  // The services continue a cluster that has ports of its own, and only one process of each service.
  const shape = {
    consensus: 1,
    'storage-shard': 1,
    'txn-coordinator': 1,
    'mapreduce-master': 1,
    'mapreduce-worker': 1,
  };
  const plan = planCluster(shape, fixedPorts(place.portBase));
  await loadOrCreatePlan(path.join(repository, '.synod'), () => Promise.resolve(plan));

  const [command = ''] = blocks('The same cluster from Nx');
  nx = spawn('sh', ['-c', `exec ${command}`], {
    cwd: repository,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true, // A process group of its own, as on a terminal.
  });
  for (const output of [nx.stdout, nx.stderr]) output?.on('data', (text: Buffer) => (printed += text.toString()));
  await eventually('the five services and the console to be ready', () => {
    if (nx.exitCode !== null) throw new Error(`${command} ended: ${printed}`);
    return printed.match(/^.* ready$/gm)?.length === 6;
  }).catch((cause: unknown) => {
    throw new Error(`${command} printed:\n${printed}`, { cause });
  });
});

afterAll(async () => {
  const all = descendantsOf(nx.pid ?? 0);
  // Ctrl-C on a terminal sends the signal to all processes of the group.
  process.kill(-(nx.pid ?? 0), 'SIGINT');
  await msUntilGone(all);
  // A process that began after the list was made, such as a worker's executor, may end a moment after its parent.
  await eventually('the end of all processes of the cluster', () => place.processes().length === 0);
  await place.remove();
});

it('Nx prints the address of the console, which serves its page', async () => {
  const [address = ''] = /http:\S+(?= ready)/.exec(printed) ?? [];
  expect(await (await fetch(address)).text()).toContain('<title>Synod');
});

it('the commands for a cluster of your own', async () => {
  const [, commands = ''] = blocks('A cluster of your own');
  const output = await run(commands);
  expect(output).toContain('greeting\thello\n');
  expect(output).toContain('account/alice\t90\n');
  const [job = ''] = blocks('A cluster of your own', 'ts');
  writeFileSync(path.join(repository, 'longest.ts'), job);
  await run(blocks('A cluster of your own')[2] ?? '');
});

it('the grpcurl commands, with buf', async () => {
  const commands = blocks('Any gRPC client')[0]?.trim().split('\n') ?? [];
  expect(commands).toHaveLength(5);
  for (const command of commands) {
    const [, data = '', address = '', method = ''] = /^grpcurl -plaintext -d (\S+) (\S+) (\S+)$/.exec(command) ?? [];
    await run(
      `node_modules/.bin/buf curl --protocol grpc --http2-prior-knowledge -d ${data} http://${address}/${method}`,
    );
  }
});

whereInstalled('grpcurl', 'the grpcurl commands of the guide', () => {
  it('work as they stand', async () => {
    expect(await run(blocks('Any gRPC client')[0] ?? '')).toContain('"header"');
    expect(await run('grpcurl -plaintext 127.0.0.1:2500 list')).toContain('synod.storage.v1.Storage');
  });
});

whereInstalled('etcdctl', 'the etcdctl commands of the guide', () => {
  it('work as they stand', async () => {
    const commands =
      blocks('etcdctl')[0]
        ?.split('\n')
        .filter((line) => !line.includes('watch')) ?? [];
    expect(await run(commands.join('\n'))).toContain('mine');
  });
});
