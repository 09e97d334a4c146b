// Bundles projects only when a source is newer than their last bundle. Uses Node built-ins only, so that it can ask for `npm ci` when
// packages are missing.
import { spawnSync } from 'node:child_process';
import { readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';

export const WORKSPACE = path.resolve(import.meta.dirname, '../..');

/** Files and folders that bundles depend on. */
const SOURCES = ['apps', 'libs', 'protos', 'tools', 'package-lock.json', 'tsconfig.base.json'];
/** Pattern for paths that never trigger a rebuild. Includes `gen`, because that folder is generated from other sources. */
const UNBUNDLED = /^(e2e|gen|node_modules)$|\.spec\.ts$/;

/**
 * Builds each project whose last build is older than the newest source file. Ends the process with an error message if a build fails.
 * @param projects folders such as `apps` or `tools/demo`
 */
export function ensureBuilt(projects) {
  const changedAt = newest(SOURCES.map((name) => path.join(WORKSPACE, name)));
  const outdated = projects.filter((project) => !(modified(stampOf(project)) > changedAt));
  if (outdated.length === 0) return;
  // Take the time before the build. If a source changes during the build, the source is then newer than the bundle.
  const startedAt = new Date();
  ensureGenerated();
  step(['tools/build/build.mjs', ...outdated]);
  for (const stamp of outdated.map(stampOf)) {
    writeFileSync(stamp, '');
    utimesSync(stamp, startedAt, startedAt);
  }
}

/** Generates code from the files in `protos`, and compiles the WebAssembly kernel. Does nothing if the generated code is up to date. */
export function ensureGenerated() {
  step(['tools/contracts/generate.mjs']);
  step(['tools/build/compile-kernel.mjs']);
}

/** Returns the path of a project's stamp file. Its modification time marks the start of the last build. */
function stampOf(project) {
  return path.join(WORKSPACE, 'dist', `.built-${project.replaceAll('/', '-')}`);
}

function step(args) {
  const { status } = spawnSync(process.execPath, args, { cwd: WORKSPACE, stdio: ['ignore', 2, 2] });
  if (status === 0) return;
  process.stderr.write(`error: node ${args.join(' ')} failed (see above); run "npm ci" in ${WORKSPACE} first\n`);
  process.exit(1);
}

function modified(file) {
  try {
    return statSync(file).mtimeMs;
  } catch {
    return undefined;
  }
}

/** Returns the latest modification time of the given files, and of all files in the given folders. Generated files and tests are ignored. */
function newest(roots) {
  let latest = 0;
  for (const root of roots) {
    const entry = statSync(root, { throwIfNoEntry: false });
    if (entry === undefined) continue;
    if (!entry.isDirectory()) latest = Math.max(latest, entry.mtimeMs);
    else {
      const inside = readdirSync(root).filter((name) => !UNBUNDLED.test(name));
      latest = Math.max(latest, newest(inside.map((name) => path.join(root, name))));
    }
  }
  return latest;
}
