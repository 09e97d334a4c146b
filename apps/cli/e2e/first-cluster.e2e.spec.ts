import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, finished, msUntilGone, descendantsOf, whereInstalled, WORKSPACE } from '@synod/harness';
import { addressOf, fixedPorts, loadOrCreatePlan, loadPlan, planCluster, SHOWN_SHARDS } from '@synod/launcher';
import { SERVICES } from '@synod/metadata';
import { blocks, runCommands } from './guide-commands';
import { Place } from './test-cluster';
import { steadyLines, tourSteps } from './tour';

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
  // The services continue a cluster that has ports of its own, and more than one process only where the tour needs a quorum.
  const shape = {
    consensus: 3,
    'storage-shard': 3,
    'txn-coordinator': 1,
    'mapreduce-master': 1,
    'mapreduce-worker': 1,
  };
  const plan = { ...planCluster(shape, fixedPorts(place.portBase)), shards: SHOWN_SHARDS };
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

/** Returns the values of the lines with a label, below the announcements of the services. */
function announced(label: string): string[] {
  return [...printed.matchAll(new RegExp(`^  ${label} +(.*)$`, 'gm'))].map(([, value = '']) => value);
}

it('Nx prints the ports and the logs of each service', async () => {
  await eventually('all announcements', () => announced('try').length === SERVICES.length);
  const plan = await loadPlan(path.join(repository, '.synod'));
  expect(
    announced('gRPC')
      .flatMap((line) => line.split(' '))
      .sort(),
  ).toEqual(plan?.processes.map(addressOf).sort());
  const files = await run(`ls ${announced('logs').join(' ')}`);
  expect(files.trim().split('\n').sort()).toEqual(plan?.processes.map(({ id }) => `.synod/logs/${id}.log`).sort());
});

it('Nx prints the elections, and no lines of the logs', async () => {
  const elections = [
    /^consensus-\d leads consensus \(ballot \d+\.\S+\)$/m,
    /^storage-shard-\d leads shard-\d+ \(ballot /m,
    /^mapreduce-master-1 leads the masters \(epoch \d+\)$/m,
  ];
  await eventually('the elections', () => elections.every((line) => line.test(printed)));
  expect(printed).not.toContain('"level"');
});

whereInstalled('grpcurl', 'the grpcurl lines that Nx prints', () => {
  it('work as they stand, and Nx prints their traced steps', async () => {
    expect(announced('try')).toHaveLength(SERVICES.length);
    for (const line of announced('try')) {
      const { code, output } = await finished('sh', ['-c', line]);
      expect({ line, code, output }).toMatchObject({ code: 0, output: expect.stringMatching(/^\{/) as unknown });
    }
    for (const node of ['consensus-1', 'txn-coordinator-1', 'storage-shard-\\d']) {
      const step = new RegExp(`^${node} \\[hello\\] .+ \\([\\d.]+ ms\\)$`, 'm');
      await eventually(`a step of ${node}`, () => step.test(printed));
    }
  });
});

whereInstalled('grpcurl', 'the tour', () => {
  const steps = tourSteps();
  // A busy machine may need longer for an election than the pause that the page gives it.
  const electionEnded = `until grpcurl -plaintext -max-time 2 -d '{"key":"AA=="}' 127.0.0.1:2379 etcdserverpb.KV/Range >/dev/null; do :; done`;

  it('has seven steps with an output', () => expect(steps).toHaveLength(7));

  it.each(steps)('step %# prints what the page shows', async ({ commands, shown }) => {
    // A person goes on after the transfer that aborts.
    const output = await run(`set +e; exec 2>&1\n${commands.replace('sleep 3', electionEnded)}`);
    const lines = steadyLines(output);
    expect({ missing: steadyLines(shown).filter((line) => !lines.includes(line)), output }).toEqual({
      missing: [],
      output,
    });
  });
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
