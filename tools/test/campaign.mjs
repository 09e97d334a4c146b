#!/usr/bin/env node
// @ts-check
// Runs longer tests than `npm test -- all`. Simulations run with more seeds, and end-to-end tests run repeatedly on a busy machine.
//   npm run campaign [-- STAGE … [OPTION …]]     stages: storm simulation mutants e2e http2 kubernetes deploy; the options are those of the storm
import { spawn } from 'node:child_process';
import { checkNames, conclude, run } from './test-run.mjs';

/** Number of times that the end-to-end test suite runs under load. */
const RUNS_UNDER_LOAD = 5;
/** Number of random frame sequences in the differential test against node:http2. */
const HTTP2_RUNS = 500_000;
/** Tests that follow docs/deployment.md. They need root and further programs, and have their own stage. */
const DEPLOYMENT = 'tools/deployment/e2e/deployment.campaign';
/** Tests with a real kube-apiserver, which have their own stage too. */
const KUBERNETES = 'tools/deployment/e2e/kubernetes.campaign';
/** Time limit for a command. A command that takes longer counts as hung. */
const LIMIT = { minutesMax: 12 * 60 };
/** Longest time limit that a timer can hold. The storm limits its own waits, and may run for days. */
const STORM_LIMIT = { minutesMax: 24 * 24 * 60 };

const JEST = 'node_modules/.bin/jest';
const CAMPAIGN_TESTS = ['--config', 'jest.campaign.config.cjs'];
const SIMULATOR = ['--enable-source-maps', 'dist/tools/simulator/main.js', '--counts'];

const args = process.argv.slice(2);
const firstOption = args.findIndex((arg) => arg.startsWith('-'));
const wanted = firstOption < 0 ? args : args.slice(0, firstOption);

/** @type {Record<string, () => Promise<import('./tally.mjs').TaskResult[]>>} */
const STAGES = {
  // First, so that a wrong option shows at once.
  storm,
  simulation: async () => [await run('simulation', [process.execPath, ...SIMULATOR, '--size', 'campaign'], LIMIT)],
  mutants: async () => [await run('mutants', [process.execPath, ...SIMULATOR, '--mutants'], LIMIT)],
  e2e: underLoad,
  http2: besideNodeHttp2,
  kubernetes: async () => [await run('kubernetes', [JEST, ...CAMPAIGN_TESTS, KUBERNETES], LIMIT)],
  deploy: async () => [await run('deploy', [JEST, ...CAMPAIGN_TESTS, DEPLOYMENT], LIMIT)],
};

// Without the storm, an option is as wrong as an unknown stage.
checkNames(wanted.length === 0 || wanted.includes('storm') ? wanted : args, Object.keys(STAGES));
const results = [];
for (const [name, stage] of Object.entries(STAGES))
  if (wanted.length === 0 || wanted.includes(name)) results.push(...(await stage()));
conclude(results);

async function storm() {
  const options = args.slice(wanted.length);
  const result = await run('storm', [process.execPath, 'dist/tools/storm/main.js', ...options], STORM_LIMIT);
  // A machine that cannot run a storm has not failed one.
  if (!/^not run: /m.test(result.output)) return [result];
  return [{ ...result, succeeded: true, output: `${result.output}0 passed, 0 failed\n` }];
}

async function underLoad() {
  const load = spawn(process.execPath, ['-e', 'for (;;);'], { stdio: 'ignore' });
  process.on('exit', () => load.kill('SIGKILL'));
  const runs = [];
  while (runs.length < RUNS_UNDER_LOAD)
    runs.push(
      await run('e2e', [JEST, ...CAMPAIGN_TESTS, `--testPathIgnorePatterns=${DEPLOYMENT}|${KUBERNETES}`], LIMIT),
    );
  load.kill('SIGKILL');
  return runs;
}

async function besideNodeHttp2() {
  process.env['SYNOD_FUZZ_SEED'] ??= String(Date.now() % 2 ** 31);
  process.env['SYNOD_FUZZ_RUNS'] ??= String(HTTP2_RUNS);
  const noTimeLimit = `--testTimeout=${LIMIT.minutesMax * 60_000}`;
  return [await run('http2', [JEST, noTimeLimit, 'libs/network/rpc/src/http2/twin.spec.ts'], LIMIT)];
}
