import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { finished, type Finished, type RunOptions } from './finished';
import { PROCESSES_SHOW } from './process-table';

/** Root folder of the repository. */
export const WORKSPACE = path.resolve(__dirname, '../../../..');

/**
 * Returns the path of a built program.
 * @param app folder of the program below `apps`
 */
export function builtProgram(app: string, file = 'main.js'): string {
  const program = path.join(WORKSPACE, 'dist/apps', app, file);
  if (!existsSync(program)) throw new Error(`${program} is missing: run npx nx run-many -t build first`);
  return program;
}

/** System Python interpreter, which has grpcio installed. */
export const PYTHON = '/usr/bin/python3';

/** Runs `synod` and waits until it ends. */
export function synod(args: readonly string[], options: RunOptions = {}): Promise<Finished> {
  return finished(process.execPath, [builtProgram('cli'), ...args], options);
}

/**
 * Declares tests that need installed programs, such as etcdctl. If a program is missing, prints that they are
 * skipped.
 */
export function whereInstalled(programs: string | readonly string[], what: string, tests: () => void): void {
  const missing = [programs].flat().filter((program) => spawnSync(program, ['--version'], { stdio: 'ignore' }).error);
  where(missing.length === 0, missing.join(', '), what, tests);
}

/** Declares tests that need a Python module. If the module is missing, prints that they are skipped. */
export function wherePythonHas(module: string, what: string, tests: () => void): void {
  const { status } = spawnSync(PYTHON, ['-c', `import ${module}`], { stdio: 'ignore' });
  where(status === 0, `${PYTHON} with the module ${module}`, what, tests);
}

/** Declares tests that look at other processes, which needs Linux's /proc. Elsewhere, prints that they are skipped. */
export function whereProcessesShow(what: string, tests: () => void): void {
  where(PROCESSES_SHOW, '/proc', what, tests);
}

/** Declares tests if a condition holds. Otherwise, prints what they need. */
export function where(holds: boolean, needs: string, what: string, tests: () => void): void {
  if (holds) return describe(what, tests);
  process.stdout.write(`not run: ${what} (needs ${needs})\n`);
  it.todo(`needs ${needs}`); // Jest fails a file without any test.
}
