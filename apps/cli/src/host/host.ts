import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { CertsFolder } from '@synod/certificates';
import { isReady, prepareClusterFolder, type ProcessPlan, Supervisor, type SupervisorEvent } from '@synod/launcher';
import { formatAddress } from '@synod/rpc';
import { type FolderLock, lockFolder } from '@synod/runtime';
import { checkPlatform, UsageError } from '@synod/service-kit';
import { PROGRAMS, reportEvent, serviceLock, stopRequested } from '../foreground';
import { followerArguments, keepFollowing } from './host-follower';
import { readHostOptions, withHostOptions } from './host-options';
import { type HostPlan, planHost } from './host-plan';

const READY_POLL_MS = 500;
/** Exit code of a service whose settings are wrong. */
const WRONG_SETTING = 2;

const HELP = `
In the file of --config, a section takes the flags of one service in camelCase. Flags of this
command take precedence over the file:
  hosts: [m1, m2, m3]
  host: m1
  dataDir: /var/lib/synod
  certsDir: /etc/synod
  zone: rack-1
  mapreduce-worker:
    slots: 4

A wrong line ends the command with exit code 2. The nodes log to standard error. To restart one
node, as after a change of its section, send it SIGTERM:
  pkill -f 'node-id storage-shard-'

The nodes divide the machine's memory, or SYNOD_MEMORY_MB. A storage node gets 1,024 MiB, a member
512, a coordinator or master 256, and the system 384; on a small machine, these shares shrink. The
worker gets the rest, up to 4,224 MiB. Worker and storage node each get half of any further memory.

If --hosts has only one machine, the scratch data of pipelines lies in scratch/ of --data-dir.

For a new cluster with five consensus members, give all machines --members 5. To add a member later,
run "synod member add", and start its machine with the higher --members and --join. Give both flags
to the other machines at their next start.

--backup runs "synod backup follow PLACE --take-turns", and restarts it if it ends. Its lines in the
log begin with "backup:".
  - In a secure cluster, --certs-dir needs the key of the user root, or of a user "backup" with the
    role root.
  - Spell the place alike on all machines, or each spelling gets a follower of its own.
  - If the following machine stops, another continues within 10 s; after a crash, within 40 s.
  - If the folder is not shared, the next machine begins with a full backup. "synod status" names
    the machine with the latest moment.
  - If the place fails, the follower tries again, and no other takes over. If only its machine
    cannot reach the place, restart that machine without --backup.

Examples:
  synod host --hosts m1,m2,m3 --host m1 --certs-dir certs --data-dir data
  synod host --config /etc/synod/config.yaml --backup s3://vault/main --backup-keep 7d`;

export function hostCommand(): Command {
  return withHostOptions(new Command('host'))
    .description('Run all five services of this machine in a cluster of several machines, until Ctrl-C.')
    .addHelpText('after', HELP)
    .hook('preAction', checkPlatform)
    .action((_: unknown, command: Command) => runHost(planHost(readHostOptions(command), hostname())));
}

async function runHost(plan: HostPlan): Promise<void> {
  checkCertificates(plan);
  const locks: FolderLock[] = [];
  try {
    for (const { service } of plan.processes) locks.push(await lockFolder(plan.folder, serviceLock(service)));
    await prepareClusterFolder(plan.folder);
    await supervise(plan);
  } finally {
    await Promise.all(locks.map((lock) => lock.release()));
  }
}

/**
 * Runs the processes until a signal arrives. A process that fails is restarted, and the others go on: a full disk of the worker must not
 * cost the cluster a consensus member.
 * @throws {UsageError} if a process rejects its settings at its first start
 */
async function supervise(plan: HostPlan): Promise<void> {
  const follower = followerArguments(plan);
  let following: Promise<void> | undefined;
  const restarted = new Set<string>();
  const ended = new AbortController();
  let refuse: (error: UsageError) => void = () => undefined;
  const refused = new Promise<never>((_, reject) => (refuse = reject));
  const report = (event: SupervisorEvent): void => {
    if (event.kind === 'died' && event.code === WRONG_SETTING && !restarted.has(event.id))
      return refuse(new UsageError(`${event.id} does not start: ${event.error ?? event.cause}`));
    if (event.kind === 'restarted') restarted.add(event.id);
    reportEvent(event);
  };
  const supervisor = new Supervisor({
    plan,
    folder: plan.folder,
    programs: PROGRAMS,
    restart: true,
    restartStopped: true,
    output: (line) => void process.stderr.write(`${line}\n`),
    report,
  });
  const stop = stopRequested();
  try {
    await supervisor.start();
    for (const { id, pid } of supervisor.running()) process.stdout.write(`${id} is starting (pid ${pid})\n`);
    for (const each of plan.processes) void announceWhenReady(plan, each, ended.signal);
    if (follower !== undefined) following = keepFollowing(follower, ended.signal);
    await Promise.race([stop, refused]);
  } finally {
    ended.abort();
    // The follower needs the nodes to give up its turn.
    await following;
    await supervisor.stop();
  }
}

/** Prints a line when a process is ready. There is no time limit, because the machines start in any order and wait for one another. */
async function announceWhenReady(plan: HostPlan, node: ProcessPlan, ended: AbortSignal): Promise<void> {
  while (!(await isReady(plan, node).catch(() => false))) {
    await pause(READY_POLL_MS);
    if (ended.aborted) return;
  }
  process.stdout.write(`${node.id} is ready at ${formatAddress({ host: plan.host.name, port: node.ports.client })}\n`);
}

/** Refuses a folder that lacks a file of this machine. The folder of another machine, or another order of `--hosts`, has that effect. */
function checkCertificates({ security, processes, host }: HostPlan): void {
  if (security === undefined) return;
  const folder = new CertsFolder(security.certsDir);
  const own = processes.map(({ id }) => folder.filesOf({ kind: 'node', name: id }));
  const files = [folder.authorityFiles.cert, ...own.flatMap(({ cert, key }) => [cert, key])];
  const missing = files.find((file) => !existsSync(file));
  if (missing === undefined) return;
  throw new UsageError(
    `${missing} does not exist; copy the folder hosts/${host.name} of "synod certs" here, and give both commands the same --hosts`,
  );
}
