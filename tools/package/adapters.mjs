// @ts-check
// Entry points for other libraries. Each imports `synod` and its peer at run time, and so has no copy of either.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { WORKSPACE } from '../build/workspace.mjs';
import { declarations } from './declarations.mjs';

/** Exported value of each adapter, by the name that its entry point, its source file and its peer share. */
export const ADAPTERS = {
  'better-auth': 'synodAdapter',
  'express-rate-limit': 'SynodRateLimitStore',
  'express-session': 'SynodSessionStore',
  keyv: 'SynodKeyvStore',
};

/** Versions of each peer: from those that the tests run, up to the next major one. */
export const PEERS = {
  'better-auth': '^1.7.33',
  'express-rate-limit': '^8.7.6',
  'express-session': '^1.19.0',
  keyv: '^5.6.0 || ^6.3.0',
};

/** Bundle for `require` of each entry point. */
export const ADAPTER_ENTRIES = Object.fromEntries(Object.keys(ADAPTERS).map((name) => [name, { file: `${name}.cjs` }]));

/**
 * Writes the bundles and types of all adapters. The ES module is a bundle of its own, because `require` cannot load Better Auth while the
 * application still imports it.
 * @param {string} folder root of the package
 */
export async function addAdapters(folder) {
  for (const [name, exported] of Object.entries(ADAPTERS)) {
    const types = adapterDeclarations(name, exported);
    for (const [format, letter] of /** @type {const} */ ([
      ['cjs', 'c'],
      ['esm', 'm'],
    ])) {
      await build({
        absWorkingDir: WORKSPACE,
        entryPoints: [sourceOf(name)],
        outfile: path.join(folder, `${name}.${letter}js`),
        bundle: true,
        platform: 'node',
        target: 'node26',
        format,
        external: ['synod', ...Object.keys(PEERS)],
        logLevel: 'warning',
      });
      // A default import of a CommonJS module would need the setting `esModuleInterop`.
      const text =
        format === 'cjs' ? types.replaceAll(/^import (\w+) from (.*);$/gm, 'import $1 = require($2);') : types;
      writeFileSync(path.join(folder, `${name}.d.${letter}ts`), text);
    }
  }
}

/**
 * Returns the text of an adapter's declaration file.
 * @param {string} name
 * @param {string} exported
 */
export function adapterDeclarations(name, exported) {
  return declarations([sourceOf(name)], [exported], { keepsPackageImports: true });
}

/** @param {string} name */
function sourceOf(name) {
  return path.join(WORKSPACE, 'libs/integrations/src', `${name}.ts`);
}
