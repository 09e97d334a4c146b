// Each cluster runs in a network namespace of its own. The tests reach it only through forwarded ports.
import path from 'node:path';
import { builtProgram, eventually, type Finished, LoggedProcess, synod as run } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { linkTo } from '@synod/routing';
import { clientTlsFiles } from '@synod/rpc';
import { connect, type ConnectOptions, type Synod } from '@synod/sdk';
import { Forward } from './networks/forward';
import { OwnNetwork, whereNetworksAreAllowed } from './networks/own-network';
import { Place, type ReadyLine } from './test-cluster';

/** Address of the namespace that stands for its network interface. */
const OUTER = '10.9.0.1';
const HEALTH = serviceDefinition('grpc.health.v1.Health');
const PATIENT = { timeoutMs: 120_000 };

let network: OwnNetwork;
/** Ports that are free outside the namespace too, so that a direct call to a node reaches nothing. */
let place: Place;
let cleanups: (() => unknown)[] = [];

async function createNetwork(): Promise<void> {
  network = new OwnNetwork(`ip address add ${OUTER}/32 dev lo`, ['127.0.0.54']);
  place = await Place.find();
  await network.ready();
}

async function removeNetwork(): Promise<void> {
  for (const cleanup of cleanups.reverse()) await cleanup();
  cleanups = [];
  await network.close();
  await place.remove();
}

async function up(...flags: string[]): Promise<ReadyLine> {
  const cluster = network.start('cli', [
    'up',
    '--data',
    network.at('data'),
    '--port-base',
    String(place.portBase),
    ...flags,
  ]);
  return JSON.parse(await cluster.logged('"ready":true')) as ReadyLine;
}

/** Forwards a port of `host` to an address in the namespace. */
async function forward(to: string, host = '127.0.0.1', port = 0): Promise<Forward> {
  const file = network.at(`forward-${cleanups.length}`);
  await network.startScript(path.join(__dirname, 'networks/bridge.mjs'), [`${file}=${to}`]).logged('bridging');
  const opened = await new Forward(file, host, port).open();
  cleanups.push(() => opened.close());
  return opened;
}

async function client(through: Forward, options: ConnectOptions = {}): Promise<Synod> {
  const synod = await connect({ endpoints: [through.address], tunnel: true, ...options, ...PATIENT });
  cleanups.push(() => synod.close());
  return synod;
}

async function outputOf(command: Promise<Finished>): Promise<string> {
  const { code, out, output } = await command;
  if (code !== 0) throw new Error(`exit code ${code}: ${output}`);
  return out.toString().trim();
}

interface Diagnosis {
  readonly nodes: { readonly known: number; readonly answering: number };
  readonly findings: readonly { readonly severity: string; readonly rule: string; readonly what: string }[];
  readonly notChecked: readonly string[];
}

async function diagnosis(doctor: Promise<Finished>): Promise<Diagnosis & { problems: string[] }> {
  const found = JSON.parse((await doctor).out.toString()) as Diagnosis;
  return { ...found, problems: found.findings.flatMap(({ severity, rule }) => (severity === 'problem' ? rule : [])) };
}

