// @ts-check
'use strict';
// The fixed set of end-to-end tests that judges every change.
module.exports = {
  ...require('../../jest.e2e.config.cjs'),
  testMatch: require('./gate-files.cjs').map((file) => `**/${file}`),
};
