import path from 'node:path';
import { isatty } from 'node:tty';
import { InvalidArgumentError } from 'commander';
import { type InitialShards, initialShardsOf, type Service, SHARDS_WANTED } from '@synod/metadata';
import {
  checkPortsAreFree,
  type ClusterPlan,
  loadPlan,
  type Supervisor,
  type SupervisorEvent,
  watchNpm,
  watchParent,
} from '@synod/launcher';
import { FolderInUse, lockHolder } from '@synod/runtime';
import { treatOutputAsLog } from './log-output';

/** Folder with the bundled programs of all services. */
export const PROGRAMS = path.resolve(__dirname, '..');

/** Default data folder of a cluster, relative to the working folder. */
export const DEFAULT_FOLDER = '.synod';

/** Parses the value of `--port-base`. */
export function portBase(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1024 || value > 60_000) {
    throw new InvalidArgumentError('expected a port from 1024 to 60000');
  }
  return value;
}

/** Returns the name of a service's lock file. The lock stops two commands from running the service in the same data folder. */
export function serviceLock(service: Service): string {
  return `${service}.lock`;
}

/**
 * Checks that the ports of some services are free, without creating or changing the cluster's folder.
 * @param fresh plan for a folder that has none yet
 * @param bind see `ClusterPlan.bind`
 * @throws {SynodError} `failed-precondition` if a port is in use, or if another command runs one of the services in the folder
 */
export async function checkPorts(
  folder: string,
  services: readonly Service[],
  fresh: ClusterPlan,
  bind?: string,
): Promise<void> {
  for (const service of services) {
    const holder = await lockHolder(folder, serviceLock(service));
    if (holder !== undefined) throw new FolderInUse(folder, holder);
  }
  const { processes } = (await loadPlan(folder)) ?? fresh;
  await checkPortsAreFree(
    processes.filter(({ service }) => services.includes(service)),
    bind,
  );
}

/** Cluster that a command starts and stops. Its nodes run either in separate processes or in one shared process. */
export type ForegroundCluster = Pick<Supervisor, 'start' | 'ready' | 'running' | 'stop'>;

/**
 * Starts a cluster's processes, and runs them until the promise `stop` resolves. Stops the processes early if they do not become ready in
 * time.
 */
export async function runInForeground(
  cluster: ForegroundCluster,
  stop: Promise<void>,
  options: {
    readonly ids?: readonly string[];
    /** Time limit for the processes to become ready. */
    readonly readyMs: number;
    /** Last step of the start, which needs the ready processes. */
    readonly complete: () => Promise<void>;
    readonly onReady: () => void;
  },
): Promise<void> {
  try {
    await cluster.start(options.ids);
    const ready = cluster
      .ready(options.readyMs, options.ids)
      .then(options.complete)
      .then(() => true);
    if (await Promise.race([ready, stop.then(() => false)])) options.onReady();
    ready.catch(() => undefined);
    await stop;
  } finally {
    await cluster.stop();
  }
}

/**
 * Grace period after a SIGHUP. If the parent npm process exits within this period, the cluster keeps running. The exception is needed
 * because closing the terminal kills npm even under `nohup`.
 */
const HANGUP_MS = 2_000;

/**
 * Resolves when this process receives a stop signal, or when the parent process named in SYNOD_PARENT_PID exits. `startCluster` and
 * `synod host` set this variable. From now on, the process outlasts the reader of its output, such as a terminal that closes.
 */
export function stopSignalled(): Promise<void> {
  treatOutputAsLog();
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => resolve());
    process.on('SIGHUP', () => {
      if (!outlivesTerminal()) resolve();
    });
    const parent = process.env['SYNOD_PARENT_PID'];
    if (parent !== undefined) watchParent(resolve, Number(parent));
  });
}

/** Resolves like `stopSignalled`, and also when the `npx` command that started this process exits. */
export function stopRequested(): Promise<void> {
  return new Promise((resolve) => {
    void stopSignalled().then(resolve);
    let hungUpAtMs = -Infinity;
    process.on('SIGHUP', () => (hungUpAtMs = performance.now()));
    // Under `nohup`, a SIGHUP ends npm but must not end the cluster.
    watchNpm(() => {
      if (performance.now() - hungUpAtMs > HANGUP_MS) resolve();
    });
  });
}

/** Reports whether this process should keep running when its terminal closes, for example because `nohup` started it. */
function outlivesTerminal(): boolean {
  return !isatty(0) || path.basename(process.env['_'] ?? '') === 'nohup';
}

export function reportEvent(event: SupervisorEvent): void {
  if (event.kind === 'restarted') {
    process.stderr.write(`${event.id} was started again (pid ${event.pid})\n`);
    return;
  }
  if (event.kind === 'stopped') {
    process.stderr.write(`${event.id} (pid ${event.pid}) has stopped, and is not started again\n`);
    return;
  }
  const { id, pid, cause, error } = event;
  process.stderr.write(`${id} (pid ${pid}) died: ${cause}${error === undefined ? '' : `: ${error}`}\n`);
}

export const SHARDS_HELP =
  'shards of kv and queues in a new cluster: a power of two, or auto for one that splits by itself';

/** Parses the value of `--shards`. */
export function initialShards(text: string): InitialShards {
  const shards = initialShardsOf(text);
  if (shards === undefined) throw new InvalidArgumentError(`expected ${SHARDS_WANTED}`);
  return shards;
}

/** Returns the shards for a new plan; undefined if the members inherit `SYNOD_SHARDS`, which the plan's flag would override. */
export function unlessInherited(shards: InitialShards): InitialShards | undefined {
  return process.env['SYNOD_SHARDS'] ? undefined : shards;
}
