import type { BuildProgress } from '@synod/sdk';
import type { ProgressBar } from '../terminal';
import { countText } from '../units';

/** Returns the `onProgress` of a declaration, which shows its builds in a bar. Without a terminal, a build need not count its records. */
export function showingBuilds(update: ProgressBar['update']): ((progress: BuildProgress) => void) | undefined {
  if (!process.stderr.isTTY) return undefined;
  return ({ index, visited, total }) =>
    update(total ? Math.min(1, visited / total) : 0, `building ${index}: ${countText(visited, 'record')}`);
}
