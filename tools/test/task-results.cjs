// @ts-check
'use strict';
const { writeFileSync } = require('node:fs');

/** @typedef {{ id: string, target: { target: string }, startTime?: number, endTime?: number }} NxTask */
/** @typedef {{ task: NxTask, status: string, code: number, terminalOutput?: string }} NxResult */

/**
 * Hook of Nx. Writes the results of all tasks to the file that `npm test` names, and from which it adds up the counts.
 * @param {unknown} _options
 * @param {{ taskResults: Record<string, NxResult> }} context
 */
exports.postTasksExecution = (_options, { taskResults }) => {
  const file = process.env['SYNOD_TASK_RESULTS'];
  if (file === undefined) return;
  /** @type {import('./tally.mjs').TaskResult[]} */
  const results = Object.values(taskResults).map(({ task, status, code, terminalOutput = '' }) => ({
    name: task.id,
    stage: task.target.target,
    succeeded: code === 0 && status !== 'skipped' && status !== 'stopped',
    seconds: ((task.endTime ?? 0) - (task.startTime ?? 0)) / 1000,
    output: terminalOutput,
  }));
  writeFileSync(file, JSON.stringify(results));
};
