import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from '@synod/sdk';
import { builtProgram, eventually, finished } from '@synod/harness';
import { DEFAULT_SHAPE, fixedPorts, loadOrCreatePlan, planCluster } from '@synod/launcher';
import { startCluster } from '../src/start-cluster';
import { Place } from './test-cluster';

let place: Place;
beforeEach(async () => {
  place = await Place.find();
});
afterEach(() => place.remove());

describe('synod up --single', () => {
  it('serves the same API on the same ports, from one process', async () => {
    const up = place.up(['--single', '--shards=16']);
    const ready = await up.ready();
    const at = (offset: number): string => `127.0.0.1:${place.portBase + offset}`;
    expect(ready).toMatchObject({
      consensus: [at(0)],
      storage: [at(121)],
      coordinators: [at(321)],
      masters: [at(421)],
      workers: [at(521)],
    });
    expect(ready.processes.map(({ pid }) => pid)).toEqual(Array(5).fill(up.pid));
    expect(place.processes()).toEqual([up.pid]);
    expect(up.stderr).toBe('');

    expect((await place.synod(['txn'], { input: 'put "doc/1" "b a"\nput "doc/2" "b"\n' })).code).toBe(0);
    const output = path.join(place.folder, 'counts');
    const job = await place.synod(['mr', 'run', 'wordcount', '--input', 'store:doc/', '--output', output]);
    expect({ code: job.code, err: job.err }).toEqual({ code: 0, err: '' });
    const parts = readdirSync(output).map((part) => readFileSync(path.join(output, part), 'utf8'));
    expect(parts.join('')).toBe('a\t1\nb\t2\n');

    up.kill('SIGTERM');
    expect(await up.ended()).toBe(0);
  });

  it.each([[[]], [['--shards=16']]])('keeps every acknowledged write over a SIGKILL, with %j', async (flags) => {
    const first = place.up(['--single', ...flags]);
    await first.ready();
    const client = await connect({ endpoints: [place.endpoint] });
    const acknowledged: string[] = [];
    const write = async (writer: number): Promise<void> => {
      for (let count = 0; ; count++) {
        const key = `${writer}/${count}`;
        await client.kv.put(Buffer.from(key), Buffer.from(key));
        acknowledged.push(key);
      }
    };
    const writers = Promise.allSettled([0, 1, 2, 3].map(write));
    await eventually('some writes', () => acknowledged.length >= 30);
    first.kill('SIGKILL');
    await client.close();
    await writers;
    await first.ended();

    const second = place.up(['--single']);
    await second.ready();
    const reader = await connect({ endpoints: [place.endpoint] });
    const read = await Promise.all(acknowledged.map((key) => reader.kv.get(key)));
    await reader.close();
    expect(read).toEqual(acknowledged);
    second.kill('SIGINT');
    expect(await second.ended()).toBe(0);
  });

  it.each<[string[], Record<string, string>, number, boolean]>([
    [[], {}, 1, true],
    [['--shards', '1'], {}, 1, false],
    [[], { SYNOD_SHARDS: '4' }, 4, false],
  ])('with %j and %j begins with %i shards, and later starts change nothing', async (flags, env, count, autoSplits) => {
    const start = async (more: string[], variables: Record<string, string>): Promise<string> => {
      const up = place.up(['--single', ...more], { env: variables });
      await up.ready();
      const shown: unknown = JSON.parse((await place.synod(['shards', '--json'])).out.toString());
      up.kill('SIGTERM');
      await up.ended();
      expect(shown).toMatchObject({ autoSplits, shards: Array(count).fill({ ordered: false }) });
      return up.stderr;
    };
    expect(await start(flags, env)).toBe('');
    const refused = place.up(['--single', '--shards', '16']);
    expect([await refused.ended(), refused.stderr]).toEqual([2, expect.stringContaining('leave out --shards')]);
    // In the last case, the folder names no number, so the member starts with its default.
    await start([], {});
  });

  it('continues a cluster of five processes with one node each, and the other way round', async () => {
    const single = place.up(['--single']);
    await single.ready();
    expect((await place.synod(['kv', 'put', 'kept', 'by both'])).code).toBe(0);
    single.kill('SIGTERM');
    expect(await single.ended()).toBe(0);

    const five = place.up();
    const { processes } = await five.ready();
    expect(new Set(processes.map(({ pid }) => pid)).size).toBe(5);
    expect((await place.synod(['kv', 'get', 'kept'])).out.toString()).toBe('by both');
    five.kill('SIGTERM');
    expect(await five.ended()).toBe(0);
  });

  it('refuses the folder of a larger cluster, and leaves it as it is', async () => {
    const plan = planCluster(DEFAULT_SHAPE, fixedPorts(place.portBase));
    await loadOrCreatePlan(place.data, () => Promise.resolve(plan));
    const up = place.up(['--single']);
    expect(await up.ended()).toBe(1);
    expect(up.stderr).toBe(
      `error: ${place.data} belongs to a cluster of 13 nodes; start it without --single, or use another --data folder\n`,
    );
    expect(readdirSync(place.data)).toEqual(['.gitignore', 'cluster.json']);
  });

  it('stops during its start, and starts again', async () => {
    const first = place.up(['--single']);
    await eventually('the first service to start', () => existsSync(path.join(place.data, 'logs/consensus-1.log')));
    first.kill('SIGTERM');
    expect(await first.ended()).toBe(0);
    const second = place.up(['--single']);
    expect((await second.ready()).ready).toBe(true);
    second.kill('SIGTERM');
    expect(await second.ended()).toBe(0);
  });

  it('names the service that cannot use its folder', async () => {
    const folder = path.join(place.data, 'storage-shard-1');
    mkdirSync(folder, { recursive: true });
    writeFileSync(path.join(folder, 'notes.txt'), 'not a data folder');
    const up = place.up(['--single']);
    expect(await up.ended()).toBe(1);
    expect(up.stderr).toMatch(/^error: storage-shard-1 does not start: .*storage-shard-1 [^\n]*$/m);
  });
});

