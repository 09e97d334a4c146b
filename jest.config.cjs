'use strict';
const preset = require('./jest.preset.cjs');

/** Unit tests. */
const unit = { ...preset, rootDir: __dirname, globalSetup: '<rootDir>/tools/test/setup.mjs' };

/** Unit tests and end-to-end tests as two jest projects. */
function both() {
  const endToEnd = require('./jest.campaign.config.cjs');
  const { maxWorkers, reporters, testSequencer, testTimeout } = endToEnd;
  const projects = [unit, endToEnd].map((config) => {
    const project = { ...config };
    // Jest accepts these for a whole run only.
    for (const name of ['maxWorkers', 'reporters', 'testSequencer', 'testTimeout']) delete project[name];
    return project;
  });
  return { rootDir: __dirname, maxWorkers, reporters, testSequencer, testTimeout, projects };
}

// `npx jest FILE` also runs an end-to-end test, if it is named. A plain `npx jest` leaves them out, because they take minutes.
const namesEndToEnd = process.argv.slice(2).some((argument) => /(^|\/)e2e(\/|$)|\.e2e\./.test(argument));
module.exports = namesEndToEnd ? both() : unit;
