import type { Footprint } from '@synod/messages';
import { abortError, type Call, SynodError, waitFor, type WaitPorts } from '@synod/runtime';
import type { Timestamp, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import type { AttemptOutcome } from '../committer';
import { OutcomeUnknownError } from '../outcome-unknown-error';
import type { TransactionClaims } from '../transaction-claims';
import type { SharedSnapshot } from './member-transaction';

/** End of a shared commit for one member. After `again`, `alone` and `conflict`, none of the member's writes can take effect. */
export type Verdict =
  | { readonly kind: 'committed'; readonly ts: Timestamp; readonly txn?: TxnHandle; readonly settled: number }
  | { readonly kind: 'again' }
  /** The member shares no further commit. */
  | { readonly kind: 'alone' }
  | { readonly kind: 'conflict'; readonly ended: AttemptOutcome }
  /** The outcome is unknown, or the code has a bug. */
  | { readonly kind: 'failed'; readonly error: unknown };

/** Transaction that waits for a turn, and may share it. */
export interface Candidate {
  /** Name of the user and the application. Only members of one party share a commit. */
  readonly party: string;
  readonly priority: Timestamp;
  readonly claims: TransactionClaims;
  readonly limit: Call;
  /** Keys that the function has read in its last run, and will probably read again. */
  readonly lastReads: Footprint['reads'];
}

const WAITED_FOR = 'a turn at contended keys';

/** Link between a transaction and a shared commit. The transaction calls its function itself, in its own asynchronous context. */
export class Member {
  /** Called when the member leaves. Undefined until a shared commit has taken the member in. */
  onLeave: (() => void) | undefined;
  hasLeft = false;
  /** Attempt that carries the member's writes, from the moment at which it may be sent. */
  sentIn: TxnAttempt | undefined;
  readonly snapshot = Promise.withResolvers<SharedSnapshot | undefined>();
  /** Reads and writes of the member's run; undefined if the run must not count. */
  readonly offer = Promise.withResolvers<Footprint | undefined>();
  private readonly verdict = Promise.withResolvers<Verdict>();

  constructor(
    private readonly ports: WaitPorts,
    readonly candidate: Candidate,
  ) {}

  /** Waits until the function may run. Returns undefined if the shared commit has ended without it. */
  awaitSnapshot(): Promise<SharedSnapshot | undefined> {
    return waitFor(this.ports, this.candidate.limit, this.snapshot.promise, WAITED_FOR);
  }

  /**
   * Waits for the end of the shared commit.
   * @param settling returns the limits of the further wait, if the time ends after the member's writes were sent
   * @throws {OutcomeUnknownError} if the writes may take effect; the errors of `waitFor`
   */
  async awaitVerdict(settling: () => Call): Promise<Verdict> {
    const { ports, verdict, candidate } = this;
    try {
      return await waitFor(ports, candidate.limit, verdict.promise, WAITED_FOR);
    } catch (error) {
      if (this.sentIn === undefined) {
        // The error says that nothing was written, so the member leaves before the commit can take its writes.
        this.leave();
        throw error;
      }
    }
    const { txn, attempt } = this.sentIn;
    return waitFor(ports, settling(), verdict.promise, 'the outcome of the commit').catch((error: unknown) => {
      const { signal } = candidate.limit;
      if (signal?.aborted === true) throw abortError(signal, { inDoubt: true });
      throw error instanceof SynodError ? new OutcomeUnknownError(txn, attempt, error) : error;
    });
  }

  /** Gives the member its verdict. Only the first call counts. */
  end(verdict: Verdict): void {
    this.snapshot.resolve(undefined);
    this.verdict.resolve(verdict);
  }

  leave(): void {
    this.hasLeft = true;
    this.offer.resolve(undefined);
    this.onLeave?.();
  }
}