describe('startCluster', () => {
  const program = builtProgram('cli');

  it('refuses a wrong number of shards', async () => {
    await expect(startCluster({ program, shards: 3 })).rejects.toThrow('expected a power of two up to 2048, or auto');
  });

  it('gives each test a cluster of its own; a backup carries keys and deadlines into the other, secure cluster', async () => {
    const clusters = await Promise.all([startCluster({ program }), startCluster({ program, secure: true })]);
    const [one, two] = await Promise.all(
      clusters.map(({ endpoints, certsDir }) => connect({ endpoints, ...(certsDir !== undefined && { certsDir }) })),
    );
    try {
      const key = Buffer.from('key');
      await one?.kv.put(key, Buffer.from('one'));
      expect(await one?.kv.get(key)).toBe('one');
      expect(await two?.kv.get(key)).toBeUndefined();

      const folder = path.join(place.folder, 'backup');
      const atOne = ['--endpoints', clusters[0].endpoints.join()];
      const atTwo = ['--endpoints', clusters[1].endpoints.join(), '--certs-dir', clusters[1].certsDir!];
      expect((await place.synod(['kv', 'put', 'lasting', 'a day', '--ttl', '1d', ...atOne])).code).toBe(0);
      expect((await place.synod(['backup', 'save', folder, ...atOne])).out.toString()).toMatch(/^Saved 2 keys/);
      expect((await place.synod(['backup', 'restore', folder, ...atTwo])).out.toString()).toMatch(
        /^Restored 2 keys\.\nRestored the settings\./,
      );
      expect(await two?.kv.entries('', { metadata: true }).toArray()).toMatchObject([
        { key: 'key', value: 'one', expiresAt: undefined },
        { value: 'a day', expiresAt: expect.any(Date) as Date },
      ]);
    } finally {
      await Promise.all([one?.close(), two?.close()]);
      await Promise.all(clusters.map((cluster) => cluster.stop()));
    }
  });

  it('reports the reason if the cluster does not start', async () => {
    const missing = path.join(place.folder, 'missing.js');
    await expect(startCluster({ program: missing })).rejects.toThrow(/the test cluster does not start: .*missing\.js/s);
  });

  it('stops the cluster when the test process is killed', async () => {
    const folder = path.join(place.folder, 'left');
    // The script stands for a test: it starts a cluster as `startCluster` does, and dies without stopping it.
    const script = `
      const { spawn } = require('node:child_process');
      const env = { ...process.env, SYNOD_PARENT_PID: String(process.pid) };
      const args = ${JSON.stringify([program, 'up', '--single', '--data', folder, '--port-base', String(place.portBase)])};
      const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
      child.stdout.once('data', () => process.kill(process.pid, 'SIGKILL'));`;
    expect((await finished(process.execPath, ['-e', script])).code).toBeNull();
    expect(existsSync(folder)).toBe(true);
    await eventually('the cluster to be gone', () => place.processes().length === 0);
  });
});
