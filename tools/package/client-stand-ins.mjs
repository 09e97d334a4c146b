// @ts-check
// Files that the client's package has in place of the programs and the engine of jobs. Each says what is missing when it is used.
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ENTRIES } from './entries.mjs';

/**
 * @param {string} folder root of the package
 * @param {string} version
 * @returns {Record<string, string>} field `bin` of the manifest. Without the command, `npx synod` would download a stranger's package.
 */
export function addStandIns(folder, version) {
  const lack = (/** @type {string} */ what) =>
    JSON.stringify(`synod-client has no ${what}; install the whole package, synod-${version}.tgz`);
  const write = (/** @type {string} */ file, /** @type {string} */ text, mode = 0o644) => {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text, { mode });
  };
  for (const name of /** @type {const} */ (['jobs', 'testing'])) {
    const { file, names } = ENTRIES[name];
    const exported = names.map((each) =>
      ENTRIES.index.names.includes(each)
        ? `exports.${each} = sdk.${each};`
        : `exports.${each} = () => { throw new sdk.SynodError('unimplemented', ${lack(`${each} of synod/${name}`)}); };`,
    );
    const root = path.posix.relative(path.posix.dirname(file), '.') || '.';
    write(file, `const sdk = require('${root}/index.cjs');\n${exported.join('\n')}\n`);
  }
  write(
    'bin/synod.cjs',
    `#!/usr/bin/env node\nconsole.error('error:', ${lack('command line')});\nprocess.exitCode = 1;\n`,
    0o755,
  );
  return { synod: 'bin/synod.cjs' };
}
