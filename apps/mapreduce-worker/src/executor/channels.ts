import type { ExecutorReport } from '@synod/engine';

/**
 * File descriptor on which an executor sends each `ExecutorMessage` as a line of JSON. The writes block, so a message arrives even if user
 * code never returns to the event loop.
 */
export const MESSAGES_FD = 3;
/** File descriptor on which the watchdog thread receives the name of a probe, and answers with a line of JSON. */
export const WATCHDOG_FD = 4;
/** Name of the global function that answers the probe `source` on the executor's main thread. */
export const SOURCE_FUNCTION = '__synodUserSource';

/** Message that an executor sends when it cannot continue. */
export interface LastWords {
  readonly kind: 'exit' | 'uncaught';
  readonly cause: string;
  readonly source: string | undefined;
}

export type ExecutorMessage = ExecutorReport | LastWords | { readonly kind: 'print'; readonly text: string };

/** Result types of the watchdog thread's probes, by probe name. */
export interface ProbeAnswers {
  readonly memoryBytes: number;
  readonly source: string | null;
}

export type ProbeName = keyof ProbeAnswers;
