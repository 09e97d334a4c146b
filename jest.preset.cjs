'use strict';
const { paths } = require('./tsconfig.base.json').compilerOptions;

/** Shared Jest settings. They compile TypeScript with esbuild and resolve the path aliases in tsconfig.base.json. */
module.exports = {
  testEnvironment: '<rootDir>/tools/build/jest-environment.cjs',
  // The limit only stops tests that hang. A busy machine may be many times slower than a quiet one.
  testTimeout: 600_000,
  maxWorkers: 2,
  setupFilesAfterEnv: ['<rootDir>/tools/test/equal-buffers.cjs'],
  transform: { '^.+\\.ts$': '<rootDir>/tools/build/jest-transform.cjs' },
  moduleNameMapper: Object.fromEntries([
    ...Object.entries(paths).map(([name, [file]]) => [`^${name}$`, file.replace('.', '<rootDir>')]),
    // The playground loads its stages with `import()`, for which TypeScript demands the name of the compiled file.
    ['^(\\./[a-z-]+-stage)\\.js$', '$1'],
  ]),
  moduleFileExtensions: ['ts', 'js', 'mjs', 'cjs', 'json', 'node'],
  testMatch: ['**/*.spec.ts'],
  testPathIgnorePatterns: ['/node_modules/', '/e2e/'],
  modulePathIgnorePatterns: ['<rootDir>/dist/', '<rootDir>/.nx/', '<rootDir>/.synod/'],
};