whereNetworksAreAllowed('a secure cluster behind a forwarded port', () => {
  let ready: ReadyLine;
  let certsDir: string;
  /** Forward to the second member, at a host that no certificate names. */
  let ssh: Forward;
  const synod = (line: string, input?: string): Promise<Finished> =>
    run(line.split(' '), {
      ...(input !== undefined && { input }),
      env: { SYNOD_ENDPOINTS: ssh.address, SYNOD_TUNNEL: '1', SYNOD_CERTS_DIR: certsDir },
    });

  beforeAll(async () => {
    await createNetwork();
    ready = await up('--secure', '--bind', '0.0.0.0', '--coordinators=1', '--masters=1', '--workers=1', '--shards=2');
    certsDir = ready.certsDir!;
    ssh = await forward(`${OUTER}:${place.portBase + 10}`, '127.0.0.2');
  });
  afterAll(removeNetwork);

  it('without the tunnel, the error for the certificate names it', async () => {
    await expect(connect({ endpoints: [ssh.address], certsDir })).rejects.toThrow(/certificate .* SYNOD_TUNNEL=1/);
  });

  it('the SDK uses keys, transactions, locks and queues, and leaves no connection after close', async () => {
    const synod = await client(ssh, { certsDir });
    await synod.transaction(async (tx) => {
      expect(await tx.get('poem/0')).toBeUndefined();
      for (let index = 0; index < 20; index++) tx.put(`poem/${index}`, 'the sun');
    });
    await synod.kv.put('large', Buffer.alloc(1_000_000, 7));
    expect((await synod.kv.getBytes('large'))?.length).toBe(1_000_000);
    expect(await synod.locks.with('lock', { ttlMs: 60_000 }, () => Promise.resolve('held'))).toBe('held');
    const handled = new Promise((resolve) => void synod.queues.work('mail', ({ data }) => resolve(data)));
    await synod.queues.enqueue('mail', 'hello');
    expect(await handled).toBe('hello');
    await synod.close();
    await eventually('the connections to close', () => ssh.connectionCount === 0);
  });

  it('the commands reach masters, storage nodes and the other members', async () => {
    await outputOf(synod('mr run wordcount --input store:poem/ --output store:counts/'));
    expect(await outputOf(synod('kv get counts/sun'))).toBe('20');
    await outputOf(synod('collection import users --key-fields id', '{"id":1}\n{"id":2}\n'));
    expect(await outputOf(synod('collection export users'))).toContain('{"id":2}');
    await outputOf(synod(`backup save ${place.folder}/backup`));
    expect((await outputOf(synod('member list'))).match(/running/g)).toHaveLength(3);
    const { nodes } = JSON.parse(await outputOf(synod('status --json'))) as { nodes: { release?: string }[] };
    expect(nodes.filter(({ release }) => release !== undefined)).toHaveLength(9);
  });

  it('the command lock takes the flag in place of the variable', async () => {
    const flags = ['--tunnel', '--endpoints', ssh.address, '--certs-dir', certsDir];
    expect(await outputOf(run(['lock', ...flags, 'name', '--', 'echo', 'held']))).toBe('held');
  });

  it('the doctor examines every node fully', async () => {
    const found = await diagnosis(synod('doctor --json'));
    expect(found).toMatchObject({ nodes: { known: 9, answering: 9 }, notChecked: [], problems: [] });
  });

  it('a removed user loses the tunnel, and is told why', async () => {
    await outputOf(synod('role add all --read a --write a'));
    await outputOf(synod('user add ann --role all', 'a long password\n'));
    const ann = await client(ssh, { certsDir, user: 'ann', password: 'a long password' });
    await ann.kv.put('a', '1');
    // A node serves this stream to anybody, so only the member can end it.
    const credentials = { user: 'ann', password: 'a long password' };
    const link = linkTo({ endpoints: [ssh.address], tunnel: true, tls: clientTlsFiles(certsDir), credentials });
    cleanups.push(link.release);
    const health = link.ports.channels.callServerStream(ready.storage[0]!, HEALTH.Watch, {}, {});
    await health.next();
    await outputOf(synod('user remove ann'));
    await expect(health.next()).rejects.toThrow('the tunnel broke');
    const kindOfGet = (): Promise<unknown> =>
      ann.kv.get('a').then(
        () => undefined,
        ({ kind }: { kind: string }) => kind,
      );
    expect(await eventually('a refusal', kindOfGet)).toBe('unauthenticated');
    await ann.close();
  });

  it('a watch and a worker outlast a broken forward, a split, and the death of a member and of a storage node', async () => {
    const own = await forward(`${OUTER}:${place.portBase + 10}`, '127.0.0.2');
    const [app, other] = [await client(own, { certsDir }), await client(ssh, { certsDir })];
    const [seen, handled]: [string[], unknown[]] = [[], []];
    const watch = app.kv.watch('step/');
    await watch.ready;
    void (async () => {
      for await (const { changes } of watch) seen.push(...changes.map(({ key }) => key));
    })().catch(() => undefined);
    app.queues.work('steps', ({ data }) => void handled.push(data));
    const kill = (id: string): void =>
      void process.kill(ready.processes.find((each) => each.id === id)!.pid, 'SIGKILL');
    const faults = {
      none: () => undefined,
      forward: () => own.close(),
      split: () => outputOf(synod('shards split 0 1 --yes')),
      member: () => kill('consensus-1'),
      storage: () => kill('storage-shard-1'),
    };
    for (const [name, fault] of Object.entries(faults)) {
      await fault();
      await other.kv.put(`step/${name}`, '', PATIENT);
      await other.queues.enqueue('steps', name, PATIENT);
      if (name === 'forward') await own.open();
      await eventually(`the step after ${name}`, () => seen.includes(`step/${name}`) && handled.includes(name));
    }
    expect(seen).toEqual(Object.keys(faults).map((name) => `step/${name}`));
  });

  it('timestamps come from a leader whose address is that of the forward to another member', async () => {
    const forwards: Forward[] = [];
    for (const [from, to] of [
      [0, 10],
      [10, 20],
      [20, 0],
    ] as const)
      forwards.push(await forward(`${OUTER}:${place.portBase + to}`, '127.0.0.1', place.portBase + from));
    for (const each of forwards) {
      const synod = await client(each, { certsDir });
      expect(await synod.snapshot((view) => view.get('poem/1'), PATIENT)).toBe('the sun');
    }
  });
});

