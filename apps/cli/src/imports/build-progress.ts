import type { BuildProgress, CheckOptions } from '@synod/sdk';
import type { ProgressBar } from '../terminal';
import { countText } from '../units';

/** Returns the `onProgress` of a declaration, which shows its builds in a bar. Without a terminal, a build need not count its records. */
export function showingBuilds(update: ProgressBar['update']): ((progress: BuildProgress) => void) | undefined {
  if (!process.stderr.isTTY) return undefined;
  return ({ index, visited, total }) =>
    update(total ? Math.min(1, visited / total) : 0, `building ${index}: ${countText(visited, 'record')}`);
}

/** Returns the `onProgress` of a check, which likewise counts the records only for a terminal. */
export function showingCheck(update: ProgressBar['update']): CheckOptions['onProgress'] {
  if (!process.stderr.isTTY) return undefined;
  return ({ visited, total }) => {
    const rest = visited === total ? '; counting the index rows' : '';
    update(total ? visited / total : 0, `${countText(visited, 'record')} checked${rest}`);
  };
}
