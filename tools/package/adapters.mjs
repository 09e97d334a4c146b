// @ts-check
// Entry points for other libraries. Each imports `synod` and its peer at run time, and so has no copy of either.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { WORKSPACE } from '../build/workspace.mjs';
import { declarations } from './declarations.mjs';

/** Exported value of each adapter, by the name that its entry point, its source file and its peer share. */
const ADAPTERS = {
  'better-auth': 'synodAdapter',
  'express-rate-limit': 'SynodRateLimitStore',
  'express-session': 'SynodSessionStore',
  keyv: 'SynodKeyvStore',
};
const PEERS = Object.keys(ADAPTERS);

/** Bundle for `require` of each entry point. */
export const ADAPTER_ENTRIES = Object.fromEntries(PEERS.map((name) => [name, { file: `${name}.cjs` }]));

/** Fields of the manifest. With a range of versions, npm would refuse the package in a project that has another one for its own use. */
export const PEER_FIELDS = {
  peerDependencies: Object.fromEntries(PEERS.map((name) => [name, '*'])),
  peerDependenciesMeta: Object.fromEntries(PEERS.map((name) => [name, { optional: true }])),
};

/**
 * Writes the bundles and types of all adapters. The ES module is a bundle of its own, because `require` cannot load Better Auth while the
 * application still imports it.
 * @param {string} folder root of the package
 */
export async function addAdapters(folder) {
  for (const [name, exported] of Object.entries(ADAPTERS)) {
    const source = path.join(WORKSPACE, 'libs/integrations/src', `${name}.ts`);
    const types = declarations([source], [exported], { keepsPackageImports: true });
    for (const [format, letter] of /** @type {const} */ ([
      ['cjs', 'c'],
      ['esm', 'm'],
    ])) {
      await build({
        absWorkingDir: WORKSPACE,
        entryPoints: [source],
        outfile: path.join(folder, `${name}.${letter}js`),
        bundle: true,
        platform: 'node',
        target: 'node20',
        format,
        external: ['synod', ...PEERS],
        logLevel: 'warning',
      });
      writeFileSync(path.join(folder, `${name}.d.${letter}ts`), types);
    }
  }
}
