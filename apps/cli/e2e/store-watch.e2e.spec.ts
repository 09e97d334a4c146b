import { readFileSync } from 'node:fs';
import path from 'node:path';
import { builtProgram, eventually, finished, LoggedProcess, whereInstalled, WORKSPACE } from '@synod/harness';
import { fixedPorts } from '@synod/launcher';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { connect, type KeyChange, type KeyWatch, type Synod } from '@synod/sdk';
import { Place, type ReadyLine, REPLICATED_STORE } from './test-cluster';

const { Watch } = serviceDefinition('synod.storage.v1.Storage');
const DEADLINE = { deadlineMs: 60_000 };

const channels = new GrpcChannels();
let place: Place;
let ready: ReadyLine;
let synod: Synod;

beforeAll(async () => {
  place = await Place.find();
  ready = await place.start(REPLICATED_STORE);
  synod = await connect({ endpoints: ready.consensus });
});
afterAll(async () => {
  await synod.close();
  channels.close();
  await place.remove();
});

/** Reads a watch until it has yielded `count` changes. Returns the batches. */
async function take(watch: KeyWatch, count: number): Promise<(readonly KeyChange[])[]> {
  const batches: (readonly KeyChange[])[] = [];
  for await (const { changes } of watch) if (batches.push(changes) > 0 && batches.flat().length >= count) break;
  return batches;
}

/** Returns the sum of a metric over the storage nodes. */
async function metric(name: string): Promise<number> {
  const values = ready.storage.map(async (_, index) => {
    const page = await fetch(`http://127.0.0.1:${fixedPorts(place.portBase)('storage-shard', index).http}/metrics`);
    return Number(new RegExp(`^${name}\\S* (\\d+)$`, 'm').exec(await page.text())?.[1]);
  });
  return (await Promise.all(values)).reduce((a, b) => a + b);
}

it('synod kv watch prints a snapshot and changes, and another process resumes at its cursor', async () => {
  await synod.kv.put('cli/1', 'old');
  const flags = ['kv', 'watch', 'cli/', '--snapshot', '--print-cursor', '--endpoints', place.endpoint];
  const watcher = new LoggedProcess('kv watch', { program: builtProgram('cli'), flags });
  try {
    const cursor = (await watcher.logged('--after ')).slice('--after '.length);
    await synod.kv.put('cli/2', 'a\u001b\n', { ttlMs: 1 });
    await watcher.logged('delete');
    const lines = watcher.log.split('\n').filter((line) => !line.startsWith('--after'));
    expect(lines).toEqual(['put\tcli/1\told', 'put\tcli/2\ta\\x1b\\x0a', 'delete\tcli/2']);
    expect(await metric('synod_store_watches')).toBe(3);
    const { output } = await place.synod(['kv', 'watch', 'cli/', '--json', '--after', cursor], { until: /delete.*\n/ });
    expect(
      output
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as unknown),
    ).toMatchObject([
      { type: 'put', key: btoa('cli/2'), value: btoa('a\u001b\n'), expiresAt: expect.any(String) as unknown },
      { type: 'delete', key: btoa('cli/2') },
    ]);
    const refused = await place.synod(['kv', 'watch', 'other/', '--after', cursor]);
    expect([refused.code, refused.output]).toEqual([1, expect.stringContaining('another key or prefix')]);
  } finally {
    await watcher.end('SIGKILL');
  }
  await eventually('the nodes to forget the watch', async () => (await metric('synod_store_watches')) === 0);
  expect(await metric('synod_store_watch_scans_total')).toBe(0);
});

