import { setTimeout as sleep } from 'node:timers/promises';
import { type ErrorKind, SynodError } from '@synod/sdk';

const RETRY_MS = 500;

/** Errors that faults explain, and that promise that the call had no effect. Any other error is a finding. */
const REFUSALS: readonly ErrorKind[] = ['unavailable', 'conflict', 'overloaded', 'no-space', 'expired'];

/** Returns what an error says about the effect of its call. Throws the error if no fault explains it. */
export function answerOf(error: unknown): 'no' | 'unknown' {
  if (error instanceof SynodError && error.kind === 'outcome-unknown') return 'unknown';
  if (error instanceof SynodError && REFUSALS.includes(error.kind)) return 'no';
  throw error;
}

/** Repeats an action until it succeeds. A busy machine can cause an election even without a fault. The caller limits the time. */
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
