// Fast checks that the files in deploy/ fit the programs. `npm run campaign -- deploy` really starts them.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { parse, parseAllDocuments } from 'yaml';
import { WORKSPACE } from '@synod/harness';
import { flagsOf } from '@synod/launcher';
import { type Service, SERVICES } from '@synod/metadata';
import { memoryShareMb } from '@synod/service-kit';
import { readHostOptions, withHostOptions } from '../../apps/cli/src/host/host-options';
import { planHost } from '../../apps/cli/src/host/host-plan';
import { nodesAt } from '../../apps/cli/src/security/node-hosts';
import { readConfig as consensus } from '../../apps/consensus/src/config/config';
import { readConfig as master } from '../../apps/mapreduce-master/src/config';
import { readConfig as worker } from '../../apps/mapreduce-worker/src/config';
import { EXECUTORS_PER_SLOT } from '../../apps/mapreduce-worker/src/pool/executor-pool';
import { limitsOf } from '../../apps/mapreduce-worker/src/pool/limits';
import { readConfig as storage } from '../../apps/storage-shard/src/node/config';
import { readConfig as coordinator } from '../../apps/txn-coordinator/src/config';
import { block } from './e2e/guide';

type Environment = Record<string, string>;

interface Container {
  readonly command: string[];
  readonly env?: { readonly name: string; readonly value?: string }[];
  readonly ports: { readonly containerPort: number }[];
  readonly resources: { readonly requests: { readonly memory: string }; readonly limits?: { readonly memory: string } };
}

interface Pod {
  readonly containers: [Container];
  readonly volumes: { readonly name: string; readonly emptyDir?: { readonly sizeLimit?: string } }[];
}

const READERS = {
  'storage-shard': storage,
  'txn-coordinator': coordinator,
  'mapreduce-master': master,
  'mapreduce-worker': worker,
};

const read = (file: string): string => readFileSync(path.join(WORKSPACE, 'deploy', file), 'utf8');
const [, dataDir = ''] = /SYNOD_DATA_DIR=(\S+)/.exec(read('Containerfile')) ?? [];

/** Gives the arguments to the service's own parser, and returns the addresses that result. */
function start(service: Service, argv: readonly string[], variables: Environment) {
  const sources = { argv, env: { SYNOD_DATA_DIR: dataDir, ...variables } };
  if (service !== 'consensus') {
    const config = READERS[service](sources);
    const listens = [config.listen, 'peerListen' in config ? config.peerListen : [], config.httpListen ?? []].flat();
    return { ...config, listens, members: config.consensus };
  }
  const { clients, peers, http, initialMembers, ...config } = consensus(sources);
  return {
    ...config,
    advertise: clients.advertised[0]?.address,
    listens: [...clients.listeners, ...peers.listeners, ...http].map(({ address }) => address),
    members: initialMembers.map(({ address }) => address.replace(':2380', ':2379')),
  };
}

/** Returns the nodes of `synod certs create --hosts`, with the settings that each must have. */
function expectedNodes(hosts: string) {
  const nodes = nodesAt(hosts).flatMap((node) => (node.kind === 'node' ? node : []));
  const members = nodes.filter(({ role }) => role === 'consensus').map(({ hosts: [host] }) => `${host}:2379`);
  return SERVICES.flatMap((service) =>
    nodes
      .filter(({ role }) => role === service)
      .map(({ name, hosts: [host] }) => {
        const advertise = expect.stringMatching(`^${host}:\\d+$`) as string;
        return { service, name, settings: { nodeId: name, advertise, members, certsDir: '/etc/synod', notes: [] } };
      }),
  );
}

/** Returns the settings of the nodes that a command line of `synod host` starts. */
function startHost(line: string, hostname: string, variables: Environment = {}) {
  expect(line).toMatch(/^synod host /);
  const plan = planHost(readHostOptions(withHostOptions(new Command()).parse(line.split(' '))), hostname);
  return plan.processes.map((node) => start(node.service, flagsOf(plan, node, plan.folder), variables));
}

describe('Compose', () => {
  const { services } = parse(read('compose/compose.yaml'), { merge: true }) as {
    services: Record<string, { command: string; hostname: string; environment: Environment; volumes: string[] }>;
  };

  it.each(Object.keys(services))('bounds the log of %s', (name) => {
    expect(services[name]).toHaveProperty('logging.options.max-size');
  });

  it.each([1, 2, 3])('starts host and worker %i with valid settings, their own disks and their own keys', (number) => {
    const expected = expectedNodes('m1,m2,m3').flatMap(({ name, settings }) =>
      name.endsWith(`-${number}`) ? settings : [],
    );
    const host = services[`m${number}`]!;
    expect(startHost(host.command, host.hostname, host.environment)).toMatchObject(expected.slice(0, -1));
    expect(host.volumes.slice(0, 2)).toEqual([`m${number}:/var/lib/synod`, `m${number}-certs:/etc/synod:ro`]);

    const name = `mapreduce-worker-${number}`;
    const { command, environment, volumes } = services[name]!;
    const [program, ...argv] = command.split(' ');
    expect(program).toBe('synod-mapreduce-worker');
    expect(start('mapreduce-worker', argv, environment)).toMatchObject({
      ...expected.at(-1),
      advertise: `${name}:2900`,
    });
    expect(volumes.slice(0, 2)).toEqual([`${name}:${path.dirname(dataDir)}`, 'mapreduce-worker-certs:/etc/synod:ro']);
  });
});

