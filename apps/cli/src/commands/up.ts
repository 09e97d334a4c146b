import { isIP } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { resolvePlace } from '@synod/files';
import { type RunningConsole, startLocalConsole } from '@synod/console';
import { DEFAULT_SHARDS, type InitialShards, type Service, SERVICES } from '@synod/metadata';
import { bareHost, isLoopback } from '@synod/rpc';
import { type FolderLock, lockFolder, SynodError } from '@synod/runtime';
import {
  addressesOf,
  type ClusterPlan,
  DEFAULT_PORT_BASE,
  DEFAULT_SHAPE,
  fixedPorts,
  planCluster,
  loadOrCreatePlan,
  loadPlan,
  savePlan,
  securePlan,
  SINGLE_SHAPE,
  Supervisor,
} from '@synod/launcher';
import { checkPlatform, UsageError } from '@synod/service-kit';
import { lineOf } from '../failure';
import { consoleDoctor } from '../doctor/console-doctor';
import {
  checkPorts,
  DEFAULT_FOLDER,
  type ForegroundCluster,
  initialShards,
  portBase,
  PROGRAMS,
  reportEvent,
  runInForeground,
  serviceLock,
  SHARDS_HELP,
  stopRequested,
  unlessInherited,
} from '../foreground';
import { followPlan, PLAN_LOCK } from '../local-nodes';
import { finalizeLocalCluster } from '../store/self-finalize';
import { SYNOD } from '../terminal';
import { announceReady, announceStart, type ReadyCluster } from '../up-report';

/** Time limit for the whole cluster to become ready. */
const READY_MS = 120_000;

const HELP = `
The first start fixes the counts and ports in cluster.json, and a later start refuses flags that
differ. --bind holds only for one start. The first start of a newer release upgrades the folder, and
no earlier release opens it afterwards.

If the output is not a terminal, the command prints one line of JSON when the cluster is ready. It
has the addresses of the nodes, and the console's link as "consoleLink". Ctrl-C or SIGTERM stops all
nodes within 5 s.

--secure keeps its certificates in certs/ of --data, and renews them at a start within 30 days of
their expiry. With --single, a crash loses nothing, but a lost disk loses everything.

SYNOD_MEMORY_MB sets the memory that the nodes divide, and SYNOD_CACHE_SIZE, such as 4GiB, the cache
of each storage node. Each worker may use all the memory that is meant for workers, so together they
can exceed it.

Examples:
  synod up --single
  synod up --secure --data /tmp/second --port-base 12379`;

interface UpOptions {
  readonly data: string;
  readonly consensus: string;
  readonly storage: number;
  readonly coordinators: number;
  readonly masters: number;
  readonly workers: number;
  readonly shards?: InitialShards;
  readonly portBase?: number;
  readonly restart: boolean;
  readonly json?: boolean;
  readonly single?: boolean;
  readonly secure?: boolean;
  readonly bind?: string;
  readonly insecureListen?: boolean;
  readonly jobFolders?: readonly string[];
  readonly scratch?: string;
}

export function upCommand(): Command {
  return new Command('up')
    .description('Run a cluster on this machine, one process for each node, until Ctrl-C.')
    .option('--data <folder>', 'folder for all data, logs and ports; a later start continues from it', DEFAULT_FOLDER)
    .addOption(new Option('--consensus <count>', 'consensus members').choices(['1', '3', '5']).default('3'))
    .option('--storage <count>', 'storage nodes', count, DEFAULT_SHAPE['storage-shard'])
    .option('--coordinators <count>', 'transaction coordinators', count, DEFAULT_SHAPE['txn-coordinator'])
    .option('--masters <count>', 'MapReduce masters', count, DEFAULT_SHAPE['mapreduce-master'])
    .option('--workers <count>', 'MapReduce workers', count, DEFAULT_SHAPE['mapreduce-worker'])
    .option('--shards <count>', `${SHARDS_HELP} (default: ${DEFAULT_SHARDS})`, initialShards)
    .option('--port-base <port>', `first port instead of ${DEFAULT_PORT_BASE}; all other ports move along`, portBase)
    .addOption(
      new Option('--single', 'one node of each service, all in one process, for development and tests').conflicts([
        'consensus',
        'storage',
        'coordinators',
        'masters',
        'workers',
      ]),
    )
    .option('--secure', 'TLS and users on every port; creates the certificates, and stays on for later starts')
    .option(
      '--bind <ip>',
      'also serve clients at this address, such as 0.0.0.0 in a container; they need --tunnel',
      ipAddress,
    )
    .option('--insecure-listen', 'allow a --bind that other machines reach, without TLS and users')
    .option(
      '--job-folders <folders>',
      'folders and s3:// buckets a,b,… that jobs may use (default: working and temporary folder; without --secure also home)',
      (text) => text.split(',').filter((each) => each !== ''),
    )
    .option('--scratch <folder>', 'folder or s3:// URL for the rows between stages (default: scratch, in --data)')
    .option('--no-restart', 'do not restart processes that die')
    .option('--json', 'print the ready cluster as one JSON object, as if the output were not a terminal')
    .addHelpText('after', HELP)
    .hook('preAction', checkPlatform)
    .action((options: UpOptions, command: Command) => up(options, command));
}

