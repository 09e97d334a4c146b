import { SynodError } from '@synod/runtime';
import { currentHead, withStoreFile } from './store-file';
import { TreeCheck } from './tree-check';

/** Time budget for one scrub step, in milliseconds. The scrub yields to the event loop between steps. */
const STEP_MS = 2;
/** Maximum number of attempts per scrub step. Retries distinguish real corruption from a race with LMDB's header writes. */
const ATTEMPTS = 3;

/**
 * Checks the next batch of data pages in the latest version of the store. Call it repeatedly to check all pages.
 * @param from result of the previous call; undefined for the first call
 * @returns the position to resume from; undefined once all pages are checked
 * @throws {SynodError} see `checkStoreFile`
 */
export function checkPagesFrom(folder: string, from: Buffer | undefined): Buffer | undefined {
  for (let attempt = 1; ; attempt++) {
    try {
      return withStoreFile(folder, (file) => {
        const head = currentHead(file);
        const until = performance.now() + STEP_MS;
        for (const next of new TreeCheck(file, head, head.data).steps(from))
          if (next !== undefined && performance.now() >= until) return Buffer.from(next);
        return undefined;
      });
    } catch (error) {
      if (attempt === ATTEMPTS || !(error instanceof SynodError)) throw error;
    }
  }
}
