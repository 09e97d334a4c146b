// @ts-check
// Adds up the results of test commands, and writes the summary that ends with `N passed, N failed`.
import { stripVTControlCharacters } from 'node:util';
import { linesOf, timesIn } from './file-times.mjs';

/**
 * Result of one command. A command that runs several tests prints `N passed, N failed`; any other counts as one test.
 * @typedef {object} TaskResult
 * @property {string} name
 * @property {string} stage row of the summary
 * @property {boolean} succeeded
 * @property {number} seconds
 * @property {string} output
 * @property {string} [replay] command that repeats this one
 */

/** Stages that prepare tests. They count only if they fail. */
const PREPARATIONS = ['generate', 'build'];
/** Number of last lines of a failed command that the summary repeats, because a long log is often cut in the middle. */
const FAILURE_LINES_MAX = 60;
const FAILURE_COLUMNS_MAX = 300;
const SLOWEST_COUNT = 10;

/**
 * Returns the summary of a run, and its number of failures.
 * @param {readonly TaskResult[]} results
 * @param {{ notRunFails: boolean, notes?: readonly string[] }} rules whether a test that lacks its tool counts as failed, and further lines
 * @returns {{ text: string, failed: number }}
 */
export function tally(results, { notRunFails, notes = [] }) {
  const counted = results
    .filter(({ stage, succeeded }) => !succeeded || !PREPARATIONS.includes(stage))
    .map((result) => ({ ...result, output: stripVTControlCharacters(result.output).replaceAll('\r', '') }))
    .map((result) => ({ ...result, ...countsOf(result) }));
  const notRun = [...new Set(counted.flatMap(({ output }) => output.match(/(?<=^\s*)not run: .+$/gm) ?? []))];
  const rows = [...new Set(counted.map(({ stage }) => stage))].map((stage) => {
    const tasks = counted.filter((task) => task.stage === stage);
    const [passed, failed, seconds] = [sum(tasks, 'passed'), sum(tasks, 'failed'), sum(tasks, 'seconds')];
    return `${stage.padEnd(14)} ${padded(passed, 6)} passed ${padded(failed, 4)} failed ${padded(seconds, 5)} s`;
  });
  const failed = sum(counted, 'failed') + (notRunFails ? notRun.length : 0);
  const failures = counted.filter((task) => task.failed > 0).map(quoted);
  const lines = [
    ...failures,
    ...slowestFiles(counted),
    ...rows,
    ...notes,
    ...notRun,
    `${sum(counted, 'passed')} passed, ${failed} failed`,
  ];
  return { text: `\n${lines.join('\n')}\n`, failed };
}

/** @param {readonly TaskResult[]} results */
function slowestFiles(results) {
  const files = linesOf(timesIn(results)).slice(0, SLOWEST_COUNT);
  return files.length === 0 ? [] : ['slowest files:', ...files, ''];
}

/** @param {TaskResult} result */
function countsOf({ succeeded, output }) {
  const last = [...output.matchAll(/^(\d+) passed, (\d+) failed$/gm)].at(-1);
  const [passed, failed] = last === undefined ? [Number(succeeded), 0] : [Number(last[1]), Number(last[2])];
  return { passed, failed: succeeded ? failed : Math.max(1, failed) };
}

/** @param {TaskResult} result */
function quoted({ name, output, replay }) {
  const lines = output.split('\n').filter((line) => line.trim() !== '' && !/^(PASS|caught|took) /.test(line));
  const shown = lines.slice(-FAILURE_LINES_MAX).map((line) => `  ${line.slice(0, FAILURE_COLUMNS_MAX)}\n`);
  return `failed: ${name}\n${shown.join('')}${replay === undefined ? '' : `replay: ${replay}\n`}`;
}

/**
 * @param {readonly Record<'passed' | 'failed' | 'seconds', number>[]} tasks
 * @param {'passed' | 'failed' | 'seconds'} field
 */
function sum(tasks, field) {
  return tasks.reduce((total, task) => total + task[field], 0);
}

/**
 * @param {number} number
 * @param {number} width
 */
function padded(number, width) {
  return number.toFixed(0).padStart(width);
}