async function up(options: UpOptions, command: Command): Promise<void> {
  const folder = path.resolve(options.data);
  for (const each of options.jobFolders ?? []) resolvePlace(each); // Refuses an unknown URL before anything starts.
  const scratch = options.scratch && resolvePlace(options.scratch);
  const fresh = freshPlan(options);
  await checkBind(folder, options);
  await checkPorts(folder, SERVICES, fresh, options.bind);
  const locks = await lockCluster(folder, options);
  try {
    let plan = await loadOrCreatePlan(folder, () => Promise.resolve(fresh));
    if (options.single === true) checkSingle(folder, plan);
    checkKeptSettings(folder, plan, fresh, command);
    plan = { ...(await withSecurity(plan, folder, options)), bind: options.bind, scratch: scratch || undefined };
    const { single = false, json = false } = options;
    if (!single) announceStart(plan, json);
    const cluster = await clusterOf(plan, folder, options);
    const supervisor = cluster instanceof Supervisor ? cluster : undefined;
    let isStarting = true;
    const page = await startLocalConsole(
      PROGRAMS,
      {
        folder,
        plan: () => supervisor?.plan ?? plan,
        control: supervisor ?? 'none',
        isStarting: () => isStarting,
      },
      consoleDoctor,
    );
    // The console stops first, because it resumes the nodes that a visitor has paused.
    const stop = stopRequested().then(() => page.stop());
    await runInForeground(cluster, stop, {
      readyMs: READY_MS,
      complete: () => finalizeLocalCluster(plan, stop),
      onReady: () => {
        isStarting = false;
        announceReady(readyCluster(cluster, plan, page), folder, json);
      },
    }).finally(() => page.stop());
  } finally {
    await Promise.all(locks.map((lock) => lock.release()));
  }
}

/**
 * Applies the services' rule for listening without TLS, before anything is created.
 * @throws {UsageError} if `--bind` would open a cluster without TLS to other machines, and `--insecure-listen` is absent
 */
async function checkBind(folder: string, { bind, secure, insecureListen = false }: UpOptions): Promise<void> {
  if (bind === undefined && insecureListen) throw new UsageError('--insecure-listen needs --bind');
  if (bind === undefined) return;
  const isSecure = secure === true || (await loadPlan(folder))?.security !== undefined;
  if (isSecure && insecureListen)
    throw new UsageError('a secure cluster has TLS on every port; remove --insecure-listen');
  if (isSecure || insecureListen || isLoopback({ host: bind, port: 0 })) return;
  throw new UsageError(
    `--bind ${bind} is reachable from other machines and has no TLS; add --secure, or --insecure-listen to let anybody on the network read and change all data`,
  );
}

/** Applies the `--secure` flag and saves it. Later starts stay secure even if the flag is omitted. */
async function withSecurity(plan: ClusterPlan, folder: string, options: UpOptions): Promise<ClusterPlan> {
  if (options.secure !== true && plan.security === undefined) return { ...plan, jobFolders: options.jobFolders };
  const jobFolders = options.jobFolders ?? plan.security?.jobFolders ?? [process.cwd(), tmpdir()];
  const secured = await securePlan(plan, folder, jobFolders);
  await savePlan(folder, secured);
  return secured;
}

/** Reports whether the cluster plan has one node per service. Only such a cluster can run in a single process. */
function isSingle(plan: ClusterPlan): boolean {
  return SERVICES.every((service) => countOf(plan, service) === SINGLE_SHAPE[service]);
}

/**
 * Checks that the cluster can run in a single process (`--single`).
 * @throws {SynodError} `failed-precondition` if it has too many nodes
 */
function checkSingle(folder: string, plan: ClusterPlan): void {
  if (isSingle(plan)) return;
  const { length } = plan.processes;
  throw new SynodError(
    'failed-precondition',
    `${folder} belongs to a cluster of ${length} nodes; start it without --single, or use another --data folder`,
  );
}

