'use strict';
// End-to-end tests: real processes, sockets and disks. They start the bundles in dist/.
// Two files at once, since they often wait: each has ports and folders of its own.
module.exports = {
  ...require('./jest.preset.cjs'),
  rootDir: __dirname,
  globalSetup: '<rootDir>/tools/test/setup-e2e.mjs',
  // The limit only stops tests that hang. A cluster on a busy machine may be many times slower than on a quiet one.
  testTimeout: 600_000,
  testMatch: ['**/e2e/**/*.e2e.spec.ts'],
  testPathIgnorePatterns: ['/node_modules/'],
  testSequencer: '<rootDir>/tools/test/longest-first.cjs',
};
