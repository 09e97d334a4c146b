// @ts-check
// The parts of a campaign, and the steps that each has in one round.
import GATE_FILES from '../gate-files.cjs';

/**
 * One command of a campaign.
 * @typedef {object} Step
 * @property {string} part
 * @property {string} subject area or file, by which `PART:TEXT` selects the step
 * @property {string} name name that is unique in a round, and the same in every round
 * @property {readonly [string, ...string[]]} command
 * @property {Record<string, string>} [env]
 * @property {string} replay command line with which a person repeats the step
 * @property {boolean} [alone] whether the step needs the whole machine
 * @property {boolean} [busy] whether a process beside the step keeps a core busy
 * @property {number} [secondsMin] time that the step is known to need
 */

/**
 * @typedef {object} Round
 * @property {number} number 1 for the first round
 * @property {number} seed first seed of the round
 * @property {readonly [string, number][]} areas areas of the simulator, each with its number of seeds
 * @property {readonly string[]} specs all test files
 * @property {readonly string[]} propertySpecs test files that use fast-check
 * @property {readonly string[]} stormOptions
 * @property {string} folder folder for the files that steps keep
 */

/** @typedef {Omit<Step, 'part' | 'name'> & { slice?: number }} Draft */

/** Number of steps into which an area's seeds and the runs of `http2` are cut, so that a step takes about a minute. */
const SLICES = 20;
const FUZZ_RUNS = 20_000;
/** Number of random frame sequences in the differential test against node:http2. */
const HTTP2_RUNS = 500_000;
/** Duration of a storm of ten minutes, with its start and its last round. */
const STORM_SECONDS = 13 * 60;
const LONG_TIMEOUT = `--testTimeout=${60 * 60_000}`;

const HTTP2 = 'libs/network/rpc/src/http2/twin.spec.ts';
const KUBERNETES = 'tools/deployment/e2e/kubernetes.campaign.spec.ts';
const DEPLOYMENT = 'tools/deployment/e2e/deployment.campaign.spec.ts';

export const SIMULATOR = 'dist/tools/simulator/main.js';
export const STORM = 'dist/tools/storm/main.js';

/** @type {Record<string, (round: Round) => Draft[]>} */
const PARTS = {
  simulation: (round) => slices().flatMap((slice) => round.areas.map((area) => seeds(round, area, slice))),
  mutants: (round) => round.areas.map(([area]) => simulator(area, ['--mutants', '--first', String(round.seed)])),
  e2e: ({ specs, seed, number }) =>
    specs
      .filter((file) => file.includes('/e2e/') && file !== KUBERNETES && file !== DEPLOYMENT)
      .sort((a, b) => rankOf(a) - rankOf(b))
      .map((file) => ({ ...jest(file, seed), busy: number > 1 })),
  fuzz: ({ specs, seed }) =>
    specs.filter((file) => file.endsWith('.fuzz.spec.ts')).map((file) => jest(file, seed, FUZZ_RUNS)),
  properties: ({ propertySpecs, seed }) =>
    propertySpecs.filter((file) => !file.includes('/e2e/')).map((file) => jest(file, seed)),
  http2: ({ seed }) => slices().map((slice) => ({ ...jest(HTTP2, seed + slice, HTTP2_RUNS / SLICES), slice })),
  storm: (round) => [storm(round)],
  kubernetes: ({ seed }) => [{ ...jest(KUBERNETES, seed), alone: true }],
  deploy: ({ seed }) => [{ ...jest(DEPLOYMENT, seed), alone: true }],
};

export const PART_NAMES = Object.keys(PARTS);

/**
 * Returns the steps of all parts in one round.
 * @param {Round} round
 * @returns {Step[]}
 */
export function stepsOf(round) {
  return Object.entries(PARTS).flatMap(([part, draftsOf]) =>
    draftsOf(round).map(({ slice, ...draft }) => {
      const name = `${part}:${draft.subject}${slice === undefined ? '' : ` ${slice + 1}/${SLICES}`}`;
      return { ...draft, part, name };
    }),
  );
}

/**
 * Returns whether `PART` or `PART:TEXT` selects a step.
 * @param {string} selector
 * @param {Pick<Step, 'part' | 'subject'>} step
 */
export function selects(selector, { part, subject }) {
  return selector === part || (selector.startsWith(`${part}:`) && subject.includes(selector.slice(part.length + 1)));
}

/**
 * Returns the place of an end-to-end file. A short campaign should get through many files that the gate does not run.
 * @param {string} file
 */
function rankOf(file) {
  if (GATE_FILES.includes(file)) return 2;
  return file.includes('.campaign.') ? 1 : 0;
}

function slices() {
  return Array.from({ length: SLICES }, (_, slice) => slice);
}

/**
 * @param {Round} round
 * @param {readonly [string, number]} area
 * @param {number} slice
 * @returns {Draft}
 */
function seeds(round, [area, total], slice) {
  const count = Math.ceil(total / SLICES);
  const step = simulator(area, ['--first', String(round.seed + slice * count), '--seeds', String(count)]);
  return { ...step, slice, command: [...step.command, '--totals', `${round.folder}/${area}.json`] };
}

/**
 * @param {string} area
 * @param {readonly string[]} args
 * @returns {Draft}
 */
function simulator(area, args) {
  return {
    subject: area,
    command: [process.execPath, SIMULATOR, '--counts', '--area', area, ...args],
    replay: `npm run sim -- --area ${area} ${args.join(' ')}`,
  };
}

/**
 * @param {string} file
 * @param {number} seed
 * @param {number} [runs] number of cases, for a fuzzer
 * @returns {Draft}
 */
function jest(file, seed, runs) {
  const env = { SYNOD_FUZZ_SEED: String(seed), ...(runs !== undefined && { SYNOD_FUZZ_RUNS: String(runs) }) };
  const args = runs === undefined ? [file] : [LONG_TIMEOUT, file];
  const settings = Object.entries(env).map((pair) => pair.join('='));
  return {
    subject: file,
    command: ['node_modules/.bin/jest', ...args],
    env,
    replay: [...settings, 'npx jest', ...args].join(' '),
  };
}

/**
 * @param {Round} round
 * @returns {Draft}
 */
function storm({ number, seed, stormOptions }) {
  const args = [`--seed=${seed}`, ...(number % 2 === 1 ? ['--splits'] : []), ...stormOptions];
  return {
    subject: ['cluster', ...stormOptions].join(' '),
    command: [process.execPath, STORM, ...args],
    replay: `npm run campaign -- storm ${args.join(' ')}`,
    alone: true,
    secondsMin: STORM_SECONDS,
  };
}
