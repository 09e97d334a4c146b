// @ts-check
// Runs before unit tests: generates the code that sources import, so that `npx jest FILE` works right after `npm ci`.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { IN_NX_TASK, WORKSPACE } from '../build/workspace.mjs';

export default function setUp() {
  // Nx asks its tasks for colours. The programs that tests start must decide by themselves.
  delete process.env['FORCE_COLOR'];
  delete process.env['NO_COLOR'];
  // A test may start Nx itself, whose results do not belong to this run.
  delete process.env['SYNOD_TASK_RESULTS'];
  // Nodes would create their secret in the home folder.
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-tests-'));
  process.env['SYNOD_SECRET_FILE'] = path.join(folder, 'secret');
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  if (IN_NX_TASK || process.env['SYNOD_BUILT'] !== undefined) return;
  for (const generator of [
    'tools/contracts/generate.mjs',
    'tools/build/compile-kernel.mjs',
    'tools/build/embed-values.mjs',
  ])
    execFileSync(process.execPath, [generator], { cwd: WORKSPACE, stdio: ['ignore', 2, 2] });
}
