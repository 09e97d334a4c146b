'use strict';
// Removes types with esbuild, without checking them. The typecheck target checks them.
const { createHash } = require('node:crypto');
const { readFileSync } = require('node:fs');
const { transformSync, version } = require('esbuild');

/**
 * Globals to cache in module-level constants, because global lookups are slow under Jest. Clocks, timers and `process` are excluded,
 * because tests may mock them.
 */
const TAKEN_ONCE = [
  ...['Array', 'ArrayBuffer', 'BigInt', 'Boolean', 'Buffer', 'DataView', 'Error', 'Infinity', 'JSON', 'Map', 'Math'],
  ...['NaN', 'Number', 'Object', 'Promise', 'RangeError', 'Reflect', 'RegExp', 'Set', 'String', 'Symbol', 'TypeError'],
  ...['Uint8Array', 'WeakMap', 'WeakSet', 'expect'],
];

/** Version of this transform and of esbuild, for the cache key. */
const RECIPE = `${version}\0${readFileSync(__filename, 'utf8')}`;

/**
 * Pattern for the `require` statement that esbuild generates for named imports from a workspace file.
 * Captures the variable name and the `require` call.
 */
const IMPORT = /^var (import_\w+) = (require\("(?:\.|@synod\/)[^"]*"\));$/gm;

/** Pattern for `import('./name.js'`. TypeScript demands the name of the compiled file there, which Jest would not find. */
const COMPILED_NAME = /(\bimport\('\.[^']*)\.js(?=')/g;

/** Patch of the mutant whose directed test runs, as JSON. `npm run sim -- --mutants` sets it. */
const MUTANT = JSON.parse(process.env['SYNOD_MUTANT'] ?? 'null');

/** Returns a source with the mutant's bug, if the mutant patches this file. */
function withMutant(source, filename) {
  if (MUTANT === null || !filename.endsWith(`/${MUTANT.file}`)) return source;
  return source.replace(MUTANT.find, () => MUTANT.replace);
}

/** Returns whether a source file only re-exports names from other files. */
function isIndex(source) {
  return (
    source.replaceAll(/\/\*[^]*?\*\/|\/\/.*|^export (type )?\{[^}]*\} from .*|^export type \*.*/gm, '').trim() === ''
  );
}

/**
 * Rewrites an index module so that it loads each re-exported file lazily, on first use. A test then loads only the needed part of a
 * library.
 */
function withLazyExports(code) {
  const calls = new Map(Array.from(code.matchAll(IMPORT), ([, variable, call]) => [variable, call]));
  return code.replaceAll(IMPORT, '').replaceAll(/(?<==> )import_\w+/g, (variable) => calls.get(variable) ?? variable);
}

/**
 * Rewrites a module so that it copies its imported values once, at load time. Without the copies, each use of an import calls up to four
 * getters. Copying is safe because the workspace has no import cycles and no `export let`.
 */
function withCopiedImports(code) {
  return code.replaceAll(IMPORT, (_, variable, call) => {
    const names = new Set(code.match(new RegExp(`(?<=\\b${variable}\\.)[\\w$]+`, 'g')));
    return `const ${variable} = ((all) => ({ ${[...names].map((name) => `${name}: all.${name}`).join()} }))(${call});`;
  });
}

module.exports = {
  process(source, filename) {
    const { code, map } = transformSync(withMutant(source, filename).replaceAll(COMPILED_NAME, '$1'), {
      loader: 'ts',
      format: 'cjs',
      target: 'node26',
      // Turn `import()` into `require`, because Jest runs `import()` only with an experimental flag.
      supported: { 'dynamic-import': false },
      sourcemap: true,
      sourcefile: filename,
      // The file gets a function of its own, so that it may declare a variable with one of these names.
      banner: `'use strict'; const { ${TAKEN_ONCE.join(', ')} } = globalThis; (() => {`,
      footer: '})();',
    });
    return { code: isIndex(source) ? withLazyExports(code) : withCopiedImports(code), map };
  },
  // The key must contain the settings of Jest and of coverage, because Jest does not add them itself.
  getCacheKey: (source, filename, { instrument, configString }) =>
    createHash('sha256')
      .update([RECIPE, String(instrument), configString, filename, withMutant(source, filename)].join('\0'))
      .digest('hex'),
};
