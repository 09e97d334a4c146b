import { SynodError } from '@synod/runtime';
import { type PrepareOutcome, type ShardId, type TxnHandle, validate } from '@synod/two-phase-commit';
import type { ShardWork } from '../../state/commands';
import type { Dispute } from '../../state/disputes/dispute';
import { keyText } from '../../state/rows/key-text';
import type { ShardRowsReader } from '../../state/rows/shard-rows';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { hasSplit } from '../../state/splits/ownership';

/** Rows on which an answer depends. */
interface Footprint {
  readonly keys?: readonly Buffer[];
  /** Keys in `[start, end)`, for a client that knows of `epoch` splits of the shard. */
  readonly range?: { readonly start: Buffer; readonly end: Buffer | undefined; readonly epoch: number };
  /** Records of a transaction. */
  readonly txn?: TxnHandle;
}

/** Result of a request for a vote. It is `moved` if a split has taken some of its keys. */
export type VoteOutcome = PrepareOutcome | { readonly kind: 'moved' };

/**
 * Access of requests to the rows of a replica. During any wait, a split may take a row, a dispute may stop it, or the replica's removal may
 * erase it. So a request names the rows that it reads, and they are checked after its last wait.
 */
export class GuardedRows {
  private retired = false;

  constructor(
    private readonly shard: ShardId,
    private readonly state: ShardStateMachine,
  ) {}

  /**
   * Checks the rows, and calls `read`. If `read` waits, checks them again at its end, even after an error: a disputed row may be unreadable.
   * `read` must not propose, because a write that took effect would then be reported as refused. After a wait, it must take
   * `state.rows` again, because a snapshot may have replaced them.
   * @throws {SynodError} `wrong-shard`, `disputed`, `not-leader`
   */
  read<T>(footprint: Footprint, read: (state: { readonly rows: ShardRowsReader }) => T): T {
    this.check(footprint);
    const result = read(this.state);
    return result instanceof Promise ? (this.checkAfter(result, footprint) as T) : result;
  }

  /** Returns the two halves of `read` for a page, whose range is known only at its end. `readPage` calls both. */
  page(epoch: number): { begin(): ShardRowsReader; finish(start: Buffer, end: Buffer | undefined): void } {
    let dispute: Dispute | undefined;
    return {
      begin: () => {
        ({ dispute } = this.state);
        return this.state.rows;
      },
      finish: (start, end) => {
        this.check({ range: { start, end, epoch } });
        // The page is a snapshot, so a dispute that was settled during the read still counts.
        dispute?.checkRange(start, end);
      },
    };
  }

  /** Returns the vote on a repeated or refused attempt; undefined if the attempt needs a log entry. @throws {SynodError} `disputed` */
  knownVote(work: ShardWork): VoteOutcome | undefined {
    const { ownership, dispute, rows } = this.state;
    // The rows of a moved key are outdated or gone, and must not decide a vote.
    if (!ownership.admits(work)) return { kind: 'moved' };
    dispute?.checkWork(work);
    return validate(rows, work);
  }

  /** Records that the shard has removed this replica. The node erases the replica's rows after this call. */
  retire(): void {
    this.retired = true;
  }

  private async checkAfter(reading: Promise<unknown>, footprint: Footprint): Promise<unknown> {
    try {
      return await reading;
    } finally {
      this.check(footprint);
    }
  }

  /** Enforces the invariants `no-read-after-removal`, `one-owner-per-key` and `disputed-rows-are-not-served`. */
  private check({ keys, range, txn }: Footprint): void {
    const { ownership, dispute } = this.state;
    if (this.retired) throw new SynodError('not-leader', `shard ${this.shard} has left this node; try again`);
    if (ownership.row !== undefined && keys?.some((key) => !ownership.holds(key))) throw hasSplit(this.shard);
    const epoch = range?.epoch ?? ownership.epoch;
    if (epoch < ownership.epoch) throw hasSplit(this.shard);
    if (epoch > ownership.epoch)
      throw new SynodError('not-leader', `this replica of shard ${this.shard} is behind; try again`);
    if (dispute === undefined) return;
    if (keys !== undefined) dispute.checkKeys(keys.map(keyText));
    if (range !== undefined) dispute.checkRange(range.start, range.end);
    if (txn !== undefined) dispute.checkTxn(txn);
  }
}
