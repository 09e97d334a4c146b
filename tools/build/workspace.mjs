// @ts-check
// The workspace, and builds through Nx. Uses Node built-ins only, because the packages may be missing.
import { spawnSync } from 'node:child_process';
import path from 'node:path';

export const WORKSPACE = path.resolve(import.meta.dirname, '../..');
export const NX = path.join(WORKSPACE, 'node_modules/.bin/nx');

/** Nx pattern for the five services, the console and the command line. */
export const APPS = 'directory:apps/*';

/** Whether this process is part of a task of Nx, which has built all that the task depends on. */
export const IN_NX_TASK = process.env['NX_TASK_TARGET_PROJECT'] !== undefined;

/**
 * Builds projects with Nx, silently. Ends the process with the output of Nx if a build fails.
 * @param {readonly string[]} projects names or patterns of Nx
 */
export function build(projects) {
  // Nx replaces the bundles even if it takes them from its cache. Other tasks may be starting them at that moment.
  if (projects.length === 0 || IN_NX_TASK || process.env['SYNOD_BUILT'] !== undefined) return;
  const args = ['run-many', '-t', 'build', '--projects', projects.join(), '--outputStyle=static'];
  const { status, stdout, stderr } = spawnSync(NX, args, { cwd: WORKSPACE, encoding: 'utf8', maxBuffer: Infinity });
  if (status === 0) return;
  process.stderr.write(`${stdout ?? ''}${stderr ?? ''}`);
  process.stderr.write(`error: nx ${args.join(' ')} failed; run "npm ci" in ${WORKSPACE} first\n`);
  process.exit(1);
}
