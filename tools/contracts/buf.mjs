// Runs the installed buf on protos/, without network access.
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import path from 'node:path';

export const WORKSPACE = path.resolve(import.meta.dirname, '../..');
export const PROTOS = path.join(WORKSPACE, 'protos');

/**
 * Returns the path of the buf program for this platform. Skips buf's launcher, which would start another Node process.
 */
export function bufProgram() {
  const require = createRequire(import.meta.url);
  const name = `@bufbuild/buf-${process.platform}-${process.arch}/bin/buf${process.platform === 'win32' ? '.exe' : ''}`;
  return require.resolve(name, { paths: [require.resolve('@bufbuild/buf/package.json')] });
}

/**
 * Runs buf in protos/ or in a copy of it, and returns its standard output.
 * @throws {Error} if buf finds problems. The error contains the standard output as `stdout`.
 */
export function buf(args, folder = PROTOS, input = '') {
  return execFileSync(bufProgram(), args, {
    cwd: folder,
    maxBuffer: 64 * 1024 * 1024,
    input,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
}
