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

module.exports = {
  process(source, filename) {
    const { code, map } = transformSync(source, {
      loader: 'ts',
      format: 'cjs',
      target: 'node20',
      // Turn `import()` into `require`, because Jest runs `import()` only with an experimental flag.
      supported: { 'dynamic-import': false },
      sourcemap: true,
      sourcefile: filename,
      // The braces put the file into a block of its own, so that it may declare a variable with one of these names.
      banner: `'use strict'; const { ${TAKEN_ONCE.join(', ')} } = globalThis; {`,
      footer: '}',
    });
    return { code, map };
  },
  // The key must contain the settings of Jest and of coverage, because Jest does not add them itself.
  getCacheKey: (source, filename, { instrument, configString }) =>
    createHash('sha256')
      .update([RECIPE, String(instrument), configString, filename, source].join('\0'))
      .digest('hex'),
};
