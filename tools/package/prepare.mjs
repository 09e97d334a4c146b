// @ts-check
// The `prepare` script. When npm installs Synod from git, turns npm's temporary clone into the package. In any other clone, does nothing.
// See docs/internals/decisions/0060-a-git-install-builds-the-package.md.
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '../..');

// npm sets the variable while it prepares any dependency from git, and gives its clones this name. A user's clone must never pass.
if (process.env['_PACOTE_NO_PREPARE_'] !== undefined && path.basename(ROOT).startsWith('git-clone')) {
  // The project that installs Synod may use Nx too. Its task has built nothing here. A nested `npm ci` must not come here again.
  const outer = /^(NX_|SYNOD_BUILT$|_PACOTE_)/;
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !outer.test(name)));
  const { status } = spawnSync(process.execPath, ['tools/run.mjs', 'package'], { cwd: ROOT, env, stdio: 'inherit' });
  if (status !== 0) process.exit(1);
  // npm packs the `files` of the package.json that it finds afterwards. A folder of the clone may have more files than that of the package.
  const built = path.join(ROOT, 'dist/package');
  for (const name of readdirSync(built)) rmSync(path.join(ROOT, name), { recursive: true, force: true });
  cpSync(built, ROOT, { recursive: true });
}
