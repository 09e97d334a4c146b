import {
  counterError,
  EXPIRED_VISIBLE_MS,
  isJobRowKey,
  isOrderedKey,
  type ReadRange,
  type RequestOf,
  type AnswerTo,
} from '@synod/messages';
import { type Probes, SynodError, type Tracer } from '@synod/runtime';
import { isFinal, type Key, type Refusal, type ShardId, type Timestamp, type Work } from '@synod/two-phase-commit';
import { keysChangedAfter } from '@synod/table-engine';
import type { Gate, Yielded } from '../gate/gate';
import type { GuardedRows, VoteOutcome } from '../gate/guarded-rows';
import type { ShardWork } from '../../state/commands';
import { keyBytes, keyText, keyName, rangeName } from '../../state/rows/key-text';
import { isExpiring, type Update, updateOf } from '../../state/rows/row-codec';
import type { ShardResult } from '../../state/shard-state-machine';
import type { Leadership, Term } from '../leadership';
import { oracleBehind, type WritePipeline } from '../pipeline/write-pipeline';
import type { ShardRowsReader } from '../../state/rows/shard-rows';
import { later, spanOf } from '../../state/rows/timestamps';
import type { KeyExpiry } from './key-expiry';

type Prepare = RequestOf<'prepare' | 'commit-one-phase'>;

/** Votes on transactions at the shard's leader. The state machine validates keys; the leader waits for locks and validates ranges. */
export class ShardPrepares {
  constructor(
    private readonly rows: GuardedRows,
    private readonly leadership: Leadership,
    private readonly pipeline: WritePipeline,
    private readonly gate: Gate,
    private readonly expiry: KeyExpiry,
    private readonly ports: { readonly probes: Probes; readonly tracer?: Tracer | undefined },
  ) {}

  /**
   * Prepares a transaction at this shard, or commits it in one phase.
   * @param otherShards other participants, to keep in the decision record of a commit
   * @throws {SynodError} `outcome-unknown` if the request may take effect; with any other kind, this request has not committed anything
   */
  async prepare(request: Prepare, otherShards?: readonly ShardId[]): Promise<AnswerTo<Prepare>> {
    const work = workOf(request);
    const inOneEntry = request.kind === 'commit-one-phase' && request.ranges.length === 0;
    const term = this.leadership.current();
    if (this.expiredReads(request, this.expiry.due.estimate()).length > 0) {
      const refusal = await this.expiryConflict(request, work);
      if (refusal !== undefined) return refusal;
    }
    const outcome = await this.gate.vote(request, work, () =>
      inOneEntry ? this.commit(work, request.afterTs, otherShards) : this.lock(work),
    );
    const vote = this.voteFor(outcome);
    if (vote.kind !== 'prepared') return vote;
    if (request.kind === 'prepare') return (await this.rangeConflict(request, term)) ?? vote;
    let response: AnswerTo<Prepare> | undefined;
    try {
      response = await this.rangeConflict(request, term);
      response ??= this.voteFor(
        await this.commit({ attempt: work.attempt, reads: [], writes: [] }, request.afterTs, otherShards),
      );
      return response;
    } finally {
      if (response?.kind !== 'record') await this.abort(request);
    }
  }

  /**
   * Returns the keys that a transaction has read although they expired before it began, or long before `now`. A more recent deadline does
   * not count, or a batch of the oldest rows could never commit while rows expire all the time.
   */
  private expiredReads({ attempt, reads, writes }: Prepare, now: Timestamp): Buffer[] {
    const ts = later(attempt.priority, now - spanOf(EXPIRED_VISIBLE_MS));
    const expired = reads.filter(({ key }) => this.expiry.due.has(key, ts));
    if (expired.length === 0) return [];
    // The deletion of a record with entries on other shards is such a transaction itself.
    const deletions = writes.filter(({ value, by }) => value === undefined && by === undefined);
    const deleted = new Set(deletions.map(({ key }) => keyText(key)));
    return expired.map(({ key }) => key).filter((key) => !deleted.has(keyText(key)));
  }