/** Returns a cluster with one process per node. With `--single`, all nodes run in this process. */
async function clusterOf(plan: ClusterPlan, folder: string, options: UpOptions): Promise<ForegroundCluster> {
  const { single, restart } = options;
  if (single !== true) {
    const supervisor = new Supervisor({ plan, folder, programs: PROGRAMS, restart, report: reportEvent });
    void followPlan(folder, supervisor);
    return supervisor;
  }
  // Load the services only here, so that other commands start faster.
  const { SingleProcess } = await import('../single-process.js');
  return new SingleProcess({ plan, folder, failed: exitWith });
}

function exitWith(error: Error): never {
  process.stderr.write(lineOf(error));
  process.exit(1);
}

/** Locks the data folder, so that no other `up` or `serve` command can use it. */
async function lockCluster(folder: string, { single }: UpOptions): Promise<FolderLock[]> {
  const locks: FolderLock[] = [];
  try {
    for (const name of ['synod.lock', ...SERVICES.map(serviceLock)]) locks.push(await lockFolder(folder, name));
    // A single process cannot start further nodes.
    if (single === true) locks.push(await lockFolder(folder, PLAN_LOCK));
    return locks;
  } catch (error) {
    await Promise.all(locks.map((lock) => lock.release()));
    throw error;
  }
}

/**
 * Checks that the flags agree with the settings that an existing cluster keeps, such as `--workers`.
 * @throws {UsageError} if a flag asks for another cluster
 */
function checkKeptSettings(folder: string, plan: ClusterPlan, asked: ClusterPlan, command: Command): void {
  const flags: readonly (readonly [option: string, flag: string, service: Service])[] = [
    ['consensus', '--consensus', 'consensus'],
    ['storage', '--storage', 'storage-shard'],
    ['coordinators', '--coordinators', 'txn-coordinator'],
    ['masters', '--masters', 'mapreduce-master'],
    ['workers', '--workers', 'mapreduce-worker'],
  ];
  const given = (option: string): boolean => command.getOptionValueSource(option) === 'cli';
  const differing = flags
    .filter(([option, , service]) => given(option) && countOf(plan, service) !== countOf(asked, service))
    .map(([, flag]) => flag);
  if (given('portBase') && addressesOf(plan, 'consensus')[0] !== addressesOf(asked, 'consensus')[0]) {
    differing.push('--port-base');
  }
  // A plan without a number has left the choice to the members' environment, so the flag may differ from it.
  if (given('shards') && plan.shards !== asked.shards) differing.push('--shards');
  if (differing.length === 0) return;
  const nodes = differing.includes('--storage') ? `; to add or remove storage nodes, see "${SYNOD} node --help"` : '';
  throw new UsageError(
    `${path.join(folder, 'cluster.json')} keeps the settings of the first start; leave out ${differing.join(' and ')}, or use another --data folder${nodes}`,
  );
}

function countOf(plan: ClusterPlan, wanted: Service): number {
  return plan.processes.filter(({ service }) => service === wanted).length;
}

function freshPlan(options: UpOptions): ClusterPlan {
  const shape =
    options.single === true
      ? SINGLE_SHAPE
      : {
          consensus: Number(options.consensus),
          'storage-shard': options.storage,
          'txn-coordinator': options.coordinators,
          'mapreduce-master': options.masters,
          'mapreduce-worker': options.workers,
        };
  const shards = options.shards ?? unlessInherited(DEFAULT_SHARDS);
  return { ...planCluster(shape, fixedPorts(options.portBase ?? DEFAULT_PORT_BASE)), shards };
}

function readyCluster(cluster: ForegroundCluster, plan: ClusterPlan, page: RunningConsole): ReadyCluster {
  const of = (service: Service): string[] => addressesOf(plan, service);
  return {
    ready: true,
    consensus: of('consensus'),
    storage: of('storage-shard'),
    coordinators: of('txn-coordinator'),
    masters: of('mapreduce-master'),
    workers: of('mapreduce-worker'),
    console: page.url,
    consoleLink: page.link,
    processes: cluster.running(),
    ...(plan.security && { certsDir: plan.security.certsDir }),
  };
}

function ipAddress(text: string): string {
  if (isIP(bareHost(text)) === 0) throw new InvalidArgumentError('expected an IP address, such as 0.0.0.0');
  return bareHost(text);
}

function count(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1 || value > 99)
    throw new InvalidArgumentError('expected a whole number from 1 to 99');
  return value;
}
