import { spawn } from 'node:child_process';
import { watch } from 'node:fs';
import path from 'node:path';

/** Root folder of the repository, relative to the bundled program dist/apps/cli/main.js. */
const WORKSPACE = path.resolve(__dirname, '../../..');

/** Debounce delay before a rebuild, because editors may save several files in quick succession. */
const QUIET_MS = 200;

/**
 * Rebuilds a service whenever a source file changes, and calls `restart` after each successful build. If a build fails, esbuild prints the
 * error and the old processes keep running.
 * @param say prints a line about the progress
 */
export function rebuildOnChange(service: string, restart: () => Promise<void>, say: (text: string) => void): void {
  let timer: NodeJS.Timeout | undefined;
  let building = false;
  const build = async (): Promise<void> => {
    if (building) return changed();
    building = true;
    try {
      say(`${service}: a source has changed; building`);
      if (!(await bundle(service))) return say(`${service}: the build has failed; the old processes keep running`);
      await restart();
      say(`${service}: reloaded`);
    } finally {
      building = false;
    }
  };
  const changed = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => void build(), QUIET_MS);
  };
  for (const folder of [`apps/${service}/src`, 'libs', 'protos']) {
    watch(path.join(WORKSPACE, folder), { recursive: true, persistent: false }, (_, file) => {
      if (file !== null && /\.(ts|proto)$/.test(file) && !file.includes(`${path.sep}gen${path.sep}`)) changed();
    });
  }
}

async function bundle(service: string): Promise<boolean> {
  for (const args of [['tools/contracts/generate.mjs'], ['tools/build/build.mjs', `apps/${service}`]]) {
    const code = await new Promise((resolve) => {
      spawn(process.execPath, args, { cwd: WORKSPACE, stdio: ['ignore', 2, 2] }).on('close', resolve);
    });
    if (code !== 0) return false;
  }
  return true;
}
