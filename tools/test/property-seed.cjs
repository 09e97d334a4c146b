// @ts-check
'use strict';
// Gives every property test its seed, so that the same commit gives the same result. A campaign sets fresh seeds.
const seed = Number(process.env['SYNOD_FUZZ_SEED'] ?? 1);
if (!Number.isSafeInteger(seed)) throw new RangeError('SYNOD_FUZZ_SEED must be a whole number');

// Jest calls the factory only in the test files that import the library.
jest.doMock('fast-check', () => {
  /** @type {typeof import('fast-check')} */
  const library = jest.requireActual('fast-check');
  library.configureGlobal({ seed });
  return library;
});
