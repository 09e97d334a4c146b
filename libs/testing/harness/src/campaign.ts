/** Whether the tests run with the settings of `npm run campaign`. Such a run includes every variant of a test. */
export const IN_CAMPAIGN = 'SYNOD_CAMPAIGN' in globalThis;
