#!/usr/bin/env node
// Runs longer tests than `npm test`. Simulations run with many seeds, and end-to-end tests run repeatedly on a busy machine.
//   npm run campaign [-- STAGE … [OPTION …]]     stages: storm simulation mutants e2e http2 deploy; the options are those of the storm
import { spawn } from 'node:child_process';
import { checkNames, inSequence, jest, runLanes, simulator, storm } from './runner.mjs';

/** Number of seeds for each simulation area. A run of this size is expected to reach every rare state. */
const SEEDS = 1_000;
/** Number of seeds for the area `jobs`, whose runs take only milliseconds. */
const JOB_SEEDS = 100_000;
/** Number of times that the end-to-end test suite runs under load. */
const RUNS_UNDER_LOAD = 5;
/** Number of random frame sequences in the differential test against node:http2. */
const HTTP2_RUNS = 500_000;
/** Tests that follow docs/deployment.md. They need root and further programs, and have their own stage. */
const DEPLOYMENT = 'tools/deployment/e2e';
/** Time limit for a stage. A stage that takes longer counts as hung. */
const LIMIT = { minutesMax: 12 * 60 };

const seedsOf =
  (area, seeds = SEEDS) =>
  () =>
    simulator(['--area', area, '--seeds', String(seeds)], LIMIT);

async function underLoad() {
  const load = spawn(process.execPath, ['-e', 'for (;;);'], { stdio: 'ignore' });
  try {
    return await jest('e2e', ['--config', 'jest.campaign.config.cjs', `--testPathIgnorePatterns=${DEPLOYMENT}`], LIMIT);
  } finally {
    load.kill('SIGKILL');
  }
}

async function besideNodeHttp2() {
  process.env.SYNOD_FUZZ_SEED ??= String(Date.now() % 2 ** 31);
  process.env.SYNOD_FUZZ_RUNS ??= String(HTTP2_RUNS);
  return await jest('http2', ['libs/network/rpc/src/http2/twin.spec.ts'], LIMIT);
}

const args = process.argv.slice(2);
const firstOption = args.findIndex((arg) => arg.startsWith('-'));
const wanted = firstOption < 0 ? args : args.slice(0, firstOption);
const options = args.slice(wanted.length);

const STAGES = {
  // First, so that a wrong option shows at once.
  storm: () => storm(options),
  simulation: inSequence(
    seedsOf('cluster'),
    seedsOf('store'),
    seedsOf('elastic'),
    seedsOf('forgetting'),
    seedsOf('consensus'),
    seedsOf('users'),
    seedsOf('backup'),
    seedsOf('healing'),
    seedsOf('jobs', JOB_SEEDS),
  ),
  mutants: () => simulator(['--mutants'], LIMIT),
  e2e: inSequence(...Array.from({ length: RUNS_UNDER_LOAD }, () => underLoad)),
  http2: besideNodeHttp2,
  deploy: () => jest('deploy', ['--config', 'jest.campaign.config.cjs', DEPLOYMENT], LIMIT),
};

// Without the storm, an option is as wrong as an unknown stage.
checkNames(wanted.length === 0 || wanted.includes('storm') ? wanted : args, Object.keys(STAGES));
await runLanes(
  Object.fromEntries(Object.entries(STAGES).filter(([name]) => wanted.length === 0 || wanted.includes(name))),
);
