import type { CallOptions } from './options';

/** One thing that a process did for a traced call. */
export interface StoryStep {
  /** 0 for a call from outside. Any other step was caused by the nearest earlier step of a lower depth. */
  readonly depth: number;
  /** Id of the node, or `client` for this connection. */
  readonly node: string;
  /** Name of the span, such as `paxos.propose`. */
  readonly name: string;
  /** Plain sentence. Its wording may change, so a program should read `name` and `attributes`. */
  readonly text: string;
  /** Estimated time from the start of the trace, in milliseconds. */
  readonly offsetMs: number;
  /** Duration of the step, in milliseconds. */
  readonly durationMs: number;
  /** Whether the step has not ended yet. */
  readonly running: boolean;
  /** Kind of the failure, such as `not-leader`. Absent after a success. */
  readonly failure?: string;
  /** Ids and numbers, such as `synod.ballot`. Never keys or values. */
  readonly attributes: Readonly<Record<string, string>>;
}

/** Trace of some calls: the steps of all processes for one trace id, each below its cause. */
export interface Story {
  /** Id of the trace. */
  readonly traceId: string;
  /** One indented line for each step, ready to print. */
  readonly lines: readonly string[];
  /** Sentences that say what the trace may lack. Empty if it is complete. */
  readonly notes: readonly string[];
  /** Steps, each after its cause. */
  readonly steps: readonly StoryStep[];
  /** Nodes that did not answer. */
  readonly silentNodes: readonly string[];
  /** Lower bound for the number of steps that were left out because of limits. */
  readonly droppedSteps: number;
}

/** Options of {@link Stories.story}. */
export interface StoryOptions extends CallOptions {
  /** Whether to show the calls that the steps of a job make to other services. By default they are only counted. */
  readonly inFull?: boolean;
}

/** Calls that show what each node does for a request. */
export interface Stories {
  /**
   * Runs `work`, and passes a trace id with every call that it makes on this connection. The nodes log their steps under this id.
   * Calls that begin after `work` has settled have no id.
   * @param traceId up to 64 letters, digits, `-` and `_`. Any other id is changed into such a one, always in the same way.
   * @returns the result of `work`
   * @example
   * ```ts
   * await synod.trace('order-7', () => synod.kv.put('cart', 'paid'));
   * console.log((await synod.story('order-7')).lines.join('\n'));
   * ```
   */
  trace<T>(traceId: string, work: () => Promise<T>): Promise<T>;
  /**
   * Gathers the steps of a trace id from all nodes. Waits up to 1.5 s for steps that still run, such as a late vote.
   * @example
   * ```ts
   * await synod.trace('visit-7', () => synod.kv.increment('visits'));
   * for (const { node, name, durationMs } of (await synod.story('visit-7')).steps) console.log(node, name, durationMs);
   * ```
   */
  story(traceId: string, options?: StoryOptions): Promise<Story>;
}
