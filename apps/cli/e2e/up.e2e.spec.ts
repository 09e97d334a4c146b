import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import path from 'node:path';
import { eventually, IN_CAMPAIGN, synod, whereInstalled } from '@synod/harness';
import { onTerminal, Place, TINY, type ReadyLine, type Up } from './test-cluster';

let place: Place;
beforeAll(async () => {
  place = await Place.find();
});
afterAll(() => place.remove());

async function stopped(up: Up): Promise<void> {
  const since = performance.now();
  up.kill('SIGTERM');
  expect(await up.ended()).toBe(0);
  expect(performance.now() - since).toBeLessThan(up.soonMs);
  expect(place.processes()).toEqual([]);
}

describe('synod up', () => {
  let first: ReadyLine;

  it('starts the default cluster, prints one line, and locks its folder', async () => {
    const up = place.up();
    first = await up.ready();
    const at = (offset: number): string => `127.0.0.1:${place.portBase + offset}`;
    expect(first).toEqual({
      ready: true,
      consensus: [at(0), at(10), at(20)],
      storage: [at(121), at(122), at(123)],
      coordinators: [at(321), at(322)],
      masters: [at(421), at(422)],
      workers: [at(521), at(522), at(523)],
      console: `http://${at(1001)}/`,
      consoleLink: expect.stringContaining(`http://${at(1001)}/#key=`) as unknown,
      processes: expect.any(Array) as unknown,
    });
    expect(Object.keys(first)).toEqual([
      'ready',
      'consensus',
      'storage',
      'coordinators',
      'masters',
      'workers',
      'console',
      'consoleLink',
      'processes',
    ]);
    expect(first.processes).toHaveLength(13);
    expect(first.processes[3]).toEqual({
      service: 'storage-shard',
      id: 'storage-shard-1',
      pid: expect.any(Number) as number,
      address: at(121),
      dataDir: path.join(place.data, 'storage-shard-1'),
    });

    expect((await place.synod(['kv', 'put', 'kept', 'over restarts'])).code).toBe(0);
    const { code, out, err } = await synod(['up', '--data', place.data]);
    expect({ code, out: out.toString() }).toEqual({ code: 1, out: '' });
    expect(err).toBe(`error: ${place.data} is in use by process ${up.pid}; stop it, or use another folder\n`);
    // `serve` must refuse a folder while `up` uses it.
    expect((await synod(['serve', 'consensus', '--data', place.data])).err).toContain(`in use by process ${up.pid}`);
    expect(up.stderr).toBe('');
    await stopped(up);
  });

  it('continues with the same ids, ports and data, and restarts a dead process', async () => {
    const before = readFileSync(path.join(place.data, 'cluster.json'), 'utf8');
    const refused = place.up(['--workers', '5']);
    expect(await refused.ended()).toBe(2);
    expect(refused.stderr).toMatch(/^error: .*cluster.json keeps the settings of the first start; leave out --workers/);
    const up = place.up();
    const ready = await up.ready();
    const names = ({ processes }: ReadyLine): unknown => processes.map(({ pid: _, ...rest }) => rest);
    expect(names(ready)).toEqual(names(first));
    expect(readFileSync(path.join(place.data, 'cluster.json'), 'utf8')).toBe(before);
    expect((await place.synod(['kv', 'get', 'kept'])).out.toString()).toBe('over restarts');

    const victim = ready.processes.find(({ id }) => id === 'storage-shard-2')?.pid ?? 0;
    process.kill(victim, 'SIGKILL');
    await up.said(`storage-shard-2 (pid ${victim}) died: SIGKILL\n`);
    await up.said(/storage-shard-2 was started again \(pid \d+\)\n/);
    expect((await place.synod(['kv', 'get', 'kept'])).out.toString()).toBe('over restarts');

    // Nx sends SIGTERM to every process, not only to the supervisor.
    const leaving = ready.processes.find(({ id }) => id === 'storage-shard-3')?.pid ?? 0;
    process.kill(leaving, 'SIGTERM');
    await up.said(`storage-shard-3 (pid ${leaving}) has stopped, and is not started again\n`);
    await stopped(up);
    expect(up.stderr).not.toContain('storage-shard-3 was started again');
  });
});

