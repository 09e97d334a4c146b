// Runs one case of `links/cases.ts`: starts a cluster, breaks a link for good, and uses every feature. `e2e/links.campaign.spec.ts` starts it.
//   links-main.js CASE FOLDER SECONDS     SECONDS is the least time for which the leaders are observed
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { connect, type Synod } from '@synod/sdk';
import { CALLS, putAll, untilAllTakePuts, writeJobInput } from './links/calls';
import { CASES, type LinkCase } from './links/cases';
import { breakRoutes, createNetwork, lostPackets } from './links/firewall';
import { LinkCluster } from './links/link-cluster';
import { isolated } from './machines/isolation';
import { seconds } from './report';
import { persist } from './workloads/answers';

/** Time limit of each step. It only catches a hang. */
const STEP_MS = 150_000;
/** Time without an election after which a new cluster counts as settled. */
const SETTLED_MS = 2_000;
const PUT_MS = 30_000;
const PUT_PAUSE_MS = 2_000;

const say = (line: string): boolean => process.stdout.write(`${line}\n`);

/** Runs a case, and returns whether everything worked. */
async function run(chosen: LinkCase, folder: string, observeMs: number): Promise<boolean> {
  await createNetwork();
  const cluster = new LinkCluster(folder, chosen);
  const synod = await within(start(cluster));
  const roles = await cluster.roles();
  const routes = chosen.routes(roles);
  await breakRoutes(routes, chosen.treatment);
  const broken = routes.map(({ from, to }) => `${from} to ${to}`).join(', ');
  say(`oracle on machine ${roles.oracle}, master on ${roles.master}; broken: ${broken}`);
  if (!(await step('puts on all keys', () => untilAllTakePuts(synod)))) return false;

  const [electionsBefore, fromMs] = [cluster.elections.length, performance.now()];
  const results = await Promise.all([
    ...Object.entries(CALLS).map(([name, call]) => step(name, () => call(synod))),
    step('puts of a new client', async () => untilAllTakePuts(await connect(cluster.login))),
  ]);
  const errors = await putAll(synod, PUT_MS);
  while (performance.now() < fromMs + observeMs) {
    await sleep(PUT_PAUSE_MS);
    errors.push(...(await putAll(synod, PUT_MS)));
  }
  const changes = describeChanges(cluster.elections.slice(electionsBefore));
  say(`changes of leaders in the ${seconds(performance.now() - fromMs)} after the puts: ${changes}`);
  if (errors.length > 0) say(`FAILED: ${errors.length} later puts, such as: ${String(errors[0])}`);
  for (const death of cluster.deaths) say(`FAILED: ${death}`);
  const lost = await lostPackets();
  if (lost === 0) say('FAILED: the fault has hit no packet');
  return !results.includes(false) && errors.length + cluster.deaths.length === 0 && lost > 0;
}

/** Starts the cluster, and returns a client that has used every shard. */
async function start(cluster: LinkCluster): Promise<Synod> {
  await cluster.start();
  await cluster.roles();
  const synod = await persist(() => connect(cluster.login));
  await untilAllTakePuts(synod);
  await writeJobInput(synod);
  for (let seen = 0; seen < cluster.elections.length; await sleep(SETTLED_MS)) seen = cluster.elections.length;
  return synod;
}

/** Prints how long an action takes, or why it fails. Returns whether it succeeded. */
async function step(name: string, action: () => Promise<void>): Promise<boolean> {
  const fromMs = performance.now();
  try {
    await within(action());
    say(`${name}: ${seconds(performance.now() - fromMs)}`);
    return true;
  } catch (error) {
    say(`FAILED: ${name}, after ${seconds(performance.now() - fromMs)}: ${String(error)}`);
    return false;
  }
}

function within<T>(work: Promise<T>): Promise<T> {
  return Promise.race([work, sleep(STEP_MS).then(() => Promise.reject(new Error('it hangs')))]);
}

function describeChanges(elections: readonly string[]): string {
  const counts = [...new Set(elections)].map(
    (group) => `${group}: ${elections.filter((each) => each === group).length}`,
  );
  return counts.length === 0 ? 'none' : counts.join(', ');
}

async function main(): Promise<number> {
  const args = process.argv.slice(2);
  const [name = '', folder, observeSeconds] = args;
  const chosen = CASES[name];
  if (chosen === undefined || folder === undefined || !(Number(observeSeconds) >= 0))
    throw new Error('give a case, a folder and a number of seconds');
  // A parent with the id 1 alone does not prove the namespaces, because it may be the init process of a container.
  if (process.ppid !== 1 || process.env['SYNOD_LINKS_ISOLATED'] === undefined) {
    process.env['SYNOD_LINKS_ISOLATED'] = 'yes';
    return isolated(__filename, args);
  }
  process.stdin.on('end', () => process.exit(2)).resume();
  return (await run(chosen, folder, Number(observeSeconds) * 1_000)) ? 0 : 1;
}

main().then(
  (code) => process.exit(code),
  (error: unknown) => {
    say(inspect(error));
    process.exit(2);
  },
);
