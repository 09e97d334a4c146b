import path from 'node:path';
import { checkPlatform, UsageError } from '@synod/service-kit';
import { Command } from 'commander';
import { startLocalConsole } from '@synod/console';
import {
  type ClusterPlan,
  DEFAULT_PORT_BASE,
  DEFAULT_SHAPE,
  fixedPorts,
  planCluster,
  loadOrCreatePlan,
  Supervisor,
  watchParent,
  SHOWN_SHARDS,
} from '@synod/launcher';
import { SERVICES } from '@synod/metadata';
import { lockFolder, systemTimers } from '@synod/runtime';
import { followPlan } from '../local-nodes';
import { consoleDoctor } from '../doctor/console-doctor';
import {
  checkPorts,
  DEFAULT_FOLDER,
  PROGRAMS,
  reportEvent,
  runInForeground,
  serviceLock,
  stopRequested,
  unlessInherited,
} from '../foreground';
import { finalizeLocalCluster } from '../store/self-finalize';
import { colorsOf } from '../terminal';
import { Narrator } from './narrator';
import { rebuildOnChange } from './rebuild';
import { logsOf, welcomeOf } from './welcome';

interface ServeOptions {
  readonly data: string;
  readonly watch?: boolean;
}

/** Returns the `serve` command, which runs all processes of one service. */
export function serveCommand(): Command {
  return new Command('serve')
    .description('Run all processes of one service. "nx serve" calls this command.')
    .argument('<service>', `${SERVICES.join(', ')}, or console`)
    .option('--data <folder>', 'shared with the other services of the cluster', DEFAULT_FOLDER)
    .option('--watch', 'rebuild and restart when a source changes')
    .hook('preAction', checkPlatform)
    .action((service: string, options: ServeOptions) => serve(service, options));
}

async function serve(name: string, options: ServeOptions): Promise<void> {
  if (name === 'console') return serveConsole(path.resolve(options.data));
  const service = SERVICES.find((known) => known === name);
  if (service === undefined) throw new UsageError(`unknown service ${name}; one of ${SERVICES.join(', ')}`);
  const folder = path.resolve(options.data);
  await checkPorts(folder, [service], defaultPlan());
  const lock = await lockFolder(folder, serviceLock(service));
  try {
    const plan = await sharedPlan(folder);
    const processes = plan.processes.filter((process) => process.service === service);
    const ids = processes.map(({ id }) => id);
    const narrator = new Narrator(systemTimers, (line) => process.stdout.write(line));
    const supervisor = new Supervisor({
      plan,
      folder,
      programs: PROGRAMS,
      restart: true,
      report: reportEvent,
      observe: (id, line) => narrator.read(id, line),
    });
    if (service === 'storage-shard') void followPlan(folder, supervisor);
    const currentIds = () => supervisor.plan.processes.filter((each) => each.service === service).map(({ id }) => id);
    if (options.watch === true)
      rebuildOnChange(
        service,
        () => supervisor.restart(currentIds()),
        (text) => narrator.say(text),
      );
    const stop = taskStopped().then(() => narrator.silence());
    // A service that waits for another one is not ready for a long time, and only its logs say why.
    narrator.say(`${service}: starting; logs in ${logsOf(service, options.data)}`);
    await runInForeground(supervisor, stop, {
      ids,
      // There is no time limit, because services start in any order and wait for one another.
      readyMs: Infinity,
      // One command suffices. Storage nodes are ready only after the consensus members, and an upgrade needs both.
      complete: () => (service === 'storage-shard' ? finalizeLocalCluster(supervisor.plan, stop) : Promise.resolve()),
      onReady: () => process.stdout.write(welcomeOf(service, supervisor.plan, options.data, process.stdout)),
    });
  } finally {
    await lock.release();
  }
}

async function serveConsole(folder: string): Promise<void> {
  const stop = taskStopped();
  const plan = await sharedPlan(folder);
  const running = await startLocalConsole(PROGRAMS, { folder, plan: () => plan, control: 'signals' }, consoleDoctor);
  const { green } = colorsOf(process.stdout);
  process.stdout.write(
    `${green(`console: ${running.link} ready`)}\n  open this address in a browser to watch the cluster\n`,
  );
  await stop;
  await running.stop();
}

/** Loads or creates the cluster plan, which the `serve` commands of all services share. */
function sharedPlan(folder: string): Promise<ClusterPlan> {
  return loadOrCreatePlan(folder, () => Promise.resolve(defaultPlan()));
}

function defaultPlan(): ClusterPlan {
  return { ...planCluster(DEFAULT_SHAPE, fixedPorts(DEFAULT_PORT_BASE)), shards: unlessInherited(SHOWN_SHARDS) };
}

/** Resolves when Nx stops this task with a signal. A killed Nx sends no signal, so the end of the parent process counts too. */
function taskStopped(): Promise<void> {
  return Promise.race([stopRequested(), new Promise<void>((resolve) => watchParent(resolve))]);
}
