#!/usr/bin/env node
// @ts-check
// Searches for unknown faults, for as long as it may. A campaign runs rounds of steps with fresh seeds, and writes each result to a ledger.
// The next campaign on the same code goes on from there.
import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '../../build/workspace.mjs';
import { conclude, refuse, run } from '../test-run.mjs';
import { digestOf, filesOf } from './code-state.mjs';
import { Ledger } from './ledger.mjs';
import { MINUTES_MAX, optionsOf, USAGE } from './options.mjs';
import { selects, SIMULATOR, stepsOf, STORM } from './parts.mjs';
import { entryOf, stillToRun, unlessNotRun } from './results.mjs';
import { runRounds } from './rounds.mjs';

/** Time limit that detects a hung step. */
const STEP_MINUTES_MAX = 4 * 60;
/** Distance between the first seeds of two rounds. No area has more seeds in a round. */
const SEEDS_PER_ROUND = 100_000;
/** Number of steps that run at once. A step of the simulator uses all cores, but end-to-end tests often wait. */
const LANES = 2;
/** Program that keeps a core busy until its parent ends. */
const BUSY_LOOP = `while (process.ppid === ${process.pid});`;

const options = readOptions();
const files = filesOf(WORKSPACE);
const digest = digestOf(WORKSPACE, files);
const folder = path.resolve(WORKSPACE, process.env['SYNOD_CAMPAIGN_FOLDER'] ?? '.campaign', digest);

if (options.help) process.stdout.write(`${USAGE}\n`);
else if (options.singleStorm === undefined) await campaign();
else {
  const result = await run('storm', [process.execPath, STORM, ...options.singleStorm], { minutesMax: MINUTES_MAX });
  conclude([unlessNotRun(result)]);
}

async function campaign() {
  const { selectors, minutes, rounds } = options;
  const ledger = new Ledger(folder);
  const plan = readPlan();
  /** @param {number} number */
  const seedOf = (number) => ledger.seed + (number - 1) * SEEDS_PER_ROUND;
  /** @param {number} number */
  const allSteps = (number) => stepsOf({ ...plan, number, seed: seedOf(number) });
  /** @param {number} number */
  const selected = (number) => allSteps(number).filter((step) => selectors.some((each) => selects(each, step)));
  const unknown = selectors.find((each) => !allSteps(1).some((step) => selects(each, step)));
  if (unknown !== undefined) refuse(`no step belongs to ${unknown}\n${USAGE}`);

  process.stdout.write(`results and logs go to ${folder}\n`);
  const endsAt = process.uptime() + minutes * 60;
  const signal = AbortSignal.timeout(Math.ceil(minutes * 60_000));
  await runRounds({
    ledger,
    rounds,
    lanes: LANES,
    stepsOf: selected,
    secondsLeft: () => (signal.aborted ? 0 : endsAt - process.uptime()),
    run: async (step, round) => ledger.add(await runStep(step, round, signal)),
  });
  const names = new Set(selected(1).map(({ name }) => name));
  const results = ledger.entries().filter(({ name, outcome }) => names.has(name) && outcome !== 'stopped');
  conclude(results, stillToRun(allSteps(1), ledger));
}

/**
 * @param {import('./parts.mjs').Step} step
 * @param {number} round
 * @param {AbortSignal} signal end of the campaign's time
 */
async function runStep(step, round, signal) {
  const log = path.join(folder, `${round}-${step.name.replaceAll(/[^\w.]+/g, '-')}.log`);
  const load = step.busy === true ? spawn(process.execPath, ['-e', BUSY_LOOP], { stdio: 'ignore' }) : undefined;
  const result = await run(step.part, step.command, {
    minutesMax: STEP_MINUTES_MAX,
    // A build would replace the programs that another step is starting.
    env: { ...step.env, SYNOD_BUILT: 'yes' },
    signal,
    print: (text) => appendFileSync(log, text),
  });
  load?.kill('SIGKILL');
  if (digestOf(WORKSPACE, files) !== digest)
    refuse(
      'a file has changed, so further results would belong to other code; to edit meanwhile, run the campaign in a clone',
    );
  const entry = entryOf(step, result, { round, stopped: signal.aborted });
  const details = entry.outcome === 'failed' ? `\n  log: ${log}\n  replay: ${step.replay}` : '';
  process.stdout.write(
    `${entry.outcome.padEnd(10)} ${result.seconds.toFixed(0).padStart(4)} s  round ${round}  ${step.name}${details}\n`,
  );
  return entry;
}

/** Returns the facts from which every round derives its steps. */
function readPlan() {
  const args = [SIMULATOR, '--plan', '--size=campaign'];
  /** @type {unknown} */
  const areas = JSON.parse(execFileSync(process.execPath, args, { cwd: WORKSPACE, encoding: 'utf8' }));
  const specs = files.filter((file) => /^(apps|libs|tools)\/.*\.spec\.ts$/.test(file));
  return {
    areas: /** @type {[string, number][]} */ (areas),
    specs,
    propertySpecs: specs.filter((file) =>
      readFileSync(path.join(WORKSPACE, file), 'utf8').includes("from 'fast-check'"),
    ),
    stormOptions: options.stormOptions,
    folder,
  };
}

function readOptions() {
  try {
    return optionsOf(process.argv.slice(2));
  } catch (error) {
    return refuse(`${/** @type {Error} */ (error).message}\n${USAGE}`);
  }
}
