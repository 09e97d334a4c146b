// References are checked when a transaction's function has ended, so it may insert a child before its parent, or delete a parent before its
// children. The reads of these checks are validated at the commit like all others. Source: SQL's DEFERRABLE INITIALLY DEFERRED.
import { allEnded, packed } from '@synod/records';
import type { SynodError } from '@synod/runtime';
import type { BufferedTransaction } from '../transactions/transaction';

/** Number of parents whose children are listed at once. */
export const PARALLEL_SCANS = 32;

/** Check that depends on whether a parent exists in the end. */
interface ParentCheck {
  /** Key of the parent's entry in its key index. */
  readonly parent: Buffer;
  /** Returns the error, if any, for the case that the parent is missing. */
  readonly ifMissing: () => SynodError | Promise<SynodError | undefined>;
}

/** Checks that one transaction owes to the invariant `no-orphans`. */
export class ReferenceChecks {
  private readonly checks = new Map<string, ParentCheck>();
  private failure: { readonly error: unknown } | undefined;

  constructor(private readonly tx: BufferedTransaction) {
    tx.beforeCommit = () => this.run();
  }

  /**
   * Replaces the check of a record.
   * @param rule name that tells the checks of one record apart
   */
  set(record: Buffer, rule: string, check: ParentCheck | undefined): void {
    const name = `${rule}\0${packed(record)}`;
    if (check === undefined) this.checks.delete(name);
    else this.checks.set(name, check);
  }

  /** Fails the transaction after a part of a cascade, even if its function catches the error. */
  fail(error: unknown): void {
    this.failure ??= { error };
  }

  private async run(): Promise<void> {
    if (this.failure !== undefined) throw this.failure.error;
    const checks = [...this.checks.values()];
    const parents = await allEnded(checks.map(({ parent }) => this.tx.getRow(parent)));
    const missing = checks.filter((_, at) => parents[at] === undefined);
    for (let at = 0; at < missing.length; at += PARALLEL_SCANS) {
      const errors = await allEnded(missing.slice(at, at + PARALLEL_SCANS).map(async ({ ifMissing }) => ifMissing()));
      const error = errors.find((each) => each !== undefined);
      if (error !== undefined) throw error;
    }
  }
}
