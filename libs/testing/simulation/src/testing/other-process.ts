import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/**
 * Runs a module's `main(argument)` in a child process and returns the result.
 * @param module name of a file in this folder, without `.ts`
 */
export function inOtherProcess(module: string, argument: string): string {
  const printed = execFileSync(
    process.execPath,
    [join(__dirname, 'run.cjs'), join(__dirname, `${module}.ts`), argument],
    {
      encoding: 'utf8',
    },
  );
  return printed.trim();
}
