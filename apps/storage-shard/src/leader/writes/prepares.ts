import { counterError, expires, type StorageRequest, type StorageResponse, type Write } from '@synod/messages';
import { type Clock, type Probes, SynodError } from '@synod/runtime';
import {
  covers,
  isFinal,
  type Key,
  type PrepareOutcome,
  type Refusal,
  type ShardId,
  type Timestamp,
  validate,
  waitOrDie,
  type Work,
} from '@synod/two-phase-commit';
import type { ShardClaims } from '../gate/shard-claims';
import { keyBytes, keyText, printableKey } from '../../state/rows/key-text';
import { isExpiring, type Update } from '../../state/rows/row-codec';
import type { ShardResult, ShardStateMachine } from '../../state/shard-state-machine';
import type { Place } from '../gate/key-queues';
import type { LazyResolves } from '../recovery/lazy-resolves';
import type { Leadership } from '../leadership';
import type { LockWaits } from '../gate/lock-waits';
import type { ShardHostOptions } from '../options';
import { isUnchanged } from './range-validation';
import type { Recovery } from '../recovery/recovery';
import { oracleBehind, type Sequencer } from '../pipeline/sequencer';
import type { WriteFlow } from '../pipeline/write-flow';

type Prepare = StorageRequest & { kind: 'prepare' | 'commit-one-phase' };

