'use strict';
const { paths } = require('./tsconfig.base.json').compilerOptions;

/** Starts of the names of packages that come only as ES modules. Jest loads those only with an experimental flag of Node. */
const ES_MODULES = '@?ark|@noble|@peculiar|asn1js|commander|fast-check|hyparquet|hysnappy|pure-rand';

/** Shared Jest settings. They compile TypeScript with esbuild and resolve the path aliases in tsconfig.base.json. */
module.exports = {
  testEnvironment: '<rootDir>/tools/build/jest-environment.cjs',
  testTimeout: 30_000,
  reporters: ['default', '<rootDir>/tools/test/counts-reporter.cjs'],
  roots: ['<rootDir>/apps', '<rootDir>/libs', '<rootDir>/tools'],
  maxWorkers: 2,
  setupFilesAfterEnv: ['<rootDir>/tools/test/equality.cjs', '<rootDir>/tools/test/property-seed.cjs'],
  transform: {
    [`^.+\\.ts$|/tools/.+\\.mjs$|/node_modules/(${ES_MODULES}).+\\.m?js$`]: '<rootDir>/tools/build/jest-transform.cjs',
  },
  transformIgnorePatterns: [`/node_modules/(?!${ES_MODULES})`],
  moduleNameMapper: Object.fromEntries(
    Object.entries(paths).map(([name, [file]]) => [`^${name}$`, file.replace('.', '<rootDir>')]),
  ),
  moduleFileExtensions: ['ts', 'js', 'mjs', 'cjs', 'json', 'node'],
  testMatch: ['**/*.spec.ts'],
  testPathIgnorePatterns: ['/node_modules/', '/e2e/'],
};