describe('synod up that cannot start', () => {
  let small: Place;
  beforeAll(async () => {
    small = await Place.find();
  });
  afterAll(() => small.remove());

  /** Runs a `synod up` command that must fail. Checks that the command left nothing behind, and returns its error message. */
  async function refusal(args: readonly string[] = [], env: Readonly<Record<string, string>> = {}): Promise<string> {
    const up = small.up(args, { env });
    expect(await up.ended()).toBe(1);
    expect(up.stdout).toBe('');
    expect(up.stderr).toMatch(/^error: [^\n]*\n$/);
    expect(small.processes()).toEqual([]);
    return up.stderr;
  }

  it('names a taken port with its node, and writes nothing', async () => {
    const port = small.portBase + 222;
    const holder = await holdPort(port);
    expect(await refusal(TINY)).toContain(`port ${port} (of storage-shard-2) is in use by another program`);
    await new Promise((resolve) => holder.close(resolve));
    expect(readdirSync(small.folder)).toEqual([]);
  });

  it('does not restart a dead process with --no-restart', async () => {
    const up = small.up([...TINY, '--no-restart']);
    const victim = (await up.ready()).processes.find(({ id }) => id === 'mapreduce-worker-1')?.pid ?? 0;
    process.kill(victim, 'SIGKILL');
    await up.said(`mapreduce-worker-1 (pid ${victim}) died: SIGKILL\n`);
    expect((await small.synod(['kv', 'put', 'still', 'there'])).code).toBe(0);
    expect(up.stderr).toBe(`mapreduce-worker-1 (pid ${victim}) died: SIGKILL\n`);
    up.kill('SIGINT');
    expect(await up.ended()).toBe(0);
    expect(small.processes()).toEqual([]);
  });

  const foreignFolders = [
    ['another version', { format: 99 }, /storage-shard-2 does not start: .*has format 99, this release reads \d+;/],
    ['another node', { nodeId: 'elsewhere' }, /storage-shard-2 does not start: .* belongs to node elsewhere, not to/],
    [
      'another cluster',
      { clusterId: 'c0ffee' },
      /storage-shard-2 does not start: .*storage-shard-2 belongs to cluster c0ffee, /,
    ],
  ] as const;

  // The unit tests of the data folder cover the first two cases.
  it.each(IN_CAMPAIGN ? foreignFolders : foreignFolders.slice(-1))(
    'refuses a data folder of %s, and leaves it as it is',
    async (_, change, message) => {
      const file = path.join(small.data, 'storage-shard-2', 'VERSION');
      const version = readFileSync(file, 'utf8');
      const foreign = JSON.stringify({ ...(JSON.parse(version) as object), ...change });
      writeFileSync(file, foreign);
      try {
        expect(await refusal()).toMatch(message);
        expect(readFileSync(file, 'utf8')).toBe(foreign);
      } finally {
        writeFileSync(file, version);
      }
    },
  );

  it('rejects an unknown cluster file', async () => {
    const file = path.join(small.data, 'cluster.json');
    const good = readFileSync(file, 'utf8');
    writeFileSync(file, good.replace('"format": 1', '"format": 2'));
    expect(await refusal()).toContain(`${file} is not a cluster file of format 1`);
    writeFileSync(file, good);
  });

  it('prints the error of a service with a malformed setting', async () => {
    const message = 'consensus-1 does not start: --shards 7: must be a power of two up to 2048, or auto';
    expect(await refusal([], { SYNOD_SHARDS: '7' })).toContain(message);
  });
});

whereInstalled('script', 'synod up on a terminal', () => {
  let own: Place;
  /** Command-line arguments for a cluster with one process. */
  let one: string[];
  beforeAll(async () => {
    own = await Place.find();
    one = ['--data', `${own.data}-single`, '--port-base', String(own.portBase)];
  });
  afterAll(() => own.remove());

  it('prints addresses, the data folder and commands to try, in colour unless NO_COLOR is set', async () => {
    const args = ['up', '--data', own.data, '--port-base', String(own.portBase), ...TINY];
    const { text } = await onTerminal(args, { env: { NO_COLOR: '1' }, until: /synod status/ });
    expect(text).toMatch(/^Starting 7 processes …\nSynod is ready\./);
    expect(text).toContain(`\n  consensus         ${own.endpoint}\n`);
    expect(text).toContain(`\n  data              ${own.data}\n`);
    expect(text).toContain(`\n  export SYNOD_ENDPOINTS=${own.endpoint}\n`);
    expect(text).toMatch(/\n {2}(npx )?synod kv get greeting\n/);
    await eventually('the cluster to be gone', () => own.processes().length === 0);

    const coloured = await onTerminal(['up', '--single', ...one], { until: /synod status/ });
    expect(coloured.text).toContain('\u001b[32mSynod is ready.\u001b[39m');
    await eventually('the cluster to be gone', () => own.processes().length === 0);
  });

  it('prints JSON with --json', async () => {
    const { text } = await onTerminal(['up', '--single', '--json', ...one], { until: /}\r?\n/ });
    // Errors are on the same terminal, and `script` adds a line of its own.
    const line = text.split('\n').find((each) => each.startsWith('{'));
    expect(JSON.parse(line ?? '')).toMatchObject({ ready: true, consensus: [own.endpoint] });
    await eventually('the cluster to be gone', () => own.processes().length === 0);
  });
});

function holdPort(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}