/** Votes on transactions at the shard's leader. The state machine validates keys; the leader waits for locks and validates ranges. */
export class ShardPrepares {
  constructor(
    private readonly state: ShardStateMachine,
    private readonly leadership: Leadership,
    private readonly sequencer: Sequencer,
    private readonly flow: WriteFlow,
    private readonly waits: LockWaits,
    private readonly claims: ShardClaims,
    private readonly resolves: LazyResolves,
    private readonly recovery: Recovery,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {}

  /**
   * Prepares a transaction at this shard, or commits it in one phase.
   * @param otherShards other participants, to keep in the decision record of a commit
   * @throws {SynodError} `outcome-unknown` if the request may take effect; with any other kind, this request has not committed anything
   */
  async prepare(request: Prepare, otherShards?: readonly ShardId[]): Promise<StorageResponse> {
    const work = workOf(request);
    const inOneEntry = request.kind === 'commit-one-phase' && request.ranges.length === 0;
    const term = this.leadership.current();
    const vote = await this.inTurn(request, work, () =>
      inOneEntry ? this.commit(work, request.afterTs, otherShards) : this.lock(work),
    );
    if (vote.kind !== 'prepared') return vote;
    if (request.kind === 'prepare') return (await this.rangeConflict(request, term)) ?? vote;
    let response: StorageResponse | undefined;
    try {
      response = await this.rangeConflict(request, term);
      response ??= responseTo(
        await this.commit({ attempt: work.attempt, reads: [], writes: [] }, request.afterTs, otherShards),
      );
      return response;
    } finally {
      if (response?.kind !== 'record') await this.abort(request);
    }
  }

  /** Returns a conflict if a key range has changed since the prepared transaction scanned it. */
  private async rangeConflict(
    request: Prepare,
    term: ReturnType<Leadership['current']>,
  ): Promise<StorageResponse | undefined> {
    // Applying a command cannot scan. So the leader validates the ranges now, while their locks keep all writers out.
    for (const range of request.ranges) {
      if (await isUnchanged(this.state.rows, range)) continue;
      this.ports.probes.sometimes('phantom-detected');
      const start = keyText(range.start);
      return conflict(`the range from ${printableKey(start)} has changed since it was read`, start);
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
   * Waits for conflicting locks and older writes, then calls `propose`. Votes no if the transaction attempt is blocked and is not allowed
   * to wait.
   */
  private async inTurn(
    request: Prepare,
    work: Work<Update>,
    propose: () => Promise<PrepareOutcome>,
  ): Promise<StorageResponse> {
    const { clock, probes } = this.ports;
    const { queues } = this.waits;
    const giveUpUs = clock.monotonicUs() + this.options.lockWaitUs;
    const place = this.placeOf(work);
    try {
      for (;;) {
        this.state.dispute?.checkWork(work);
        // A refusal or a repeat is answered from the applied state, without a log entry.
        const known = validate(this.state.rows, work);
        // A vote never waits for a claim: the claim's holder may be reading a key that this attempt has locked elsewhere.
        const claimed = known === undefined ? this.claims.blocking(work) : undefined;
        if (claimed !== undefined)
          return conflict(`an older transaction has claimed key ${printableKey(claimed)}`, claimed);
        const ahead = known === undefined ? queues.ahead(place) : undefined;
        if (ahead !== undefined) {
          if (!request.alone || clock.monotonicUs() >= giveUpUs)
            return conflict(`an older write waits for key ${printableKey(ahead.key)}`, ahead.key);
          probes.sometimes('queued-behind-older');
          queues.enter(place);
          await this.waits.sleep(ahead.place);
          continue;
        }
        const outcome = known ?? (await this.claims.during(work, propose()));
        if (outcome.kind !== 'refused' || clock.monotonicUs() >= giveUpUs) return responseTo(outcome);
        if (!(await this.overcome(outcome.refusal, request, place))) return responseTo(outcome);
      }
    } finally {
      queues.leave(place);
    }
  }

  private placeOf({ attempt, reads, writes, ranges = [] }: Work<Update>): Place {
    const keys = [...reads, ...writes].map(({ key }) => key);
    const scanned = ranges.flatMap((range) => this.waits.queues.keys().filter((key) => covers(range, key)));
    return { priority: attempt.priority, keys: keys.concat(scanned) };
  }

  /**
   * Writes the locks of a transaction attempt to the log. This step needs no timestamp, because the commit timestamp is chosen only after
   * this shard has voted. For the same reason, the step does not have to block concurrent reads.
   */
  private async lock(work: Work<Update>): Promise<PrepareOutcome> {
    const result = await new Promise<ShardResult>((resolve, reject) => {
      this.flow.schedule(bytesOf(work), () => this.leadership.propose({ kind: 'prepare', work }).then(resolve, reject));
    });
    return outcomeIn(result);
  }

  private async commit(
    work: Work<Update>,
    afterTs: Timestamp,
    otherShards?: readonly ShardId[],
  ): Promise<PrepareOutcome> {
    const result = await this.sequencer.submit({
      keys: work.writes.map(({ key }) => key),
      timestampCount: 1,
      bytes: bytesOf(work),
      stamp: (commitTs) => {
        // A migrated shard does not know its highest timestamp yet, so also compare with the versions that were read.
        const seenTs = work.reads.reduce((highest, { version }) => (version > highest ? version : highest), afterTs);
        if (commitTs <= seenTs) throw oracleBehind(seenTs); // Invariant `commit-ts-after-votes`.
        this.claims.stamped(work);
        return { kind: 'commit-one-phase', work, commitTs, ...(otherShards && { otherShards }) };
      },
    });
    return outcomeIn(result);
  }

  /**
   * Tries to clear the lock conflict that made this shard reject a prepare. Uses wait-die to prevent deadlocks: a multi-shard attempt never
   * waits for an older, undecided transaction.
   * @returns whether to retry the prepare
   */
  private async overcome(refusal: Refusal, { attempt, alone }: Prepare, place: Place): Promise<boolean> {
    if (refusal.kind !== 'locked' && refusal.kind !== 'earlier-attempt') return false;
    const holder = refusal.kind === 'locked' ? refusal.holder : refusal.earlier;
    if (!this.resolves.releases(holder)) {
      if (refusal.kind === 'earlier-attempt') return this.recovery.supersede(holder);
      if (!alone) {
        const dies = waitOrDie(attempt, holder) === 'die';
        this.ports.probes.sometimes(dies ? 'younger-died' : 'older-waited');
        if (dies) return false;
      }
    }
    this.waits.queues.enter(place);
    await this.waits.wait(holder);
    return true;
  }
}

function outcomeIn(result: ShardResult): PrepareOutcome {
  if (result.kind === 'prepared' || result.kind === 'decided' || result.kind === 'refused') return result;
  if (result.kind === 'bad-increment') throw counterError(keyBytes(result.key), result.fault);
  throw new Error(`a request for a vote was answered as ${result.kind}`);
}

function conflict(reason: string, key: Key): StorageResponse {
  return { kind: 'conflict', reason, final: false, key: keyBytes(key) };
}

function bytesOf({ reads, writes }: Work<Update>): number {
  const read = reads.reduce((sum, { key }) => sum + key.length, 0);
  return writes.reduce((sum, { key, value }) => {
    const change = isExpiring(value) ? value.change : value;
    return sum + key.length + (typeof change === 'object' ? change.length : 0);
  }, read);
}

function updateOf(write: Write): Update {
  const { value, by, ttlMs, deadline } = write;
  const change = by ?? value;
  return change !== undefined && expires(write) ? { change, ttlMs, deadline } : change;
}

function workOf({ attempt, reads, ranges, writes }: Prepare): Work<Update> {
  return {
    attempt,
    reads: reads.map(({ key, version }) => ({ key: keyText(key), version })),
    ranges: ranges.map(({ start, end }) => ({ start: keyText(start), end: keyText(end) })),
    writes: writes.map((write) => ({ key: keyText(write.key), value: updateOf(write) })),
  };
}

function responseTo(outcome: PrepareOutcome): StorageResponse {
  switch (outcome.kind) {
    case 'prepared':
      return { kind: 'prepared', prepTs: outcome.prepTs };
    case 'decided':
      return { kind: 'record', record: outcome.record };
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
      return `key ${printableKey(refusal.key)} has changed since it was read`;
    case 'unknown-version':
      return `key ${printableKey(refusal.key)} does not have the version that was read`;
    case 'locked':
      return `key ${printableKey(refusal.key)} is held by another transaction`;
    case 'earlier-attempt':
      return `attempt ${refusal.earlier.attempt} of this transaction is still in doubt`;
    case 'too-old':
      return "the transaction is older than the store's retention time";
    case 'stale-attempt':
      return `attempt ${refusal.attempt} of this transaction came before`;
  }
}
