// @ts-check
'use strict';
const path = require('node:path');

/** @typedef {{ testFilePath: string, testExecError?: object, perfStats: { runtime: number }, testResults: { status: string, fullName: string }[] }} FileResult */
/** @typedef {Record<'numPassedTests' | 'numFailedTests' | 'numRuntimeErrorTestSuites', number> & { testResults: FileResult[] }} RunResult */

/** Time limit for Jest to exit after the last test. */
const REMAINS_MS_MAX = 20_000;
const SLOWEST_COUNT = 10;

/** Jest reporter that prints the times of files, and ends with the line `N passed, N failed`. It also fails a run that does not exit. */
module.exports = class CountsReporter {
  /** @param {{ watch: boolean, watchAll: boolean }} config */
  constructor({ watch, watchAll }) {
    this.watches = watch || watchAll;
  }

  /**
   * @param {unknown} _contexts
   * @param {RunResult} results
   */
  onRunComplete(_contexts, { numPassedTests, numFailedTests, numRuntimeErrorTestSuites, testResults }) {
    const slowestFirst = testResults.toSorted((a, b) => b.perfStats.runtime - a.perfStats.runtime);
    // `npm test` reads the time of every file from the output of its tasks, which Nx also replays from its cache.
    const isTaskOfNx = process.env['NX_TASK_TARGET_PROJECT'] !== undefined;
    for (const { testFilePath, perfStats } of isTaskOfNx ? slowestFirst : slowestFirst.slice(0, SLOWEST_COUNT))
      process.stderr.write(`took ${(perfStats.runtime / 1000).toFixed(1)} s: ${path.relative('', testFilePath)}\n`);
    for (const { testFilePath, testExecError, testResults: tests } of testResults) {
      const file = path.relative('', testFilePath);
      if (testExecError !== undefined) process.stderr.write(`failed: ${file}\n`);
      for (const { status, fullName } of tests)
        if (status === 'failed') process.stderr.write(`failed: ${file}: ${fullName}\n`);
    }
    process.stderr.write(`${numPassedTests} passed, ${numFailedTests + numRuntimeErrorTestSuites} failed\n`);
    if (this.watches) return;
    setTimeout(() => {
      process.stderr.write('failed: the tests are over, but Jest does not exit\n');
      process.exit(1);
    }, REMAINS_MS_MAX).unref();
  }
};
