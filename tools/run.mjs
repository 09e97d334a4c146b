#!/usr/bin/env node
// Starts one of the project's programs on a machine that has only Node and npm. Installs missing packages, and lets Nx
// build what the program needs. Uses Node built-ins only, because the packages may be missing.
//   node tools/run.mjs demo|test|campaign|sim|counts|bench|pictures|package [arguments …]
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { APPS, build, WORKSPACE } from './build/workspace.mjs';

/** Nx projects to build, and entry point of each program. */
const PROGRAMS = {
  demo: { build: [APPS, 'demo'], main: 'dist/tools/demo/main.js' },
  test: { build: [], main: 'tools/test/main.mjs' },
  campaign: { build: [APPS, 'playground', 'simulator', 'storm'], main: 'tools/test/campaign/main.mjs' },
  sim: { build: ['simulator'], main: 'dist/tools/simulator/main.js' },
  counts: { build: ['simulator'], main: 'dist/tools/simulator/counts-main.js' },
  pictures: { build: [APPS, 'playground'], main: 'tools/pictures.mjs' },
  package: { build: [APPS, 'playground'], main: 'tools/package/main.mjs' },
  bench: { build: [APPS, 'bench', 'playground'], main: 'dist/tools/bench/main.js' },
};

const [name, ...args] = process.argv.slice(2);
const program = PROGRAMS[name];
if (program === undefined) {
  process.stderr.write(`usage: run.mjs ${Object.keys(PROGRAMS).join('|')} [arguments …]\n`);
  process.exit(2);
}

if (!installed()) {
  process.stderr.write('installing the packages of package-lock.json …\n');
  const { status } = spawnSync('npm', ['ci'], { cwd: WORKSPACE, stdio: ['ignore', 2, 2] });
  if (status !== 0) {
    process.stderr.write('error: npm ci failed (see above)\n');
    process.exit(1);
  }
}
build(program.build);
run(program.main, args);

/**
 * Returns whether node_modules contains the packages of package-lock.json. Compares the lockfile with the copy that npm
 * keeps in node_modules.
 */
function installed() {
  const wanted = packagesOf('package-lock.json');
  const present = packagesOf('node_modules/.package-lock.json');
  if (wanted === undefined || present === undefined) return false;
  return Object.entries(wanted).every(([folder, entry]) => {
    if (!folder.startsWith('node_modules/') && !folder.includes('/node_modules/')) return true;
    if (present[folder] === undefined) return entry.optional === true; // Another platform's binary.
    return present[folder].version === entry.version && present[folder].integrity === entry.integrity;
  });
}

/** Returns the packages of a lockfile; undefined if it is missing or damaged. */
function packagesOf(lockfile) {
  try {
    return JSON.parse(readFileSync(path.join(WORKSPACE, lockfile), 'utf8')).packages;
  } catch {
    return undefined;
  }
}

/** Runs a program, forwards signals to it, and exits with its exit code. */
function run(main, mainArgs) {
  const child = spawn(process.execPath, ['--enable-source-maps', path.join(WORKSPACE, main), ...mainArgs], {
    stdio: 'inherit',
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('exit', (code, signal) => process.exit(code ?? (signal === null ? 1 : 128)));
}
