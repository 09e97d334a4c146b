import { setTimeout as sleep } from 'node:timers/promises';
import { type ErrorKind, SynodError } from '@synod/sdk';

const RETRY_MS = 500;

/** Error kinds that are expected under faults and guarantee that the call had no effect. */
const REFUSALS: readonly ErrorKind[] = ['unavailable', 'conflict', 'busy', 'overloaded', 'no-space', 'expired'];

/** Classifies a call's error: `no` if the call had no effect, `unknown` if it may have had one. Rethrows errors that no fault explains. */
export function answerOf(error: unknown): 'no' | 'unknown' {
  if (error instanceof SynodError && error.kind === 'outcome-unknown') return 'unknown';
  if (error instanceof SynodError && REFUSALS.includes(error.kind)) return 'no';
  throw error;
}

/**
 * Retries an action until it succeeds. Retries are needed even without injected faults, because a busy machine can trigger an election. The
 * caller must enforce a timeout.
 */
export async function persist<T>(action: () => Promise<T> | T): Promise<T> {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      answerOf(error);
      await sleep(RETRY_MS);
    }
  }
}
