import { spawn } from 'node:child_process';
import path from 'node:path';
import { eventually } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { command } from '../../../storm/src/machines/command';
import { IP, type MachineName, MACHINES } from '../../../storm/src/machines/layout';
import { ETCD } from '../consensus/system';
import { type ReplicaSet, startMongo } from '../mongodb';
import { MEASURED_SHARDS } from '../store/synod-cluster';

// Each system has one copy on each of three machines. Their processes end with the namespaces.

const CLI = path.resolve(__dirname, '../../apps/cli/main.js');
const SERVICES = 'consensus,storage-shard,txn-coordinator';

export const SYNOD_ENDPOINTS = MACHINES.map((machine) => `${IP[machine]}:2379`);
export const ETCD_ENDPOINTS = MACHINES.map((machine) => `${IP[machine]}:12379`);

/** @param leaderZone zone that leads, with the oracle on a lease */
export async function startSynod(folder: string, leaderZone: MachineName | undefined): Promise<Synod> {
  const hosts = MACHINES.map((machine) => IP[machine]).join();
  for (const machine of MACHINES) {
    const flags = [
      '--hosts',
      hosts,
      '--host',
      IP[machine],
      '--zone',
      machine,
      '--data-dir',
      path.join(folder, machine),
    ];
    const lease = leaderZone === undefined ? [] : ['SYNOD_LEASE_READS=true', 'SYNOD_ORACLE_LEASE=true'];
    start(machine, [
      'env',
      ...lease,
      process.execPath,
      CLI,
      'host',
      ...flags,
      `--shards=${MEASURED_SHARDS.SYNOD_SHARDS}`,
      '--services',
      SERVICES,
      '--insecure-listen',
    ]);
  }
  const synod = await connect({ endpoints: SYNOD_ENDPOINTS, timeoutMs: 60_000 });
  await synod.kv.put('ready', '', { timeoutMs: 60_000 });
  if (leaderZone === undefined) return synod;
  const cli = (...args: string[]): Promise<string> =>
    command(process.execPath, [CLI, ...args, '--endpoints', SYNOD_ENDPOINTS.join()]);
  await cli('settings', '--leader-zone', leaderZone);
  await eventually('all leaders to be in one zone', async () => {
    const { nodes } = JSON.parse(await cli('node', 'list', '--json')) as { nodes: { zone: string; leaders: number }[] };
    return nodes.every(({ zone, leaders }) => zone === leaderZone || leaders === 0);
  });
  return synod;
}

export function startReplicaSet(): Promise<ReplicaSet | undefined> {
  return startMongo(
    MACHINES.map((machine) => ({ host: IP[machine], port: 27_017, wrapper: ['ip', 'netns', 'exec', machine] })),
  );
}

export function startEtcd(folder: string): void {
  const places = MACHINES.map((name, index) => ({
    name,
    folder: path.join(folder, `etcd-${name}`),
    client: ETCD_ENDPOINTS[index] ?? '',
    peer: `${IP[name]}:12380`,
    http: '',
  }));
  for (const place of places) start(place.name, ETCD.commandLine(place, places));
}

function start(machine: MachineName, line: readonly string[]): void {
  spawn('ip', ['netns', 'exec', machine, ...line], { stdio: 'ignore' });
}
