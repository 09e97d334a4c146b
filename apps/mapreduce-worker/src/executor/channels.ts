import type { ExecutorReport } from '@synod/engine';

/**
 * File descriptor on which an executor sends each `ExecutorMessage` as a line of JSON. Writes are synchronous, so a message arrives even if
 * user code never returns to the event loop.
 */
export const MESSAGES_FD = 3;
/** File descriptor on which the executor's watchdog thread receives queries (probes) by name. Each answer is a line of JSON. */
export const WATCHDOG_FD = 4;
/** Name of a global function on the executor's main thread. The function returns the source position at which user code is running. */
export const SOURCE_FUNCTION = '__synodUserSource';

/** Message that an executor sends when it cannot continue. */
export interface LastWords {
  readonly kind: 'exit' | 'uncaught';
  readonly cause: string;
  readonly source: string | undefined;
  /** True if the uncaught error comes from a disk, the network or the memory. */
  readonly isFault?: boolean;
}

export type ExecutorMessage = ExecutorReport | LastWords | { readonly kind: 'print'; readonly text: string };

/** Result types of the watchdog thread's probes, by probe name. */
export interface ProbeAnswers {
  readonly memoryBytes: number;
  readonly source: string | null;
}

export type ProbeName = keyof ProbeAnswers;
