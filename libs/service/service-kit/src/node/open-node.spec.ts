import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Writable } from 'node:stream';
import { eventually, freePorts } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels, listenAt, listening } from '@synod/rpc';
import { DataFolder, processUsing } from '../data-folder';
import type { Running } from '../run-service';
import { checkAddresses } from './check-addresses';
import type { OpenNode } from './node';
import { commonOptions, type NodeOptions } from './node-options';
import { openNode } from './open-node';

const { Check } = serviceDefinition('grpc.health.v1.Health');
const { GetVitals } = serviceDefinition('synod.node.v1.Node');
const OWNER = { service: 'storage-shard', format: 1 } as const;

let root: string;
let dataDir: string;
let addresses: Record<'listen' | 'peerListen' | 'httpListen', string>;
let lines: Record<string, unknown>[];
const end = jest.fn();

beforeEach(async () => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-node-'));
  dataDir = path.join(root, 'data');
  const [listen = '', peerListen = '', httpListen = ''] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  addresses = { listen, peerListen, httpListen };
  lines = [];
  end.mockClear();
});
afterEach(() => rmSync(root, { recursive: true }));

function optionsOf(change: Partial<Parameters<typeof commonOptions>[0]> = {}): NodeOptions {
  const config = { nodeId: 'n1', dataDir, logLevel: 'info', notes: [], tls: {}, ...addresses, ...change };
  return { ...OWNER, ...commonOptions(config) };
}

/** Opens a node that listens at all three addresses, and then runs `assemble`. */
function open(assemble: (node: OpenNode) => void | Promise<void>, options = optionsOf()): Promise<Running> {
  const output = new Writable({
    write: (line: Buffer, _, done) => done(void lines.push(JSON.parse(line.toString()) as Record<string, unknown>)),
  });
  return openNode({ argv: [], env: {}, output, end }, options, async (node) => {
    await node.listenForPeers(node.peerServer());
    const server = node.clientServer();
    server.addService('synod.node.v1.Node', node.nodeService());
    await node.listenForClients(server);
    await assemble(node);
  });
}

/** Returns the names of the open ports, and `lock` if the data folder is locked. */
async function held(): Promise<string[]> {
  const names = [];
  for (const [name, address] of Object.entries(addresses))
    if ((await listening([address])).length > 0) names.push(name);
  return (await processUsing(dataDir)) === undefined ? names : [...names, 'lock'];
}

async function readyz(): Promise<string> {
  const response = await fetch(`http://${addresses.httpListen}/readyz`);
  return `${response.status} ${(await response.text()).trim()}`;
}

it('a node answers its probes while it migrates its folder, and assembles its service afterwards', async () => {
  await (await DataFolder.open({ ...OWNER, folder: dataDir, nodeId: 'n1' })).release();
  mkdirSync(path.join(dataDir, 'old'));
  writeFileSync(path.join(dataDir, 'old/rows'), '');
  const seen: unknown[] = [];
  const conversion = { reads: 'old', writes: 'new', run: async () => void seen.push(await readyz()) };
  const options = { ...optionsOf(), format: 2, migrations: { 1: { to: 2, conversion } } };
  const running = await open(({ data }) => void seen.push(data.version.format), options);
  await running.stop();
  expect(seen).toEqual([expect.stringMatching(/^503 /), 2]);
});

it.each([
  { refused: 1, overloaded: false },
  { refused: 100, overloaded: true },
])(
  'after $refused refusals, the vitals and the metrics say overloaded: $overloaded',
  async ({ refused, overloaded }) => {
    const running = await open(({ ports }) => {
      for (let count = 0; count < refused; count++) ports.scheduler.shedding.note('KV/Range', 'client:1');
    });
    const channels = new GrpcChannels();
    try {
      const vitals = await channels.callUnary(
        addresses.listen,
        GetVitals,
        { withMetrics: true },
        { deadlineMs: 30_000 },
      );
      expect(vitals.overloaded).toBe(overloaded);
      expect(vitals.metrics).toMatch(new RegExp(`^synod_overloaded\\S* ${Number(overloaded)}$`, 'm'));
      expect(vitals.metrics).toMatch(new RegExp(`^synod_requests_shed_total\\S* ${refused}$`, 'm'));
    } finally {
      channels.close();
      await running.stop();
    }
  },
);

describe('a node that stops', () => {
  it('resigns first, closes the client port before the peer port, and unlocks its folder last', async () => {
    const seen: unknown[] = [];
    const running = await open((node) => {
      for (const stage of ['storage', 'resign', 'work'] as const)
        node.onStop(stage, async () => void seen.push([stage, await held()]));
    });
    await running.stop();
    expect(seen).toEqual([
      ['resign', ['listen', 'peerListen', 'httpListen', 'lock']],
      ['work', ['peerListen', 'httpListen', 'lock']],
      ['storage', ['lock']],
    ]);
    expect(await held()).toEqual([]);
  });

  it('runs the steps of a stage once, the last added first', async () => {
    const order: number[] = [];
    const running = await open((node) => [1, 2, 3].forEach((n) => node.onStop('work', () => void order.push(n))));
    await Promise.all([running.stop(), running.stop()]);
    expect(order).toEqual([3, 2, 1]);
  });

  it('goes on after a step fails, and reports the first failure', async () => {
    const running = await open((node) => {
      node.onStop('resign', () => Promise.reject(new Error('first')));
      node.onStop('storage', () => Promise.reject(new Error('second')));
    });
    await expect(running.stop()).rejects.toThrow('first');
    expect(await held()).toEqual([]);
  });

  it('is not ready', async () => {
    const answers: string[] = [];
    const running = await open((node) => {
      node.readiness.follow(() => undefined);
      node.onStop('resign', async () => void answers.push(await readyz()));
    });
    answers.push(await readyz());
    await running.stop();
    expect(answers).toEqual(['200 ok', '503 stopping']);
  });
});

