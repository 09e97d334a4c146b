'use strict';
// End-to-end tests with those that only `npm run campaign` runs, because they take long: `*.campaign.spec.ts`.
module.exports = {
  ...require('./jest.e2e.config.cjs'),
  globals: { SYNOD_CAMPAIGN: true },
  testMatch: ['**/e2e/**/*.spec.ts'],
};
