import { oneLine } from '../values/errors';

const TEXT_CHARACTERS_MAX = 500;
/** Kinds of warning that each executor has printed. An executor serves one job, whose tasks would all say the same. */
const printed = new WeakMap<object, Set<string>>();

/** Warnings for the job's log, about mistakes that do not fail the job. */
export class Warnings {
  private readonly kinds: Set<string>;

  /** @param executor object that the attempts of one executor, or of one local run, share */
  constructor(executor: object) {
    this.kinds = printed.get(executor) ?? new Set();
    printed.set(executor, this.kinds);
  }

  has(kind: string): boolean {
    return this.kinds.has(kind);
  }

  /** Prints the first warning of a kind. The kinds must be a fixed set. */
  once(kind: string, text: string): void {
    if (this.has(kind)) return;
    this.kinds.add(kind);
    process.stderr.write(`synod: warning: ${oneLine(text, TEXT_CHARACTERS_MAX)}\n`);
  }
}
