import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Synod } from '@synod/sdk';
import { builtProgram, eventually, freePorts, LoggedProcess, succeeds } from '@synod/harness';
import { addressesOf, flagsOf, listedPorts, planCluster, portCount } from '@synod/launcher';
import { freeBytesOf } from '@synod/membership';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';

const SHAPE = { consensus: 1, 'storage-shard': 1, 'txn-coordinator': 0, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const CHANGE_SETTINGS = serviceDefinition('synod.consensus.v1.StoreAdmin').ChangeSettings;
/** Disk space that the node may fill during the test before it reaches its free-space reserve. */
const ROOM_BYTES = 300 << 20;
/** Random, because compression would otherwise make room before any garbage is collected. */
const VALUE = randomBytes(256 << 10);
/** Folder on a file system that other programs rarely write to, so that the free space stays stable during the test. */
const QUIET_FOLDER = process.env.SYNOD_QUIET_FOLDER ?? (existsSync('/dev/shm') ? '/dev/shm' : tmpdir());

const root = mkdtempSync(join(QUIET_FOLDER, 'synod-full-'));
const channels = new GrpcChannels();
let processes: LoggedProcess[] = [];
let endpoints: readonly string[];
let client: Synod;

const setRetention = (retentionMs: number) =>
  channels.callUnary(endpoints[0] ?? '', CHANGE_SETTINGS, { retentionMs }, { deadlineMs: 30_000, idempotent: true });

beforeAll(async () => {
  const reserveBytes = (await freeBytesOf([root])) - ROOM_BYTES;
  if (reserveBytes < 1 << 30) throw new Error(`${QUIET_FOLDER} has too little free space; set SYNOD_QUIET_FOLDER`);
  const plan = planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE))));
  processes = plan.processes.map((node) => {
    const own = node.service === 'consensus' ? ['--shards', '4'] : ['--disk-reserve-bytes', String(reserveBytes)];
    const flags = [...flagsOf(plan, node, join(root, node.id)), ...own];
    return new LoggedProcess(node.id, { program: builtProgram(node.service), flags });
  });
  await Promise.all(processes.map((each) => each.logged('"ready"')));
  endpoints = addressesOf(plan, 'consensus');
  client = await connect({ endpoints });
});

afterAll(async () => {
  await Promise.all(processes.map((each) => each.end('SIGKILL')));
  rmSync(root, { recursive: true });
  channels.close();
  await client.close();
});

/**
 * Puts values until the node rejects a put twice in a row, and returns the number of successful puts. One rejection is not enough, because
 * a compaction can fill the disk for a moment.
 */
async function fill(keyOf: (index: number) => string): Promise<number> {
  for (let count = 0; ; count++) {
    const put = () => succeeds(client.kv.put(keyOf(count), VALUE));
    if (!(await put()) && !(await sleep(5_000).then(put))) return count;
  }
}

it.each([
  { garbage: 'deleted keys', keyOf: (index: number) => `key-${index}`, deletes: true },
  { garbage: 'overwritten values', keyOf: () => 'key', deletes: false },
])('a full disk accepts puts again once $garbage are collected', async ({ keyOf, deletes }) => {
  await setRetention(600_000);
  await client.kv.put('kept', 'precious');
  const count = await fill(keyOf);
  if (deletes) for (let index = 0; index < count; index++) await client.kv.delete(keyOf(index));
  await expect(client.kv.put('new', VALUE)).rejects.toMatchObject({ kind: 'no-space' });
  await setRetention(1_000);
  await eventually('an accepted put', () => succeeds(client.kv.put('new', VALUE)));
  expect(String(await client.kv.get('kept'))).toBe('precious');
});
