import path from 'node:path';
import { Command } from 'commander';
import {
  DEFAULT_PORT_BASE,
  DEFAULT_SHAPE,
  fixedPorts,
  planCluster,
  loadOrCreatePlan,
  checkPortsAreFree,
  Supervisor,
  watchParent,
} from '@synod/launcher';
import { SERVICES } from '@synod/metadata';
import { lockFolder } from '@synod/runtime';
import { UsageError } from '../failure';
import { followPlan } from '../store/local-nodes';
import { rebuildOnChange } from '../rebuild';
import { DEFAULT_FOLDER, PROGRAMS, reportEvent, runInForeground, serviceLock, stopRequested } from '../foreground';

interface ServeOptions {
  readonly data: string;
  readonly watch?: boolean;
}

/** Returns the `serve` command, which runs all processes of one service. */
export function serveCommand(): Command {
  return new Command('serve')
    .description('Run all processes of one service. "nx serve" calls this command.')
    .argument('<service>', SERVICES.join(', '))
    .option('--data <folder>', 'shared with the other services of the cluster', DEFAULT_FOLDER)
    .option('--watch', 'rebuild and restart when a source changes')
    .action((service: string, options: ServeOptions) => serve(service, options));
}

async function serve(name: string, options: ServeOptions): Promise<void> {
  const service = SERVICES.find((known) => known === name);
  if (service === undefined) throw new UsageError(`unknown service ${name}; one of ${SERVICES.join(', ')}`);
  const folder = path.resolve(options.data);
  const lock = await lockFolder(folder, serviceLock(service));
  try {
    const plan = await loadOrCreatePlan(folder, () =>
      Promise.resolve(planCluster(DEFAULT_SHAPE, fixedPorts(DEFAULT_PORT_BASE))),
    );
    const processes = plan.processes.filter((process) => process.service === service);
    await checkPortsAreFree(processes);
    const ids = processes.map(({ id }) => id);
    const supervisor = new Supervisor({ plan, folder, programs: PROGRAMS, restart: true, report: reportEvent });
    if (service === 'storage-shard') void followPlan(folder, supervisor);
    const currentIds = () => supervisor.plan.processes.filter((each) => each.service === service).map(({ id }) => id);
    if (options.watch === true) rebuildOnChange(service, () => supervisor.restart(currentIds()));
    // Nx stops its tasks with a signal. A killed Nx sends no signal, so also check whether the parent process still runs.
    const stop = Promise.race([stopRequested(), new Promise<void>((resolve) => watchParent(resolve))]);
    await runInForeground(supervisor, stop, {
      ids,
      // There is no time limit, because services start in any order and wait for one another.
      readyMs: Infinity,
      onReady: () => process.stdout.write(`${service}: ${ids.join(', ')} ready\n`),
    });
  } finally {
    await lock.release();
  }
}
