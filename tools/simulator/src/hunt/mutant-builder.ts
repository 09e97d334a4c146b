import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { Mutant } from '../mutants';

/** Root of the workspace. The path is relative to the bundle, `dist/tools/simulator/main.js`. */
export const WORKSPACE = path.resolve(__dirname, '../../..');

/** Bundles `seed-main.ts` with a switch for each mutant, and keeps the bundle until `use` has ended. Rejects if a patch does not apply. */
export async function withMutants(mutants: readonly Mutant[], use: (program: string) => Promise<void>): Promise<void> {
  // The folder lies inside the workspace, so that the bundle finds its npm packages.
  const folder = mkdtempSync(path.join(WORKSPACE, 'dist/mutants-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  process.once('exit', remove);
  try {
    const program = path.join(folder, 'seed-main.js');
    const builder = path.join(WORKSPACE, 'tools/build/mutant-builder.mjs');
    execFileSync(process.execPath, [builder, program], {
      input: JSON.stringify(mutants),
      stdio: ['pipe', 'inherit', 'inherit'],
    });
    await use(program);
  } finally {
    remove();
  }
}
