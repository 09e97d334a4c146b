import { mkdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '@synod/harness';
import { QueueKeys } from '@synod/queues';
import { connect, openClient, PermanentError } from '@synod/sdk';
import type { Diagnosis } from '../src/doctor/diagnosis';
import { parseSamples, totalOf } from '../src/doctor/samples';
import { Place, type Up } from './test-cluster';

const MIB = 2 ** 20;
const RULES = ['history-grows', 'dead-letters', 'queue-backlog', 'many-queues'];

let place: Place;
let up: Up | undefined;
beforeEach(async () => {
  place = await Place.find();
});
afterEach(() => stop().finally(() => place.remove()));

async function stop(): Promise<void> {
  up?.kill('SIGTERM');
  await up?.ended();
  up = undefined;
}

async function restart(...args: Parameters<Place['up']>): Promise<Up> {
  await stop();
  up = place.up(...args);
  await up.ready();
  return up;
}

/** Returns the doctor's findings about growth. A node on a busy machine may miss a deadline, so this waits for a complete examination. */
function warnings(): Promise<string[]> {
  return eventually('a complete examination', async () => {
    const { code, output } = await place.synod(['doctor', '--json']);
    if (code !== 0) return false;
    const { findings, notChecked } = JSON.parse(output) as Diagnosis;
    return notChecked.length === 0 && findings.map(({ rule }) => rule).filter((rule) => RULES.includes(rule));
  });
}

async function metric(name: string, address = place.endpoint, label = ''): Promise<number> {
  const page = await (await fetch(`http://${address}/metrics`)).text();
  return Number(totalOf(parseSamples(page), name, label));
}

const usedBytes = (): Promise<number> => metric('synod_store_in_use_bytes');

it('the doctor warns of a growing history, and its advice frees the space', async () => {
  const env = { SYNOD_QUOTA_BACKEND_BYTES: String(16 * MIB), SYNOD_AUTO_COMPACTION_RETENTION: '0' };
  await restart(['--single', '--shards=16'], { env });
  const synod = await connect({ endpoints: [place.endpoint] });
  for (let count = 0; count < 50; count++) await synod.coordination.put('status', 'x'.repeat(100_000));
  await synod.close();
  expect(await warnings()).toEqual(['history-grows']);

  await restart(['--single', '--shards=16'], { env: { ...env, SYNOD_AUTO_COMPACTION_RETENTION: '1h' } });
  await eventually('the count of the history', async () => (await usedBytes()) > 4 * MIB);
  expect(await warnings()).toEqual([]);

  await restart(['--single', '--shards=16'], { env: { ...env, SYNOD_AUTO_COMPACTION_RETENTION: '1s' } });
  await eventually('the compaction', async () => (await metric('etcd_debugging_mvcc_compact_revision')) === 51);
  await eventually('the free space', async () => (await usedBytes()) < MIB);
});

it('the doctor warns of dead letters and of many queues, until its advice is followed', async () => {
  await restart(['--single', '--shards=16']);
  const synod = await connect({ endpoints: [place.endpoint] });
  try {
    const thousand = [...Array(1_000).keys()];
    await Promise.all(thousand.map((index) => synod.queues.enqueue(`tenant-${index}`, 1)));
    for (let round = 0; round < 10; round++)
      await Promise.all(thousand.map((data) => synod.queues.enqueue('mail', data)));
    synod.queues.work('mail', { concurrency: 200, onError: () => undefined }, () =>
      Promise.reject(new PermanentError('no such user')),
    );
    await eventually('the dead letters', async () => (await synod.queues.counts('mail')).dead === 10_000);
  } finally {
    await synod.close();
  }
  expect(await warnings()).toEqual(['dead-letters', 'many-queues']);
  await place.synod(['queue', 'configure', 'mail', '--dead-letter-ttl', '30d']);
  await place.synod(['queue', 'purge', 'tenant-7', '--all', '--yes']);
  expect(await warnings()).toEqual([]);
});

it('synod up --single rotates a large log, keeps audit lines apart, and runs without a log that cannot be written', async () => {
  const logs = path.join(place.data, 'logs');
  const log = path.join(logs, 'consensus-1.log');
  await restart(['--single', '--shards=16', '--secure']);
  await stop();
  expect(readFileSync(`${log}.audit`, 'utf8')).toContain('ShardPlace');

  truncateSync(log, 100 * MIB);
  rmSync(path.join(logs, 'storage-shard-1.log'));
  mkdirSync(path.join(logs, 'storage-shard-1.log'));
  const second = await restart(['--single', '--shards=16']);
  expect(statSync(`${log}.1`).size).toBe(100 * MIB);
  expect(statSync(log).size).toBeLessThan(MIB);
  await eventually('the warning', () => second.stderr.includes('storage-shard-1.log are lost'));
});

it('finished messages leave only keys that expire', async () => {
  await restart(['--single', '--shards=16']);
  const synod = await openClient({ endpoints: [place.endpoint] });
  try {
    const kinds = [
      {},
      { id: 'a' },
      { id: 'a', replace: true },
      { id: 'b', group: 'g' },
      { group: 'g' },
      { resultTtlMs: 60_000 },
    ];
    for (const options of kinds) await synod.queues.enqueue('mail', 'x'.repeat(5_000), options);
    await synod.queues.enqueue('mail', 1, { id: 'small' });
    const worker = synod.queues.work('mail', { backoffMs: 1, onError: () => undefined }, ({ attempt }) => {
      if (attempt === 1) throw new Error('not yet');
    });
    await eventually('an empty queue', async () => (await synod.queues.peek('mail')).length === 0);
    await worker.close();
    const left = await synod.stored.kv.entries('', { metadata: true }).toArray();
    expect(left.filter(({ expiresAt }) => expiresAt === undefined).map(({ key }) => key)).toEqual([
      'synod/queues/mail/about',
    ]);
  } finally {
    await synod.close();
  }
});

it('the queues of the past are in the metrics, and need no dispatchers', async () => {
  await restart(['--single', '--shards=16']);
  const synod = await openClient({ endpoints: [place.endpoint] });
  await Promise.all(
    [...Array(200).keys()].map((index) => synod.stored.kv.put(new QueueKeys(`old-${index}`).about, '{}')),
  );
  await synod.queues.enqueue('unworked', 1);
  await synod.close();
  const storage = `127.0.0.1:${place.portBase + 1_121}`;
  const messages = (queue: string): Promise<number> => metric('synod_queue_messages', storage, `queue="${queue}"`);
  await eventually('the search for queues', async () => (await messages('unworked')) === 1);
  expect(await messages('old-7')).toBe(0);
  // Each dispatcher watches its queue.
  expect(await metric('synod_store_watches', storage)).toBeLessThan(20);
});
