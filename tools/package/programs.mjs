// @ts-check
// The folders `programs` and `bin` of the package. The command line contains all services anyway, so their programs share its bundle.
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { BANNER, entriesOf, WORKSPACE } from '../build/build.mjs';
import { SIDE_BUNDLES } from '../build/side-bundles.mjs';
import { addSharedBundle } from './shared-bundle.mjs';

/** Programs with a bundle of their own. They start for each job, and tell their stack frames from the user's by the name of the file. */
const SEPARATE = ['mapreduce-worker/executor-main', 'mapreduce-worker/watchdog-main'];

/**
 * @param {import('./bundler.mjs').Bundler} bundler
 * @param {string} folder root of the package, which has the side bundles
 * @param {{ bin: Record<string, string>, commit: string }} release `bin` is the field of the manifest
 */
export async function addPrograms(bundler, folder, { bin, commit }) {
  const options = {
    banner: { js: `${BANNER} var PACKAGED_COMMIT = ${JSON.stringify(commit)};` },
    // The loader provides `require`, but not `import()`.
    supported: { 'dynamic-import': false },
  };
  const at = (/** @type {string} */ file) => path.join(folder, 'programs', file);
  /** @type {Map<string, string>} */
  const shared = new Map();
  mkdirSync(path.join(folder, 'bin'));
  for (const [command, file] of Object.entries(bin)) {
    const app = command === 'synod' ? 'cli' : command.slice('synod-'.length);
    writeFileSync(path.join(folder, file), `#!/usr/bin/env node\nrequire('../programs/${app}/main.js');\n`, {
      mode: 0o755,
    });
    mkdirSync(at(app), { recursive: true });
    for (const side of Object.keys(SIDE_BUNDLES))
      writeFileSync(at(`${app}/${side}.js`), `module.exports = require('${path.posix.join('../..', side)}.js');\n`);
    for (const [name, source] of Object.entries(entriesOf(`apps/${app}`))) {
      const program = `${app}/${name}`;
      copyFileSync(path.join(WORKSPACE, 'tools/build/program-loader.cjs'), at(`${program}.js`));
      if (SEPARATE.includes(program))
        await bundler.write(at(`${program}.bundle.js`), { ...options, entryPoints: [source] });
      else shared.set(program, source);
    }
  }
  await addSharedBundle(bundler, at(''), shared, options);
}