describe('install.sh', () => {
  let folder: string;
  beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-install-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Runs the script with an `ssh` that unpacks the files of each machine into a folder with the machine's name. */
  function install(hosts: string, ...flags: string[]): void {
    mkdirSync(path.join(folder, 'nodes'));
    const files = nodesAt(hosts).flatMap(({ name }) => [`nodes/${name}.pem`, `nodes/${name}.key`]);
    for (const file of ['ca.pem', ...files]) writeFileSync(path.join(folder, file), '');
    const ssh = '#!/bin/sh\ncase $2 in *set-up.sh) mkdir ${1#root@} && tar -C ${1#root@} -xf - ;; esac\n';
    writeFileSync(path.join(folder, 'ssh'), ssh, { mode: 0o755 });
    const env = { PATH: `${folder}:${process.env['PATH']}`, SYNOD_CERTS_DIR: folder };
    execFileSync(path.join(WORKSPACE, 'deploy/machines/install.sh'), [hosts, ...flags], {
      cwd: folder,
      env,
      stdio: 'pipe',
    });
  }

  function nodesOf(machine: string, unit: string): string[] {
    const [, line = ''] = /^ExecStart=(.*)/m.exec(read('systemd/synod@.service')) ?? [];
    return startHost(line.replace('/etc/synod/%i', path.join(folder, machine, unit)), '').map(({ nodeId }) => nodeId);
  }

  it('gives the units the settings of the manual, and the worker only its own key', () => {
    install('m1,m2,m3');
    expect(readFileSync(path.join(folder, 'm1/host/config.yaml'), 'utf8')).toContain(block('The settings of a unit'));
    expect([...nodesOf('m2', 'host'), ...nodesOf('m2', 'worker')]).toEqual(SERVICES.map((service) => `${service}-2`));
    expect(readdirSync(path.join(folder, 'm2/worker/nodes'))).toEqual([
      'mapreduce-worker-2.key',
      'mapreduce-worker-2.pem',
    ]);
  });

  it.each([
    ['/mnt/vault', 'ReadWritePaths=/mnt/vault\n'],
    ['s3://vault/main', ''],
  ])('gives each machine a follower for %s, and no other unit its key', (place, access) => {
    mkdirSync(path.join(folder, 'users'));
    for (const file of ['backup.pem', 'backup.key', 'root.key']) writeFileSync(path.join(folder, 'users', file), '');
    install('m1,m2,m3', '--backup', place, '--join');
    expect(readFileSync(path.join(folder, 'm3/backup/place.conf'), 'utf8')).toBe(
      `[Service]\nEnvironment=BACKUP_PLACE=${place}\n${access}`,
    );
    const files = readdirSync(path.join(folder, 'm3'), { recursive: true, encoding: 'utf8' });
    expect(files.filter((file) => /users.*key/.test(file))).toEqual(['backup/users/backup.key']);
  });

  it.each([
    ['vault', 'an absolute path'],
    ['/my vault', 'only letters'],
    ['/vault', 'needs a user'],
  ])('refuses --backup %s', (place, reason) => {
    expect(() => install('m1,m2,m3', '--backup', place)).toThrow(reason);
  });

  it('gives a fourth machine no consensus member', () => {
    install('m1,m2,m3,m4');
    expect(nodesOf('m4', 'host')).toEqual(['storage-shard-4', 'txn-coordinator-4', 'mapreduce-master-4']);
  });
});

function podIn(file: string): Pod {
  const set = parseAllDocuments(read(`kubernetes/${file}`))[0]?.toJS() as { spec: { template: { spec: Pod } } };
  return set.spec.template.spec;
}

const containerIn = (file: string): Container => podIn(file).containers[0];

it.each(expectedNodes('{node}.nodes.synod.svc'))(
  'Kubernetes starts $name with valid settings, ports and keys',
  ({ service, name, settings }) => {
    const { command, ports, env = [] } = containerIn(`${service}.yaml`);
    const variables = [...(containerIn('node.patch.yaml').env ?? []), ...env].map(
      (variable) => [variable.name, variable.value?.replace('$(SYNOD_NODE_ID)', name) ?? name] as const,
    );
    expect(command).toEqual([`synod-${service}`]);
    expect(start(service, [], Object.fromEntries(variables))).toMatchObject({
      ...settings,
      listens: ports.map(({ containerPort }) => `[::]:${containerPort}`),
    });
    const { secretGenerator } = parse(read('kubernetes/kustomization.yaml')) as {
      secretGenerator: { name: string; files: string[] }[];
    };
    expect(secretGenerator.filter(({ files }) => files.includes(`certs/nodes/${name}.key`))).toMatchObject([
      { name: `${service}-certs` },
    ]);
  },
);