describe('a start that fails half-way', () => {
  it('stops what has started, reports the cause, and lets the node start again', async () => {
    const stopped = jest.fn();
    const failing = open((node) => {
      node.onStop('storage', stopped);
      node.onStop('work', () => {
        node.end(new Error('a consequence'));
        throw new Error('another consequence');
      });
      throw new Error('the cause');
    });
    await expect(failing).rejects.toThrow('the cause');
    expect([await held(), stopped.mock.calls.length, end.mock.calls]).toEqual([[], 1, []]);
    await (await open(() => undefined)).stop();
  });

  it('reports the cause even if a step of the clean-up hangs', async () => {
    let resume = (): void => undefined;
    const failing = open((node) => {
      node.onStop('work', () => new Promise<void>((resolve) => (resume = resolve)));
      throw new Error('the cause');
    });
    await expect(failing).rejects.toThrow('the cause');
    resume();
    await eventually('the end of the clean-up', async () => (await held()).length === 0);
  });

  it('opens no port if the folder belongs to another node', async () => {
    await (await DataFolder.open({ ...OWNER, folder: dataDir, nodeId: 'n2' })).release();
    await expect(open(() => undefined)).rejects.toThrow('belongs to node n2');
    expect(await held()).toEqual([]);
  });
});

describe('a node leaves the disk untouched', () => {
  async function refusal(options: NodeOptions): Promise<string> {
    const error = await open(() => undefined, options).then(
      async (running) => new Error(`started: ${String(await running.stop())}`),
      (thrown: Error) => thrown,
    );
    expect([readdirSync(root), lines]).toEqual([[], []]);
    return error.message;
  }

  it.each(['listen', 'peerListen', 'httpListen'] as const)('if the port of %s is in use', async (name) => {
    const { address, servers } = await listenAt(addresses[name], () => createServer());
    const message = await refusal(optionsOf({ notes: ['a note'] }));
    for (const server of servers) server.close();
    expect(message).toContain(`cannot listen on ${addresses[name]}: port ${address.port} is in use`);
    expect(await held()).toEqual([]);
  });

  it('if two settings have the same port', async () => {
    expect(await refusal(optionsOf({ httpListen: addresses.listen }))).toContain(`${addresses.listen} twice`);
  });

  it('if a certificate is missing', async () => {
    const clients = { ca: { name: '--certs-dir', path: path.join(root, 'ca.pem') } };
    expect(await refusal(optionsOf({ tls: { clients } }))).toContain('--certs-dir');
  });
});

it('a second process of a running node learns which process has the folder', async () => {
  const running = await open(() => undefined);
  await expect(open(() => undefined)).rejects.toThrow(`${dataDir} is in use by process ${process.pid}`);
  await running.stop();
});

it('a node creates its own certificates in the locked folder', async () => {
  const file = path.join(dataDir, 'fixtures', 'cert.pem');
  let before: string[] = [];
  const createCertificates = async (): Promise<void> => {
    before = await held();
    mkdirSync(path.dirname(file));
    writeFileSync(file, '');
  };
  await (await open(() => undefined, { ...optionsOf(), createCertificates })).stop();
  expect([before, existsSync(file)]).toEqual([['lock'], true]);
});

it('a node logs and reports the ports that the system has chosen', async () => {
  let chosen: OpenNode['addresses'] | undefined;
  const options = optionsOf({ listen: '127.0.0.1:0', httpListen: '127.0.0.1:0' });
  const running = await open((node) => void (chosen = node.addresses), options);
  const both = [chosen?.clients ?? '', chosen?.http ?? ''];
  for (const address of both) expect(await listening([address])).toEqual([address]);
  await running.stop();
  expect(lines).toMatchObject([{ message: 'listening', node: 'n1', peers: addresses.peerListen, ...chosen }]);
});

it('the log and the gRPC health of all services follow readiness, even if nobody announces a change', async () => {
  let obstacle: string | undefined = 'no leader';
  const channels = new GrpcChannels();
  const health = (service: string): Promise<string> =>
    channels.callUnary(addresses.listen, Check, { service }, { deadlineMs: 20_000 }).then(({ status }) => status);
  const running = await open((node) =>
    node.readiness.follow(
      () => obstacle,
      () => ({ shards: 2 }),
    ),
  );
  expect([await health(''), await health('synod.node.v1.Node')]).toEqual(['NOT_SERVING', 'NOT_SERVING']);
  obstacle = undefined;
  await eventually('SERVING', async () => (await health('')) === 'SERVING');
  expect(await health('synod.node.v1.Node')).toBe('SERVING');
  obstacle = 'cut off';
  expect([await readyz(), await health('')]).toEqual(['503 cut off', 'NOT_SERVING']);
  channels.close();
  await running.stop();
  expect(lines.slice(1)).toMatchObject([
    { level: 'info', message: 'ready', shards: 2 },
    { level: 'warn', message: 'not ready: cut off', reason: 'cut off' },
  ]);
});

describe('a name of --host that resolves only at the second try', () => {
  const check = (env: Record<string, string>): Promise<void> => {
    const resolve = jest.fn().mockRejectedValueOnce({ code: 'ENOTFOUND' }).mockResolvedValue({});
    return checkAddresses(optionsOf({ host: 'm1' }), env, resolve);
  };

  it('ends the start on a machine', async () => {
    await expect(check({})).rejects.toThrow('--host m1: the name does not resolve (ENOTFOUND)');
  });

  it('is waited for in Kubernetes', async () => {
    await expect(check({ KUBERNETES_SERVICE_HOST: 'api' })).resolves.toBeUndefined();
  });
});
