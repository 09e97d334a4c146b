import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** Runs the main function of a program that `isolated` has started, with a temporary folder. Prints its result, and exits. */
export function runIsolated(usage: string, main: (folder: string) => Promise<string>): void {
  if (process.ppid !== 1) throw new Error(`this program changes the network; start it with "${usage}"`);
  const folder = (process.env['TMPDIR'] = mkdtempSync(path.join(tmpdir(), 'synod-bench-zones-')));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  // The parent closes the input at Ctrl-C.
  process.stdin.once('close', () => process.exit(1)).resume();
  main(folder).then(
    (text) => process.stdout.write(text, () => process.exit(0)),
    (error: unknown) => process.stderr.write(`error: ${String(error)}\n`, () => process.exit(1)),
  );
}
