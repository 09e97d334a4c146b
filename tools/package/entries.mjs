// @ts-check
// The modules `synod`, `synod/jobs` and `synod/testing`.
import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '../build/workspace.mjs';
import { declarations, exportedTypes } from './declarations.mjs';
import { EMBEDDABLE } from './embeddable.mjs';

/**
 * @typedef {object} Entry
 * @property {string} file bundle in the package
 * @property {string} source module in the workspace
 * @property {string[]} names exported values
 * @property {string[]} types files and folders with the declarations
 * @property {string[]} [onlyTypes] files whose exported types are public, but whose values are not
 */

const PERIODS = ['hourOf', 'dayOf', 'weekOf', 'monthOf', 'yearOf'];
const OPERATORS = 'allOf anyOf between contains endsWith equals gt gte hasWords lt lte not oneOf some startsWith'.split(
  ' ',
);
const ERRORS = ['SynodError', 'LockBusyError', 'PermanentError', 'RetryLaterError'];

/** @type {Readonly<Record<'index' | 'jobs' | 'testing', Entry>>} */
export const ENTRIES = {
  index: {
    file: 'index.cjs',
    source: 'libs/sdk/src/sdk.ts',
    names: [
      'connect',
      'connectLazily',
      ...ERRORS,
      'timeOf',
      'recordType',
      ...OPERATORS,
      ...PERIODS,
      'asc',
      'desc',
      'sortableId',
      'one',
      'many',
      'countOf',
      'sumOf',
      'minOf',
      'maxOf',
      'has',
      'relevance',
      'ref',
    ],
    types: [
      'libs/runtime/src/errors.ts',
      'libs/sdk/src/api',
      'libs/sdk/src/collections/operators.ts',
      'libs/sdk/src/collections/periods.ts',
      'libs/sdk/src/collections/orders.ts',
      'libs/sdk/src/collections/record-type.ts',
      'libs/sdk/src/collections/relations/builders.ts',
      'libs/sdk/src/collections/rules/ref.ts',
      'libs/sdk/src/collections/sortable-id.ts',
      'libs/sdk/src/connect.ts',
      'libs/sdk/src/coordination/lock-busy-error.ts',
      'libs/sdk/src/queues/handler-errors.ts',
      'libs/sdk/src/store/time.ts',
    ],
  },
  jobs: {
    file: 'jobs.cjs',
    source: 'libs/sdk/src/jobs-module.ts',
    names: ['compare', 'Decimal', 'defineJob', 'definePipeline', 'runLocal', ...OPERATORS],
    types: [
      'libs/jobs/engine/src/api',
      'libs/jobs/engine/src/local/run-local.ts',
      'libs/jobs/engine/src/values/compare.ts',
      'libs/jobs/engine/src/values/decimal.ts',
      'libs/sdk/src/api/conditions.ts',
      'libs/sdk/src/collections/operators.ts',
    ],
    onlyTypes: [
      'libs/jobs/engine/src/cells/column-types.ts',
      'libs/jobs/engine/src/values/times.ts',
      'libs/jobs/engine/src/local/local-records.ts',
      'libs/jobs/engine/src/local/run-pipeline.ts',
    ],
  },
  testing: {
    // This module starts `main.js` in its own folder.
    file: 'programs/cli/testing.cjs',
    source: 'apps/cli/src/testing-module.ts',
    names: ['startCluster', 'shareCluster', 'testNamespace'],
    types: ['apps/cli/src/cluster-types.ts', 'apps/cli/src/start-cluster.ts', 'apps/cli/src/shared-cluster.ts'],
  },
};

/**
 * Bundles an entry point as CommonJS.
 * @param {import('./bundler.mjs').Bundler} bundler
 * @param {string} folder root of the package
 * @param {Entry} entry
 */
export function addBundle(bundler, folder, entry) {
  return bundler.write(path.join(folder, entry.file), {
    ...EMBEDDABLE,
    entryPoints: [path.join(WORKSPACE, entry.source)],
    inject: entry === ENTRIES.jobs ? [] : [path.join(WORKSPACE, 'tools/package/real-timers.mjs')],
  });
}

/**
 * Writes the types of an entry point, and an ES module that exports the same objects as its CommonJS file.
 * @param {string} folder root of the package
 * @param {string} name
 * @param {Entry} entry
 */
export function addFacades(folder, name, entry) {
  const { file, names } = entry;
  // Node scans an imported CommonJS file for its exports, which takes longer than loading the bundle. So the ES module imports a short file.
  const list = `{ ${names.join(', ')} }`;
  writeFileSync(
    path.join(folder, `${name}-names.cjs`),
    `const ${list} = require('./${file}');\nmodule.exports = ${list};\n`,
  );
  writeFileSync(path.join(folder, `${name}.mjs`), `export ${list} from './${name}-names.cjs';\n`);
  writeFileSync(path.join(folder, `${name}.d.cts`), declarationsOf(entry));
  // The compiler finds the declarations of `NAME.cjs` in `NAME.d.cts`, even if that bundle lies elsewhere.
  writeFileSync(path.join(folder, `${name}.d.mts`), `export * from './${name}.cjs';\n`);
}

/**
 * Returns the text of an entry point's declaration file.
 * @param {Pick<Entry, 'names' | 'types' | 'onlyTypes'>} entry
 */
export function declarationsOf({ names, types, onlyTypes = [] }) {
  return declarations(types.flatMap(sourcesIn), names) + onlyTypes.flatMap(sourcesIn).map(exportedTypes).join('');
}

/** @param {string} place file or folder in the workspace */
export function sourcesIn(place) {
  if (place.endsWith('.ts')) return [path.join(WORKSPACE, place)];
  return readdirSync(path.join(WORKSPACE, place)).map((name) => path.join(WORKSPACE, place, name));
}
