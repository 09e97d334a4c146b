import { type ChildProcess, fork } from 'node:child_process';
import path from 'node:path';
import type { Mutant } from './mutants';

/** Root of the workspace. The path is relative to the bundle, `dist/tools/simulator/main.js`. */
export const WORKSPACE = path.resolve(__dirname, '../../..');

/** Child process that builds simulator bundles, one at a time. Each bundle contains one planted bug. */
export class MutantBuilder {
  private readonly child: ChildProcess = fork(path.join(WORKSPACE, 'tools/build/mutant-builder.mjs'), {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });

  /** Builds the simulator with the planted bug, and writes the bundle to `outfile`. Returns an error message if the build fails. */
  async plant({ name, file, find, replace }: Mutant, outfile: string): Promise<string | undefined> {
    const answer = new Promise<string>((resolve) => {
      this.child.once('message', (message) => resolve(message as string));
      this.child.once('exit', (code) => resolve(`the builder ended with ${code}`));
    });
    this.child.send({ name, file, find, replace, outfile });
    const complaint = await answer;
    this.child.removeAllListeners();
    return complaint === '' ? undefined : complaint;
  }

  close(): void {
    this.child.kill();
  }
}