it.each(SERVICES.filter((service) => service !== 'mapreduce-worker'))(
  'a pod of %s requests the memory that the node plans with',
  (service) => {
    const [, size, unit] = /^(\d+)(Mi|Gi)$/.exec(containerIn(`${service}.yaml`).resources.requests.memory) ?? [];
    const given = containerIn(`${service}.yaml`).env?.find(({ name }) => name === 'SYNOD_MEMORY_MB')?.value;
    const plannedMb = memoryShareMb(service, [service], {
      sizeMb: Number(given ?? 65_536),
      isShared: given === undefined,
    });
    expect(Number(size) * (unit === 'Gi' ? 1_024 : 1)).toBe(plannedMb);
  },
);

it('in Kubernetes, only masters and workers get the keys of jobs', () => {
  const withKeys = SERVICES.filter((service) => JSON.stringify(podIn(`${service}.yaml`)).includes('"jobs-s3"'));
  expect(withKeys).toEqual(['mapreduce-master', 'mapreduce-worker']);
});

describe('the limits of a worker fit the default limits of its tasks', () => {
  /** Memory of the worker's own process. */
  const WORKER_MB = 1_024;
  /** Disk space for the outputs of finished maps, which no limit of a task covers. */
  const OUTPUTS_MB = 32 * 1_024;
  /** Memory in which a worker has its full defaults, whatever machine runs this test. */
  const AMPLE_MB = 65_536;

  const megabytes = (size = ''): number => 1_024 * Number(/^(\d+)(Gi|g)$/.exec(size)?.[1]);

  function planIn(memoryMb: number, argv: readonly string[], env: Environment) {
    const required = { SYNOD_NODE_ID: 'w', SYNOD_DATA_DIR: dataDir, SYNOD_CONSENSUS: 'localhost:2379' };
    const config = worker({ argv, env: { ...required, ...env, SYNOD_MEMORY_MB: String(memoryMb) } });
    return { ...config, task: limitsOf({}, { ...config, heapMb: config.executorHeapMb }) };
  }

  function needs(argv: readonly string[], env: Environment): { memoryMb: number; diskMb: number } {
    const { slots, task } = planIn(AMPLE_MB, argv, env);
    return {
      memoryMb: slots * EXECUTORS_PER_SLOT * task.memoryMb + WORKER_MB,
      diskMb: slots * task.diskMb + OUTPUTS_MB,
    };
  }

  it('in Kubernetes', () => {
    const { containers, volumes } = podIn('mapreduce-worker.yaml');
    const [{ env = [], resources }] = containers;
    const variables = Object.fromEntries(env.map(({ name, value = '' }) => [name, value]));
    const limitMb = megabytes(resources.limits?.memory);
    const { task, slots, executorsMb } = planIn(limitMb, [], variables);
    expect(task).toEqual(planIn(AMPLE_MB, [], variables).task);
    expect(limitMb).toBe(slots * task.memoryMb + WORKER_MB);
    expect(executorsMb).toBeLessThan(limitMb);
    expect(resources.requests.memory).toBe(resources.limits?.memory);
    const disk = volumes.find(({ name }) => name === 'data')?.emptyDir;
    expect(megabytes(disk?.sizeLimit)).toBe(needs([], variables).diskMb);
  });

  it.each([1, 2, 3])('in Compose, for worker %i', (number) => {
    const { services } = parse(read('compose/compose.yaml'), { merge: true }) as {
      services: Record<string, { command: string; environment: Environment; mem_limit?: string }>;
    };
    const { command, environment, mem_limit: limit } = services[`mapreduce-worker-${number}`]!;
    expect(megabytes(limit)).toBe(needs(command.split(' ').slice(1), environment).memoryMb);
  });
});

describe('the layout of a release before 0.3.0', () => {
  let folder: string;
  beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-layout-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Runs a script whose `/etc/synod` is a temporary folder with some files. It finds no program, so it cannot change this machine. */
  function run(script: string, files: readonly string[]): void {
    for (const file of files) {
      mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
      writeFileSync(path.join(folder, file), '');
    }
    const text = `install() { :; }; systemctl() { :; }\n${script.replaceAll('/etc/synod', '.')}`;
    writeFileSync(path.join(folder, 'script'), text);
    execFileSync('/bin/sh', ['-e', 'script'], { cwd: folder, env: { PATH: folder }, stdio: 'pipe' });
  }

  it('stops the present compose.yaml', () => {
    const { services } = parse(read('compose/compose.yaml')) as { services: { certs: { command: string[] } } };
    expect(() => run(services.certs.command.at(-1)!, ['ca.pem'])).toThrow('keep that file');
  });

  it('takes new certificates from install.sh, but no --backup', () => {
    run(read('machines/set-up.sh'), ['consensus/config.yaml']);
    expect(() => run(read('machines/set-up.sh'), ['backup/place.conf'])).toThrow('--backup needs the units of 0.3.0');
  });
});
