#!/usr/bin/env node
// Runs the tests that continuous integration runs: style, types, contracts, unit tests, the simulation, its mutants, and end-to-end tests.
//   npm test [-- STAGE …]     stages: lint format typecheck contracts unit simulation mutants e2e
//   npm test -- quick         format, types, lint and unit tests of the files that differ from `main`
import { ensureBuilt, ensureGenerated } from '../build/ensure.mjs';
import { changedFiles, specsFor } from './changes.mjs';
import { bin, check, checkNames, inSequence, jest, runLanes, simulator } from './runner.mjs';

/** Project to build before each test stage, by stage name. */
const BUNDLES = { simulation: 'tools/simulator', mutants: 'tools/simulator', e2e: 'apps' };

/** Number of simulated seeds for each area. */
const SEEDS = {
  cluster: 5,
  store: 10,
  elastic: 3,
  forgetting: 2,
  healing: 5,
  backup: 3,
  consensus: 20,
  users: 20,
  jobs: 1000,
};
/** `SEEDS` as `area=count` pairs. The `simulation` stage runs these seeds, so the `mutants` stage needs no control runs for them. */
const SEED_PAIRS = Object.entries(SEEDS).map(([area, seeds]) => `${area}=${seeds}`);

// `GOMAXPROCS` limits the linter to one type checker, for the same reason as in `tsc` below.
const lint = (files = []) =>
  check(bin('oxlint'), ['--type-aware', '-c', 'oxlint.config.mjs', ...files], { env: { GOMAXPROCS: '1' } });
// Parallel checkers each check the shared types again, which nearly doubles the CPU time. The other lane can use the second core.
const tsc = (project) => () =>
  check(process.execPath, ['node_modules/ts7/bin/tsc', '--noEmit', '--checkers', '1', '-p', project]);
// Code for the browser has its own project, so that no other code sees the types of the DOM.
const typecheck = inSequence(tsc('tsconfig.json'), tsc('tools/playground/browser'), tsc('apps/console/browser'));
const contracts = () => check(process.execPath, ['tools/contracts/check.mjs']);

/**
 * Test stages, in two lists that run concurrently. Both lists need about the same CPU time. In each list, the stages that fail most often
 * come first.
 */
const LANES = [
  {
    e2e: () => jest('e2e', ['--config', 'jest.e2e.config.cjs']),
  },
  {
    lint: () => lint(),
    format: () => check(process.execPath, ['tools/test/format.mjs']),
    typecheck,
    contracts,
    // The heap of a worker grows with each file, which slows garbage collection. The limit makes Jest replace the worker.
    unit: () => jest('unit', ['--config', 'jest.config.cjs', '--workerIdleMemoryLimit=600MB']),
    simulation: () => simulator(['--areas', ...SEED_PAIRS]),
    mutants: () => simulator(['--mutants', '--recorded', '--sample', '--sound-through', ...SEED_PAIRS]),
  },
];

const wanted = process.argv.slice(2);
if (wanted[0] === 'quick') await runLanes(...quickLanes(changedFiles()));

const names = LANES.flatMap(Object.keys);
checkNames(wanted, [...names, 'quick']);
const chosen = wanted.length === 0 ? names : wanted;
ensureGenerated();
ensureBuilt([...new Set(chosen.flatMap((name) => BUNDLES[name] ?? []))]);
await runLanes(
  ...LANES.map((lane) => Object.fromEntries(Object.entries(lane).filter(([name]) => chosen.includes(name)))),
);

/** Returns the stages of a quick check. They cover only the changed files, except for the workspace-wide type check. */
function quickLanes(files) {
  ensureGenerated();
  const sources = files.filter((file) => /\.tsx?$/.test(file));
  const specs = specsFor(files);
  const format = () => check(bin('prettier'), ['--check', '--log-level', 'warn', '--ignore-unknown', ...files]);
  const unit = () => jest('unit', ['--config', 'jest.config.cjs', '--runTestsByPath', ...specs]);
  return [
    { typecheck, ...(sources.length > 0 && { lint: () => lint(sources) }) },
    {
      ...(files.length > 0 && { format }),
      ...(files.some((file) => file.startsWith('protos/')) && { contracts }),
      ...(specs.length > 0 && { unit }),
    },
  ];
}
