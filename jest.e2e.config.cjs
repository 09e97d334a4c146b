'use strict';
const { existsSync } = require('node:fs');

/** Test files that look at other processes. Without /proc, they would find none, and prove nothing. */
const NEED_PROC = [
  ...['client', 'elastic', 'first-cluster', 'lifetime', 'security', 'single', 'up'].map(
    (name) => `apps/cli/e2e/${name}.e2e`,
  ),
  'apps/consensus/e2e/watchers.e2e',
  'apps/console/e2e/console.e2e',
  'apps/mapreduce-master/e2e/jobs.e2e',
  'apps/mapreduce-worker/e2e/executors.e2e',
  'libs/runtime/e2e/folder-lock.e2e',
  'tools/simulator/e2e/jobs.campaign',
];
const notRun = existsSync('/proc/self/stat') ? [] : NEED_PROC;
if (process.env['NX_TASK_TARGET_TARGET'] !== 'smoke')
  for (const file of notRun) process.stdout.write(`not run: ${file}.spec.ts (needs /proc)\n`);

// End-to-end tests: real processes, sockets and disks. They start the bundles in dist/.
// Two files at once, since they often wait: each has ports and folders of its own. Under Nx, a project with many files runs alone, and the
// others run one file at a time.
module.exports = {
  ...require('./jest.preset.cjs'),
  rootDir: __dirname,
  globalSetup: '<rootDir>/tools/test/setup-e2e.mjs',
  // The limit only stops tests that hang. A cluster on a busy machine may be many times slower than on a quiet one.
  testTimeout: 600_000,
  testMatch: ['**/e2e/**/*.e2e.spec.ts'],
  testPathIgnorePatterns: ['/node_modules/', ...notRun],
  testSequencer: '<rootDir>/tools/test/longest-first.cjs',
};
