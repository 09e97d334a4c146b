import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/**
 * Runs a program to its end, and returns its output.
 * @param input text for the program's standard input
 * @throws {Error} with the program's error output, if the exit code is not 0
 */
export async function command(program: string, args: readonly string[], input = ''): Promise<string> {
  const running = promisify(execFile)(program, args, { encoding: 'utf8' });
  // A program that ends without reading its input closes the pipe. Its exit code tells whether it failed.
  running.child.stdin?.on('error', () => undefined).end(input);
  return (await running).stdout;
}
