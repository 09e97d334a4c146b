import path from 'node:path';
import { startLocalConsole } from '@synod/console';
import { Command } from 'commander';
import { showCoordination } from './coordination';
import { collectCorpus } from './corpus';
import { DemoCluster, PROGRAMS } from './demo-cluster';
import { showGrowth } from './growth';
import { loadText } from './load';
import { showMapReduce } from './map-reduce';
import { Report } from './report';
import { Screen } from './screen';
import { COORDINATION, GROWTH, LOAD, MAP_REDUCE, OPENING, START, STOPPING, TRANSFERS, USERS } from './story';
import { ACCOUNT_PREFIX, showTransfers } from './transfers';
import { addUser, showUsers } from './users';

const READY_MS = 90_000;

interface Options {
  readonly json?: boolean;
  readonly input?: string;
  readonly secure?: boolean;
}

/** Starts a cluster, runs every feature while processes are killed, and checks the results. */
async function main(): Promise<void> {
  const program = new Command('demo')
    .description('Runs a whole cluster on real input while nodes are killed, and checks every result.')
    .option('--json', 'one line of JSON on standard output; progress goes to standard error')
    .option('--input <folder>', 'use these files instead of the texts below node_modules')
    .option('--secure', 'run with TLS and users on every port')
    // Commander exits with 1 for wrong arguments. Here 1 means that a check failed.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse();
  const options = program.opts<Options>();
  const screen = new Screen(options.json === true ? process.stderr : process.stdout);
  const report = new Report(screen);
  screen.print(OPENING);
  const cluster = await DemoCluster.create(options.secure === true, (text) => report.say(text));
  const removed = removeOnEnd(cluster, screen);
  try {
    await run(report, cluster, options.input);
  } catch (error) {
    if (removed.stopping) return;
    report.check('the demo ran to its end', false, error instanceof Error ? error.message : String(error));
  } finally {
    await removed.remove();
  }
  report.summary();
  if (options.json === true)
    process.stdout.write(`${JSON.stringify({ checks: report.checks, phases: report.phases })}\n`);
  process.exit(report.ok ? 0 : 1);
}

async function run(report: Report, cluster: DemoCluster, input: string | undefined): Promise<void> {
  const corpus = path.join(cluster.folder, 'corpus');
  const from = input ?? path.resolve(__dirname, '../../../node_modules');
  const names = await collectCorpus(from, corpus, input !== undefined);

  await report.phase(START, async () => {
    const startedAt = performance.now();
    await cluster.supervisor.start();
    await cluster.supervisor.ready(READY_MS);
    const running = cluster.supervisor.running();
    report.check('start: every process is ready', running.length === 13, `${running.length} processes`);
    report.say(`${running.length} processes started in ${((performance.now() - startedAt) / 1000).toFixed(1)} s.`);
    // The console ends with this process. It has no buttons here, because the demo chooses its own faults.
    const { folder, supervisor } = cluster;
    const page = await startLocalConsole(PROGRAMS, { folder, plan: () => supervisor.plan, control: 'none' });
    report.say(`Watch the cluster in your browser: ${page.link}`);
    return { processes: running.length };
  });
  await report.phase(COORDINATION, () => showCoordination(report, cluster));
  const client = await cluster.connect();
  try {
    const secure = cluster.plan.security !== undefined;
    if (secure) await report.phase(USERS, () => showUsers(report, cluster, client.etcd));
    let stored: Awaited<ReturnType<typeof loadText>>['stored'] = [];
    await report.phase(LOAD, async () => {
      const loaded = await loadText(report, client, { folder: corpus, names });
      stored = loaded.stored;
      return loaded.figures;
    });
    const teller = secure ? await addUser(client.etcd, 'teller', ACCOUNT_PREFIX) : undefined;
    await report.phase(TRANSFERS, () => showTransfers(report, cluster, teller));
    await report.phase(GROWTH, () => showGrowth(report, cluster, client, stored));
    await report.phase(MAP_REDUCE, () => showMapReduce(report, cluster, { folder: corpus, names, stored }));
  } finally {
    await client.close();
  }
}

/** Installs handlers that stop the cluster's processes and delete its files, no matter how the demo ends. */
function removeOnEnd(cluster: DemoCluster, screen: Screen): { remove(): Promise<void>; stopping: boolean } {
  let removing: Promise<void> | undefined;
  const state = {
    stopping: false,
    remove: (): Promise<void> => (removing ??= cluster.remove()),
  };
  const stop = (code: number): void => {
    if (state.stopping) return;
    state.stopping = true;
    screen.print(STOPPING);
    screen.close();
    void state.remove().then(() => process.exit(code));
  };
  // The reader of the output has ended, for example `head`.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => stop(1));
  process.on('SIGINT', () => stop(130));
  process.on('SIGTERM', () => stop(143));
  process.on('SIGHUP', () => stop(129));
  // A changed parent id means that the process that started the demo was killed.
  const parent = process.ppid;
  setInterval(() => process.ppid !== parent && stop(1), 500).unref();
  return state;
}

void main();