  /** Returns a conflict if the oracle confirms that the transaction has read expired keys, and starts their deletion. */
  private async expiryConflict(request: Prepare, work: ShardWork): Promise<AnswerTo<Prepare> | undefined> {
    // A repeat gets the answer of the first copy.
    const known = this.rows.knownVote(work);
    if (known !== undefined && known.kind !== 'refused') return undefined;
    const term = this.leadership.current();
    const now = await this.expiry.readTime();
    this.leadership.assertStill(term);
    const expired = this.expiredReads(request, now);
    if (expired[0] === undefined) return undefined;
    this.expiry.startDeletion(expired);
    const key = keyText(expired[0]);
    this.traceNo('expired');
    return conflict(`${keyName(key)} has expired`, key);
  }

  /** Returns the keys with a deadline that a transaction increments. */
  private expiringCounters({ writes }: Work<Update>): Buffer[] {
    return writes
      .filter(({ value }) => typeof (isExpiring(value) ? value.change : value) === 'number')
      .map(({ key }) => keyBytes(key))
      .filter((key) => !isOrderedKey(key) && this.expiry.due.isExpiring(key));
  }

  /** Returns a conflict if a key range has changed since the prepared transaction scanned it. */
  private async rangeConflict(request: Prepare, term: Term): Promise<AnswerTo<Prepare> | undefined> {
    // Applying a command cannot scan. So the leader validates the ranges now, while their locks keep all writers out.
    for (const range of request.ranges) {
      // The footprint is empty, because the logged prepare has passed the checks, and its locks keep a split out.
      if (await this.rows.read({}, ({ rows }) => isUnchanged(rows, range))) continue;
      this.ports.probes.sometimes('phantom-detected');
      const start = keyText(range.start);
      this.traceNo('phantom');
      return conflict(`${rangeName(start)} has changed since it was read`, start);
    }
    this.leadership.assertStill(term);
    return undefined;
  }

  /**
   * Aborts a failed one-phase commit to release its locks. The shard does this itself, because the sender of the commit may never request
   * an abort. Has no effect if the attempt did commit.
   */
  private async abort({ attempt: { txn, attempt } }: Prepare): Promise<void> {
    try {
      await this.leadership.propose({ kind: 'decide', txn, proposal: { state: 'aborted', attempt }, participants: [] });
    } catch (error) {
      // If the abort cannot be logged now, recovery releases the locks later.
      if (!(error instanceof SynodError)) throw error;
    }
  }

  /**
   * Writes the locks of a transaction attempt to the log. This step needs no timestamp, because the commit timestamp is chosen only after
   * this shard has voted. For the same reason, the step does not have to block concurrent reads.
   */
  private async lock(work: Work<Update>): Promise<VoteOutcome> {
    const command = { kind: 'prepare', work } as const;
    const counters = this.expiringCounters(work);
    if (counters.length === 0) return this.outcomeIn(await this.pipeline.append(command, bytesOf(work)));
    const write = { keys: [], timestampCount: 0, bytes: bytesOf(work), stamp: () => command };
    return this.outcomeIn(await this.expiry.submitAfterDeletion(counters, write));
  }

  private async commit(work: Work<Update>, afterTs: Timestamp, otherShards?: readonly ShardId[]): Promise<VoteOutcome> {
    const result = await this.expiry.submitAfterDeletion(this.expiringCounters(work), {
      keys: work.writes.map(({ key }) => key),
      timestampCount: 1,
      bytes: bytesOf(work),
      stamp: (commitTs) => {
        // A migrated shard does not know its highest timestamp yet, so also compare with the versions that were read.
        const seenTs = work.reads.reduce((highest, { version }) => later(highest, version), afterTs);
        if (commitTs <= seenTs) throw oracleBehind(seenTs); // Invariant `commit-ts-after-votes`.
        this.gate.claims.stamped(work);
        return { kind: 'commit-one-phase', work, commitTs, ...(otherShards && { otherShards }) };
      },
    });
    return this.outcomeIn(result);
  }

