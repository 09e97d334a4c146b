import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { eventually } from '@synod/harness';
import { freePorts } from '@synod/launcher';
import { MongoClient } from 'mongodb';
import type { System } from './store/system';

export interface MongoMember {
  readonly host: string;
  readonly port: number;
  /** Command that runs `mongod`, such as `ip netns exec NAME`. */
  readonly wrapper?: readonly string[];
}

export interface ReplicaSet extends System {
  /** Client whose writes wait for the journals of a majority, as Synod's do. */
  readonly client: MongoClient;
  /** Address and options of `client`, for other processes. */
  readonly url: string;
}

const FLAGS = ['--replSet', 'bench', '--nounixsocket', '--setParameter', 'diagnosticDataCollectionEnabled=false'];
const OPTIONS = 'replicaSet=bench&w=majority&journal=true&maxPoolSize=256&serverSelectionTimeoutMS=60000';

/**
 * Starts a replica set of MongoDB, by default with three members on loopback. Returns undefined if `mongod` is not installed;
 * conda-forge has it in the package `mongodb`.
 */
export async function startMongo(given?: readonly MongoMember[]): Promise<ReplicaSet | undefined> {
  if (spawnSync('mongod', ['--version']).error !== undefined) return undefined;
  const members = given ?? (await freePorts(3)).map((port) => ({ host: '127.0.0.1', port }));
  const servers = await Promise.all(members.map(startMember));
  const addresses = members.map(({ host, port }) => `${host}:${port}`);
  const direct = await Promise.all(
    addresses.map((each) => MongoClient.connect(`mongodb://${each}/?directConnection=true`)),
  );
  const configuration = { _id: 'bench', members: addresses.map((host, _id) => ({ _id, host })) };
  await direct[0]?.db('admin').command({ replSetInitiate: configuration });
  await Promise.all(direct.map((each) => each.close()));
  const url = `mongodb://${addresses.join()}/?${OPTIONS}`;
  const client = await MongoClient.connect(url);
  return {
    client,
    url,
    processes: () => servers.flatMap((server) => server.processes()),
    remove: async () => {
      await client.close();
      await Promise.all(servers.map((server) => server.remove()));
    },
  };
}

/** Writes a checkpoint, and shrinks the cache of the primary, which serves all reads. The flag of `mongod` allows no less than 256 MiB. */
export async function limitCache({ client }: ReplicaSet, mebibytes: number): Promise<void> {
  const admin = client.db('admin');
  await admin.command({ fsync: 1 });
  await admin.command({ setParameter: 1, wiredTigerEngineRuntimeConfig: `cache_size=${mebibytes}M` });
  await eventually("MongoDB's cache to shrink", async () => {
    const { wiredTiger } = (await admin.command({ serverStatus: 1 })) as {
      wiredTiger: { cache: Record<string, number> };
    };
    return Number(wiredTiger.cache['bytes currently in the cache']) <= mebibytes * 2 ** 20;
  });
}

async function startMember({ host, port, wrapper = [] }: MongoMember): Promise<System> {
  const folder = await mkdtemp(path.join(tmpdir(), 'synod-bench-peer-'));
  const own = ['--bind_ip', host, '--port', `${port}`, '--dbpath', folder, '--wiredTigerCacheSizeGB', '2'];
  const [program = '', ...flags] = [...wrapper, 'mongod', ...FLAGS, ...own];
  const child = spawn(program, flags, { stdio: 'ignore' });
  const exited = once(child, 'exit');
  process.once('exit', () => child.kill('SIGKILL'));
  return {
    processes: () => [{ role: 'server', pid: child.pid ?? 0 }],
    remove: async () => {
      child.kill('SIGKILL');
      await exited;
      await rm(folder, { recursive: true, force: true });
    },
  };
}
