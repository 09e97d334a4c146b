// @ts-check
// The verdict on a step, and the list of the steps that have none.
import { PART_NAMES } from './parts.mjs';

/** @typedef {import('./parts.mjs').Step} Step */
/** @typedef {import('../tally.mjs').TaskResult} TaskResult */

/** Lines that the summary needs of a step that has not failed. Its log has the rest. */
const SUMMARY_LINES = /^ *not run: .+|^took .+|^\d+ passed, \d+ failed$/gm;
const FAILURE_CHARACTERS_MAX = 20_000;
const NAMED_SUBJECTS_MAX = 20;

/**
 * Returns the ledger's entry for a step that has ended.
 * @param {Pick<Step, 'name' | 'replay'>} step
 * @param {TaskResult} ended
 * @param {{ round: number, stopped: boolean }} circumstances `stopped`: whether the campaign's time ended during the step
 * @returns {import('./ledger.mjs').Entry}
 */
export function entryOf({ name, replay }, ended, { round, stopped }) {
  const result = { ...unlessNotRun(ended), name, replay, round };
  const output = result.output.match(SUMMARY_LINES)?.join('\n') ?? '';
  if (result.succeeded) return { ...result, output, outcome: output.includes('not run: ') ? 'incomplete' : 'passed' };
  // A seed that failed before the stop is a find.
  if (stopped && !/^(seed \d+ )?FAILED/m.test(result.output)) return { ...result, output: '', outcome: 'stopped' };
  return { ...result, output: result.output.slice(-FAILURE_CHARACTERS_MAX), outcome: 'failed' };
}

/**
 * Returns the result without its failure if the machine cannot run a storm.
 * @param {TaskResult} result
 * @returns {TaskResult}
 */
export function unlessNotRun(result) {
  if (result.stage !== 'storm' || !/^not run: /m.test(result.output)) return result;
  return { ...result, succeeded: true, output: `${result.output}0 passed, 0 failed\n` };
}

/**
 * Returns lines that name the steps of the first round without a verdict.
 * @param {readonly Step[]} steps
 * @param {import('./ledger.mjs').Ledger} ledger
 */
export function stillToRun(steps, ledger) {
  const lines = PART_NAMES.flatMap((part) => {
    const all = steps.filter((step) => step.part === part);
    const open = all.filter(({ name }) => !ledger.isDone(1, name));
    if (open.length === 0) return [];
    const head = `  ${part}: ${open.length} of ${all.length} steps`;
    if (open.length === all.length) return [head];
    const subjects = [...new Set(open.map(({ subject }) => subject))];
    const more = subjects.length > NAMED_SUBJECTS_MAX ? ' …' : '';
    return [`${head}: ${subjects.slice(0, NAMED_SUBJECTS_MAX).join(' ')}${more}`];
  });
  return lines.length === 0 ? ['every step has run on this code'] : ['not yet run on this code:', ...lines];
}