  private outcomeIn(result: ShardResult): VoteOutcome {
    if (result.kind === 'prepared' || result.kind === 'decided' || result.kind === 'refused') return result;
    if (result.kind === 'moved') return result;
    if (result.kind !== 'bad-increment') throw new Error(`a request for a vote was answered as ${result.kind}`);
    this.traceNo(result.kind);
    throw counterError(keyBytes(result.key), result.fault);
  }

  private voteFor(outcome: VoteOutcome | Yielded): AnswerTo<Prepare> {
    const vote = responseTo(outcome);
    if (vote.kind === 'conflict') this.traceNo(outcome.kind === 'refused' ? outcome.refusal.kind : outcome.kind);
    return vote;
  }

  /** Adds the cause of a no vote to the request's span. The vote's own reason must stay out of logs, because it names a key. */
  private traceNo(cause: string): void {
    this.ports.tracer?.active()?.set({ 'synod.cause': cause });
  }
}

function conflict(reason: string, key: Key): AnswerTo<Prepare> {
  return { kind: 'conflict', reason, final: false, key: keyBytes(key) };
}

function bytesOf({ reads, writes }: Work<Update>): number {
  const read = reads.reduce((sum, { key }) => sum + key.length, 0);
  return writes.reduce((sum, { key, value }) => {
    const change = isExpiring(value) ? value.change : value;
    return sum + key.length + (typeof change === 'object' ? change.length : 0);
  }, read);
}

function workOf({ attempt, reads, ranges, writes, epochs }: Prepare): ShardWork {
  return {
    epoch: epochs?.[0],
    attempt,
    reads: reads.map((read) => ({ ...read, key: keyText(read.key) })),
    ranges: ranges.map(({ start, end }) => ({ start: keyText(start), end: keyText(end) })),
    writes: writes.map((write) => ({ key: keyText(write.key), value: updateOf(write) })),
  };
}

function responseTo(outcome: VoteOutcome | Yielded): AnswerTo<Prepare> {
  switch (outcome.kind) {
    case 'prepared':
      return { kind: 'prepared', prepTs: outcome.prepTs };
    case 'decided':
      return { kind: 'record', record: outcome.record };
    case 'moved':
      // The refusal is not final, because an earlier copy of the request may have committed before the split.
      return {
        kind: 'conflict',
        reason: 'a shard has split during the commit',
        final: false,
      };
    case 'yielded': {
      const older = outcome.to === 'claim' ? 'transaction has claimed' : 'write waits for';
      return conflict(`an older ${older} ${keyName(outcome.key)}`, outcome.key);
    }
    case 'refused': {
      const { refusal } = outcome;
      const cause = 'key' in refusal && { key: keyBytes(refusal.key) };
      return { kind: 'conflict', reason: reasonOf(refusal), final: isFinal(refusal), ...cause };
    }
  }
}

function reasonOf(refusal: Refusal): string {
  switch (refusal.kind) {
    case 'changed':
      return `${keyName(refusal.key)} has changed since it was read`;
    case 'unknown-version':
      return `${keyName(refusal.key)} does not have the version that was read`;
    case 'mismatch':
      return `${keyName(refusal.key)} does not have the expected version`;
    case 'locked':
      return `${keyName(refusal.key)} is held by another transaction`;
    case 'earlier-attempt':
      return `attempt ${refusal.earlier.attempt} of this transaction is still in doubt`;
    case 'too-old':
      return "the transaction is older than the store's retention time";
    case 'stale-attempt':
      return `attempt ${refusal.attempt} of this transaction came before`;
  }
}

/**
 * Reports whether this shard's part of a key range is unchanged since a transaction scanned it (invariant `no-phantoms`). The transaction
 * must hold the range's lock during the check.
 */
async function isUnchanged(rows: ShardRowsReader, { start, end, readTs }: ReadRange): Promise<boolean> {
  for await (const key of keysChangedAfter(rows.keys.versions, rows.store, readTs, start, end))
    if (isJobRowKey(start) || !isJobRowKey(key)) return false;
  // A deletion leaves a version only until the safe point passes it.
  return rows.safePoint <= readTs;
}
