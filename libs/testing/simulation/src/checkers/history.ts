/** Outcome of an operation, as its client saw it. */
export type Outcome<O> =
  /** The operation succeeded. `position` is the revision or commit timestamp in the answer. */
  | { readonly type: 'ok'; readonly at: number; readonly output: O; readonly position?: bigint }
  /**
   * Definite failure: the operation must have no effect. `output` holds the attempted change, so the checker can verify that it never
   * appears.
   */
  | { readonly type: 'fail'; readonly at: number; readonly output?: O }
  /** Unknown outcome. The operation may take effect at any time after its start, or never. */
  | { readonly type: 'info'; readonly at: number; readonly output?: O };

/** One operation of a client, from the call to the answer. */
export interface Operation<I, O> {
  /** Position of the operation in the order of calls, from 0. */
  readonly index: number;
  readonly process: string;
  readonly invokedAt: number;
  readonly input: I;
  readonly outcome: Outcome<O>;
}

/** Returns an operation's end time, or `Infinity` if its outcome is unknown. */
export function endOf(operation: Operation<unknown, unknown>): number {
  return operation.outcome.type === 'info' ? Infinity : operation.outcome.at;
}

/** Operation in progress. The caller reports the outcome once, by calling `ok` (success), `fail` (no effect) or `info` (unknown). */
export interface Pending<O> {
  ok(output: O, position?: bigint): void;
  fail(output?: O): void;
  info(output?: O): void;
}

/**
 * History of operations, as clients saw them. A client process runs one operation at a time. After an unknown outcome, the client must
 * continue under a new process name.
 */
export class History<I, O> {
  private readonly started: { process: string; invokedAt: number; input: I; outcome: Outcome<O> | undefined }[] = [];
  private readonly busy = new Set<string>();

  constructor(private readonly now: () => number) {}

  invoke(process: string, input: I): Pending<O> {
    if (this.busy.has(process)) {
      throw new Error(
        `${process} has an operation in progress or an unknown outcome; use a new process for the next operation`,
      );
    }
    this.busy.add(process);
    const entry = { process, invokedAt: this.now(), input, outcome: undefined as Outcome<O> | undefined };
    this.started.push(entry);
    const end = (outcome: Outcome<O>): void => {
      if (entry.outcome !== undefined) throw new Error(`an operation of ${process} ended twice`);
      entry.outcome = outcome;
      if (outcome.type !== 'info') this.busy.delete(process);
    };
    return {
      ok: (output, position) =>
        end({ type: 'ok', at: this.now(), output, ...(position === undefined ? {} : { position }) }),
      fail: (output) => end({ type: 'fail', at: this.now(), ...(output === undefined ? {} : { output }) }),
      info: (output) => end({ type: 'info', at: this.now(), ...(output === undefined ? {} : { output }) }),
    };
  }

  /** Returns all operations in the order of their calls. Operations in progress have an unknown outcome. */
  operations(): Operation<I, O>[] {
    return this.started.map(({ process, invokedAt, input, outcome }, index) => {
      return { index, process, invokedAt, input, outcome: outcome ?? { type: 'info', at: this.now() } };
    });
  }
}

/** Returns a history as text for a failure report, one line for each operation. */
export function historyLines(operations: readonly Operation<unknown, unknown>[]): string[] {
  return operations.map((operation) => {
    const { process, invokedAt, input, outcome } = operation;
    return `${invokedAt}..${outcome.at} ${process} ${outcome.type} ${textOf(input)} ${textOf({ ...outcome, at: undefined, type: undefined })}`;
  });
}

function textOf(value: unknown): string {
  return JSON.stringify(value, (_name, field: unknown) => {
    if (field instanceof Map) return [...field];
    return typeof field === 'bigint' ? field.toString() : field;
  });
}
