import { execFileSync, spawn, type SpawnOptions, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { chown, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { freePorts } from '@synod/launcher';
import { Redis } from 'ioredis';
import { Pool } from 'pg';
import { familyOf, type System } from './system';

const HOST = '127.0.0.1';
/** Folder in which Debian installs PostgreSQL, outside the PATH. */
const DEBIAN_POSTGRES = '/usr/lib/postgresql';
/** Account `nobody`. PostgreSQL refuses to run as root. */
const NOBODY = { uid: 65_534, gid: 65_534 };
const CONNECTIONS_MAX = 128;

export interface Peer extends System {
  readonly port: number;
}

export interface Postgres extends Peer {
  readonly pool: Pool;
}

/** Starts one Redis server that syncs every write before it answers. Returns undefined if Redis is not installed. */
export async function startRedis(): Promise<(Peer & { readonly redis: Redis }) | undefined> {
  if (!isInstalled('redis-server')) return undefined;
  const { folder, port } = await place();
  const flags = ['--bind', HOST, '--port', `${port}`, '--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const server = await startServer('redis-server', flags, { cwd: folder });
  const redis = redisClient(port);
  return { ...server, port, redis, remove: () => redis.quit().then(() => server.remove()) };
}

/** Starts one PostgreSQL server with its default durability. Returns undefined if PostgreSQL is not installed. */
export async function startPostgres(): Promise<Postgres | undefined> {
  if (!isInstalled(postgresProgram('postgres'))) return undefined;
  const { folder, port } = await place();
  const isRoot = process.getuid?.() === 0;
  if (isRoot) await chown(folder, NOBODY.uid, NOBODY.gid);
  const options = { cwd: folder, ...(isRoot && NOBODY) };
  execFileSync(postgresProgram('initdb'), ['-D', folder, '-U', 'postgres', '-A', 'trust', '--no-locale'], options);
  const limits = [`--max_connections=${2 * CONNECTIONS_MAX}`, `--max_prepared_transactions=${CONNECTIONS_MAX}`];
  const server = await startServer(
    postgresProgram('postgres'),
    ['-D', folder, '-k', folder, '-p', `${port}`, ...limits],
    options,
  );
  const pool = postgresClient(port);
  return { ...server, port, pool, remove: () => pool.end().then(() => server.remove()) };
}

/** Returns the path of one of PostgreSQL's programs. */
export function postgresProgram(name: string): string {
  const release = existsSync(DEBIAN_POSTGRES) ? readdirSync(DEBIAN_POSTGRES).at(-1) : undefined;
  return release === undefined ? name : path.join(DEBIAN_POSTGRES, release, 'bin', name);
}

/** Returns a client that sends the calls of one event-loop turn together, as Synod's SDK does. */
export function redisClient(port: number): Redis {
  return new Redis(port, HOST, { enableAutoPipelining: true });
}

export function postgresClient(port: number): Pool {
  return new Pool({ host: HOST, port, user: 'postgres', max: CONNECTIONS_MAX, idleTimeoutMillis: 0 });
}

function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version']).error === undefined;
}

async function place(): Promise<{ folder: string; port: number }> {
  const [port = 0] = await freePorts(1);
  return { folder: await mkdtemp(path.join(tmpdir(), 'synod-bench-peer-')), port };
}

/** Starts a server in its data folder, and waits until it logs that it is ready. */
async function startServer(program: string, flags: string[], options: SpawnOptions & { cwd: string }): Promise<System> {
  const child = spawn(program, flags, { ...options, stdio: 'pipe' });
  const exited = once(child, 'exit');
  process.once('exit', () => child.kill());
  await new Promise<void>((resolve, reject) => {
    let output = '';
    const read = (chunk: Buffer): void => {
      output = output.slice(-1_000) + chunk.toString();
      if (/ready to accept connections/i.test(output)) resolve();
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    exited.then(() => reject(new Error(`${program} ended: ${output}`)), reject);
  });
  return {
    processes: () => familyOf(child.pid ?? 0).map((pid) => ({ role: 'server', pid })),
    remove: async () => {
      child.kill();
      await exited;
      await rm(options.cwd, { recursive: true, force: true });
    },
  };
}