it('runs the grpcurl command of docs/develop/keys.md with buf, and the SDK resumes at its cursor', async () => {
  await synod.kv.put('seat/1', 'ada');
  const text = readFileSync(path.join(WORKSPACE, 'docs/develop/keys.md'), 'utf8');
  const [, data = '', method] = /^grpcurl -plaintext -d '(\S+)' \S+ (\S+\/Watch)$/m.exec(text) ?? [];
  const args = [
    'curl',
    '--protocol',
    'grpc',
    '--http2-prior-knowledge',
    '-d',
    data,
    `http://${ready.storage[1]}/${method}`,
  ];
  // The stream has no end, so the call ends at its deadline.
  const output = await eventually('the first response', async () => {
    const ended = await finished(path.join(WORKSPACE, 'node_modules/.bin/buf'), [...args, '--timeout', '2s']);
    return ended.output.includes('"cursor"') ? ended.output : undefined;
  });
  expect(output).toContain(`"value": "${btoa('ada')}"`);
  await synod.kv.delete('seat/1');
  const after = /"cursor": "(.*)"/.exec(output)?.[1];
  expect(await take(synod.kv.watch('seat/', { after }), 1)).toMatchObject([[{ type: 'delete', key: 'seat/1' }]]);
});

whereInstalled('grpcurl', 'the grpcurl command of docs/develop/keys.md', () => {
  it('prints the present rows', async () => {
    await synod.kv.put('seat/2', 'bob');
    const text = readFileSync(path.join(WORKSPACE, 'docs/develop/keys.md'), 'utf8');
    const [, data = '', method = ''] = /^grpcurl -plaintext -d '(\S+)' \S+ (\S+\/Watch)$/m.exec(text) ?? [];
    const output = await eventually('the first response', async () => {
      const ended = await finished('grpcurl', [
        '-plaintext',
        '-max-time',
        '2',
        '-d',
        data,
        ready.storage[1] ?? '',
        method,
      ]);
      return ended.output.includes('"cursor"') ? ended.output : undefined;
    });
    expect(output).toContain(`"value": "${btoa('bob')}"`);
  });
});

it.each([
  [{ cursor: 'garbage' }, /not the cursor of a watch/],
  [{ prefix: Buffer.from('a'), key: Buffer.from('a') }, /not both/],
  [{ key: Buffer.alloc(0) }, /key/],
  [{ prefix: Buffer.alloc(1_025) }, /at most 1024/],
  [{ afterTs: String(2n ** 62n) }, /oracle has only reached/],
  [{ afterTs: String(2n ** 64n - 1n) }, /position of the watch/],
])('the call Watch refuses the wrong request %#', async (request, message) => {
  const refusal = channels.callServerStream(ready.storage[0] ?? '', Watch, request, DEADLINE).next();
  await expect(refusal).rejects.toMatchObject({ kind: 'invalid-argument' });
  await expect(refusal).rejects.toThrow(message);
});

it('a transaction of 7 MiB arrives in one batch, from the feed and from the history', async () => {
  const after = await synod.snapshot(async ({ timestamp }) => timestamp);
  const watch = synod.kv.watch('large/');
  await watch.ready;
  const value = Buffer.alloc(1 << 20, 0xff);
  for (const prefix of ['large/{one}/', 'large/'])
    await synod.transaction(async (tx) => [1, 2, 3, 4, 5, 6, 7].forEach((name) => tx.put(`${prefix}${name}`, value)));
  for (const each of [watch, synod.kv.watch('large', { after })]) {
    const batches = await take(each, 14);
    expect(batches.filter(({ length }) => length % 7 !== 0)).toEqual([]);
    expect(batches.flat().filter(({ bytes }) => bytes !== undefined && value.equals(bytes))).toHaveLength(14);
  }
  expect(await metric('synod_store_watch_scans_total')).toBeGreaterThan(0);
});

it('a watch shows every transaction once and whole while a storage node is killed', async () => {
  const watch = synod.kv.watch('pair/');
  await watch.ready;
  const taking = take(watch, 200);
  for (let count = 1; count <= 100; count++) {
    if (count === 30)
      process.kill(ready.processes.find(({ service }) => service === 'storage-shard')?.pid ?? NaN, 'SIGKILL');
    await synod.transaction(async (tx) => ['a', 'b'].forEach((side) => tx.put(`pair/${side}${count}`, '')));
  }
  const batches = await taking;
  expect(batches.filter(({ length }) => length % 2 !== 0)).toEqual([]);
  const expected = Array.from({ length: 100 }, (_, index) => [`pair/a${index + 1}`, `pair/b${index + 1}`]);
  expect(batches.flat().map(({ key }) => key)).toEqual(expected.flat());
});