whereNetworksAreAllowed('a cluster without TLS behind a forwarded port', () => {
  /** Forwards that arrive over loopback, as with `ssh -L`, and from the network, as with `docker run -p`. */
  let ssh: Forward;
  let docker: Forward;
  const synod = (through: Forward, line: string): Promise<Finished> =>
    run([...line.split(' '), '--endpoints', through.address]);

  beforeAll(async () => {
    await createNetwork();
    await up('--single', '--bind', OUTER, '--insecure-listen');
    ssh = await forward(`127.0.0.1:${place.portBase}`);
    docker = await forward(`${OUTER}:${place.portBase}`);
  });
  afterAll(removeNetwork);

  it('without the tunnel, a call of the store and the doctor name it', async () => {
    const direct = await client(docker, { tunnel: false });
    await expect(direct.kv.get('a')).rejects.toThrow('SYNOD_TUNNEL=1');
    expect(await diagnosis(synod(docker, 'doctor --json'))).toMatchObject({ problems: ['nodes-out-of-reach'] });
  });

  it('a caller from the network uses the store, but the relay does not make its jobs look local', async () => {
    await outputOf(synod(docker, 'kv put poem/1 sun --tunnel'));
    const job = 'mr run wordcount --input store:poem/ --output store:counts/ --tunnel';
    expect((await synod(docker, job)).output).toContain('jobs are accepted over the loopback interface only');
    await outputOf(synod(ssh, job));
    expect(await outputOf(synod(docker, 'kv get counts/sun --tunnel'))).toBe('1');
  });

  it('the console shows all nodes with their measurements', async () => {
    const flags = ['console', '--tunnel', '--endpoints', docker.address, '--listen', '127.0.0.1:0'];
    const page = new LoggedProcess('the console', { program: builtProgram('cli'), flags });
    cleanups.push(() => page.end('SIGTERM'));
    const origin = /http:[^ ]+(?=\/)/.exec(await page.logged('The console is at'))![0];
    const call = async <Result>(name: string, token = ''): Promise<Result> => {
      const headers = { origin, 'content-type': 'application/json', 'x-synod-token': token };
      const response = await fetch(`${origin}/api/${name}`, { method: 'POST', headers, body: '{}' });
      return ((await response.json()) as { result: Result }).result;
    };
    const { token } = await call<{ token: string }>('hello');
    await eventually('five measured nodes', async () => {
      const { nodes } = await call<{ nodes: { health: string; vitals?: object }[] }>('cluster', token);
      return nodes.filter(({ health, vitals }) => health === 'up' && vitals !== undefined).length === 5;
    });
  });
});

whereNetworksAreAllowed('separate nodes behind a forwarded port', () => {
  beforeEach(createNetwork);
  afterEach(removeNetwork);
  const at = (offset: number): string => `127.0.0.1:${place.portBase + offset}`;
  const memberFlags = (): string[] => [
    '--node-id',
    'c',
    '--data-dir',
    'c',
    '--listen',
    at(0),
    '--peer-listen',
    at(1),
    '--founding-storage-nodes',
    '1',
  ];
  const startStorage = (address: string): LoggedProcess =>
    network.start('storage-shard', [
      '--node-id',
      's',
      '--data-dir',
      's',
      '--consensus',
      at(0),
      '--listen',
      address,
      '--peer-listen',
      at(221),
    ]);

  it('a client follows a node to its new address, whose name only the member can resolve', async () => {
    network.start('consensus', memberFlags());
    const first = startStorage(at(121));
    await first.logged('"ready"');
    const synod = await client(await forward(at(0)));
    await synod.kv.put('a', 'kept', PATIENT);
    await first.end('SIGTERM');
    network.setNames({ 's.test': OUTER });
    const moved = ['--node-id', 's', '--data-dir', 's', '--consensus', at(0), '--host', 's.test', '--insecure-listen'];
    network.start('storage-shard', moved);
    expect(await synod.kv.get('a', PATIENT)).toBe('kept');
  });
});
