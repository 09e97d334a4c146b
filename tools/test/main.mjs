#!/usr/bin/env node
// @ts-check
// Runs targets of Nx, and adds up their results.
//   npm test                  style, types, contracts, unit tests, a few seeds, and a real cluster
//   npm test -- gate          the same, and more seeds, the easy mutants, and a fixed set of end-to-end tests
//   npm test -- rest          end-to-end tests, many seeds, and all mutants
//   npm test -- all           npm test and the rest
//   npm test -- quick         style and types, and the unit tests of the projects that a change affects
//   npm test -- STAGE …       single stages
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { NX, WORKSPACE } from '../build/workspace.mjs';
import { recordTimes } from './file-times.mjs';
import { conclude, refuse, run, SCRATCH } from './test-run.mjs';

// `lint-all` and `typecheck-all` read shared types once. The same checks project by project need five times the processor time.
const QUICK = ['lint-all', 'check-format', 'typecheck-all', 'contracts', 'test'];
const FIRST = [...QUICK, 'simulate', 'smoke'];
const GATE = ['gate-seeds', 'gate-mutants', 'gate-e2e'];
const REST = ['e2e', 'simulate-many', 'mutants'];

/**
 * Nx targets of each stage.
 * @type {Record<string, readonly string[]>}
 */
const STAGES = {
  lint: ['lint-all'],
  format: ['check-format'],
  typecheck: ['typecheck-all'],
  contracts: ['contracts'],
  unit: ['test'],
  simulation: ['simulate'],
  smoke: ['smoke'],
  e2e: ['e2e'],
  seeds: ['simulate-many'],
  mutants: ['mutants'],
  ...Object.fromEntries(GATE.map((target) => [target, [target]])),
  gate: [...FIRST, ...GATE],
  rest: REST,
  all: [...FIRST, ...REST],
  quick: QUICK,
};

/** Time limit that detects a hang. */
const MINUTES_MAX = 80;

const wanted = process.argv.slice(2);
const unknown = wanted.find((name) => !Object.hasOwn(STAGES, name));
if (unknown !== undefined) refuse(`unknown stage ${unknown}; one of ${Object.keys(STAGES).join(', ')}`);
const targets = wanted.length === 0 ? FIRST : wanted.flatMap((stage) => STAGES[stage] ?? []);
const selection = wanted.includes('quick') ? ['affected', `--base=${baseOfChange()}`] : ['run-many'];
const results = [];
// The short tests come first, because they fail most often, and because their time limits leave no room for several clusters beside them.
for (const phase of [FIRST, GATE, REST]) {
  const chosen = phase.filter((target) => targets.includes(target));
  if (chosen.length > 0) results.push(...(await nx([...selection, '--targets', chosen.join()])));
}
conclude(results, recordTimes(WORKSPACE, results));

/**
 * Runs Nx, and returns the results of its tasks.
 * @param {readonly string[]} args
 */
async function nx(args) {
  const file = path.join(SCRATCH, 'tasks.json');
  rmSync(file, { force: true });
  const flags = [`--parallel=${Math.min(availableParallelism(), 8)}`, '--outputStyle=static'];
  const whole = await run('nx', [NX, ...args, ...flags], {
    minutesMax: MINUTES_MAX,
    env: { SYNOD_TASK_RESULTS: file },
  });
  /** @type {unknown} */
  const written = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : [];
  const tasks = /** @type {import('./tally.mjs').TaskResult[]} */ (written);
  // Nx may fail outside its tasks, for example on a broken project.json.
  const explained = whole.succeeded || tasks.some(({ succeeded }) => !succeeded);
  return explained ? tasks : [...tasks, { ...whole, output: whole.output.replaceAll(/^\d+ passed.*$/gm, '') }];
}

/** Returns the commit that `quick` compares with: `main`, or the commit before it if nothing differs from `main`. */
function baseOfChange() {
  /** @param {string[]} args */
  const git = (...args) => spawnSync('git', args, { cwd: WORKSPACE, encoding: 'utf8' }).stdout.trim();
  const base =
    git('merge-base', 'HEAD', 'main') || git('merge-base', 'HEAD', 'origin/main') || git('rev-parse', 'HEAD');
  return base === git('rev-parse', 'HEAD') && git('status', '--porcelain') === '' ? 'HEAD~1' : base;
}
