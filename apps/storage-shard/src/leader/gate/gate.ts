import type { Lead, Span } from '@synod/messages';
import { type Clock, type Probes, SynodError, type Timers } from '@synod/runtime';
import {
  covers,
  type Key,
  type Lock,
  type Refusal,
  type Timestamp,
  waitOrDie,
  type Work,
} from '@synod/two-phase-commit';
import type { ShardWork } from '../../state/commands';
import { reachesInto } from '../../state/splits/ownership';
import { isDefinition, keyName } from '../../state/rows/key-text';
import type { Update } from '../../state/rows/row-codec';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import type { Leadership } from '../leadership';
import type { ShardHostOptions } from '../options';
import type { Latch, WritePipeline } from '../pipeline/write-pipeline';
import type { LazyResolves } from '../recovery/lazy-resolves';
import type { Recovery } from '../recovery/recovery';
import type { GuardedRows, VoteOutcome } from './guarded-rows';
import { type Place, LockWaits } from './lock-waits';
import { ShardClaims } from './shard-claims';

/** Amount by which a change of a definition counts as older in the queues. It exceeds every timestamp. */
const CHANGE_HEAD_START = 1n << 63n;
/** Number of attempts in which a change of a definition yields to old locks. Writers that are all slow would otherwise starve it. */
const YIELDING_ATTEMPTS = 16;

/** Attempt of a transaction that asks for a vote. `alone` is set if it uses no other shard. */
type Voter = Pick<Work<Update>, 'attempt'> & { readonly alone: boolean };

/** Refusal of a vote in favour of an older request. */
export interface Yielded {
  readonly kind: 'yielded';
  readonly to: 'claim' | 'write';
  readonly key: Key;
}

/**
 * The only place where a request waits for a key of a shard. Every wait ends with the leadership.
 *
 * | obstacle                         | a read                | a plain write | a vote on a transaction                   |
 * | -------------------------------- | --------------------- | ------------- | ----------------------------------------- |
 * | latch of a batch in flight       | waits                 | passes        | passes                                    |
 * | lock of a prepared transaction   | waits for old intents | waits         | waits if older or alone, or else votes no |
 * | older write that waits for a key | passes                | passes        | waits if alone, or else votes no          |
 * | claim on a popular key           | passes                | waits         | votes no if the claim is older            |
 * | split that is about to commit    | passes                | passes        | waits if it would lock a moving key       |
 * | dispute                          | fails                 | fails         | fails                                     |
 *
 * Every writer of a collection shares a lock on its definition. A change of the definition would nearly always meet an older writer on
 * some shard, and each of its tries would abort the writers on the others. So at locks, a change counts as older than all writers.
 * A writer that has lost to a change claims the definition, and later changes yield to that claim.
 */
export class Gate {
  readonly claims: ShardClaims;
  readonly waits: LockWaits;
  /** Span in which no new lock may be taken until `reopened` resolves. */
  private closed: { readonly span: Span; readonly reopened: Promise<unknown> } | undefined;

  constructor(
    private readonly state: Omit<ShardStateMachine, 'rows'>,
    private readonly leadership: Leadership,
    private readonly parts: {
      readonly rows: GuardedRows;
      readonly pipeline: WritePipeline;
      readonly recovery: Recovery;
      readonly resolves: LazyResolves;
    },
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly probes: Probes },
  ) {
    const { recovery, resolves } = parts;
    this.waits = new LockWaits(state.locks, leadership, recovery, resolves, ports.timers, options.waitersMax);
    this.claims = new ShardClaims(state.locks, leadership, this.waits, resolves, options, ports);
  }

  /** Wakes all waiting requests after a change of leadership. They then fail, because another leader may already serve. */
  reset(): void {
    this.parts.pipeline.releaseLatches();
    this.claims.clear();
    this.waits.wakeAll();
  }

  released(lock: Lock): void {
    this.waits.wake(lock);
    this.claims.ended(lock);
  }

  /**
   * Waits until this replica has applied every write that a read must see, including writes accepted by other leaders.
   * @param overlaps reports whether the read touches any key of a batch in flight
   * @param attested whether the client asks an attester
   * @returns the leadership that the attester must confirm; undefined if a majority has confirmed this leader
   */
  catchUp(overlaps: (latched: ReadonlySet<Key>) => boolean, attested?: true): Promise<Lead | undefined> {
    const met: Latch[] = [];
    for (const latch of this.parts.pipeline.latches) if (latch.meets(overlaps)) met.push(latch);
    return this.afterLatches(met, attested);
  }

  /** Like `catchUp`, for a read that knows the batches for which it must wait. */
  afterLatches(met: readonly Latch[], attested?: true): Promise<Lead | undefined> {
    const barrier = (): Promise<Lead | undefined> => {
      // No attester confirms an error, and the dispute of a deposed leader may be over.
      const lead = attested && this.state.dispute === undefined ? this.leadership.lead() : undefined;
      return lead === undefined ? this.leadership.barrier('local') : Promise.resolve(lead);
    };
    if (met.length === 0) return barrier();
    this.ports.probes.sometimes('read-met-latch');
    return Promise.all(met.map(({ released }) => released)).then(barrier);
  }

  /** Waits for the batches in flight that write one of the keys. An increment does so after another write has spoiled its first try. */
  async awaitLatches(keys: readonly Key[]): Promise<void> {
    const met = this.parts.pipeline.latches.filter((latch) =>
      latch.meets((latched) => keys.some((key) => latched.has(key))),
    );
    await Promise.all(met.map(({ released }) => released));
  }

  /**
   * Waits until these keys have no pending writes that could commit at or below `readTs`.
   * @throws {SynodError} `unavailable` if a transaction stays undecided for too long
   */
  async awaitIntents(keys: readonly Key[], readTs: Timestamp): Promise<void> {
    if (this.state.locks.isEmpty) return;
    const intentOf = (key: Key): Lock | undefined => this.intentAtOrBelow(key, readTs);
    const held = await this.awaitUnlocked(keys, intentOf, this.options.readWaitUs, 'read-met-intent');
    if (held !== undefined)
      throw new SynodError('unavailable', `${keyName(held)} waits for another transaction; try again`);
  }

  /**
   * Returns the highest prepare timestamp of the write intents on these keys; 0 if there are none. Intents created after the next commit
   * will have higher timestamps.
   */
  newestIntentTs(keys: readonly Key[]): Timestamp {
    let newest = 0n;
    for (const key of keys) {
      const lock = this.state.locks.intent(key);
      if (lock !== undefined && lock.prepTs > newest) newest = lock.prepTs;
    }
    return newest;
  }

  /** Returns the lock of the transaction that may still write a key at or below `readTs`. */
  intentAtOrBelow(key: Key, readTs: Timestamp): Lock | undefined {
    const lock = this.state.locks.intent(key);
    return lock !== undefined && lock.prepTs <= readTs ? lock : undefined;
  }

  /** Runs a plain write once its keys are neither claimed nor locked, or at the time limit. */
  afterClaimsAndLocks<T>(keys: readonly Key[], write: () => Promise<T>): Promise<T> {
    return this.claims.betweenClaims(keys, () => this.afterLocks(keys, write));
  }

  /** Runs a plain write once its keys are unlocked, or at the time limit. It holds no locks, so its wait cannot cause a deadlock. */
  async afterLocks<T>(keys: readonly Key[], write: () => Promise<T>): Promise<T> {
    // Transactions that begin from now on are younger than this write, and cannot lock its keys first.
    const place = { keys, priority: this.state.highestTs };
    this.waits.enter(place);
    try {
      const { locks } = this.state;
      await this.awaitUnlocked(keys, (key) => locks.blocksWrite(key), this.options.lockWaitUs, 'mutation-waited');
      return await write();
    } finally {
      this.waits.leave(place);
    }
  }

  /** Waits for conflicting locks and older writes, then calls `propose`. Votes no if the attempt is blocked and may not wait. */
  async vote(voter: Voter, work: ShardWork, propose: () => Promise<VoteOutcome>): Promise<VoteOutcome | Yielded> {
    const { clock, probes } = this.ports;
    const giveUpUs = clock.monotonicUs() + this.options.lockWaitUs;
    const place = this.placeOf(work);
    try {
      for (;;) {
        if (this.closed !== undefined && reachesInto(this.closed.span, locksOf(work))) await this.closed.reopened;
        const known = this.parts.rows.knownVote(work);
        // A vote never waits for a claim: the claim's holder may be reading a key that this attempt has locked elsewhere.
        const claimed = known === undefined ? this.claims.blocking(work) : undefined;
        if (claimed !== undefined) return { kind: 'yielded', to: 'claim', key: claimed };
        const ahead = known === undefined ? this.waits.ahead(place) : undefined;
        if (ahead !== undefined) {
          if (!voter.alone || clock.monotonicUs() >= giveUpUs) return { kind: 'yielded', to: 'write', key: ahead.key };
          probes.sometimes('queued-behind-older');
          this.waits.enter(place);
          await this.waits.sleep(ahead.place);
          continue;
        }
        const outcome = known ?? (await this.claims.during(work, propose()));
        if (outcome.kind !== 'refused' || clock.monotonicUs() >= giveUpUs) return outcome;
        if (!(await this.overcome(outcome.refusal, voter, work, place))) return outcome;
      }
    } finally {
      this.waits.leave(place);
    }
  }

  /** Holds back the votes that would lock keys of a span while `work` runs. Overlapping transactions would never leave it unlocked. */
  async whileClosed(span: Span, work: () => Promise<void>): Promise<void> {
    const ended = work().finally(() => (this.closed = undefined));
    this.closed = { span, reopened: ended.catch(() => undefined) };
    await ended;
  }

  /** Waits until `lockOf` finds no lock on any of the keys. Returns the key that is still locked at the time limit. */
  private async awaitUnlocked(
    keys: readonly Key[],
    lockOf: (key: Key) => Lock | undefined,
    waitUs: number,
    probe: string,
  ): Promise<Key | undefined> {
    const { clock, probes } = this.ports;
    const giveUpUs = clock.monotonicUs() + waitUs;
    for (const key of keys) {
      for (let lock = lockOf(key); lock !== undefined; lock = lockOf(key)) {
        // The lock on a disputed key may last until the settlement.
        this.state.dispute?.checkKeys([key]);
        if (clock.monotonicUs() >= giveUpUs) return key;
        probes.sometimes(probe);
        await this.waits.wait(lock);
      }
    }
    return undefined;
  }

  private placeOf({ attempt, reads, writes, ranges = [] }: Work<Update>): Place {
    const keys = [...reads, ...writes].map(({ key }) => key);
    // Every writer of a collection reads its definition. If they did not share it, one blocked transaction would hold up all others.
    const changed = new Set(writes.map(({ key }) => key).filter(isDefinition));
    const shared = keys.filter((key) => isDefinition(key) && !changed.has(key));
    const scanned = ranges.flatMap((range) => this.waits.queuedKeys().filter((key) => covers(range, key)));
    const priority = changed.size > 0 ? attempt.priority - CHANGE_HEAD_START : attempt.priority;
    return { priority, keys: keys.concat(scanned), shared };
  }

  /**
   * Tries to clear the lock conflict that made this shard reject a prepare. Uses wait-die to prevent deadlocks: a multi-shard attempt never
   * waits for an older, undecided transaction.
   * @returns whether to retry the prepare
   */
  private async overcome(refusal: Refusal, { alone }: Voter, work: ShardWork, place: Place): Promise<boolean> {
    if (refusal.kind === 'unknown-version') return this.awaitCopy(refusal.key, work);
    if (refusal.kind !== 'locked' && refusal.kind !== 'earlier-attempt') return false;
    const holder = refusal.kind === 'locked' ? refusal.holder : refusal.earlier;
    if (!this.parts.resolves.releases(holder)) {
      if (refusal.kind === 'earlier-attempt') return this.parts.recovery.supersede(holder);
      if (!alone) {
        const dies = !this.mayWait(work, holder);
        this.ports.probes.sometimes(dies ? 'younger-died' : 'older-waited');
        if (dies) return false;
      }
    }
    this.waits.enter(place);
    await this.waits.wait(holder);
    return true;
  }

  private mayWait({ attempt, writes }: ShardWork, holder: Lock): boolean {
    const isChange = writes.some(({ key }) => isDefinition(key));
    const meetsChange = this.state.locks.prepared(holder.txn)?.exclusive.some(isDefinition) === true;
    if (isChange === meetsChange) return waitOrDie(attempt, holder) === 'wait';
    // A waiting change stops all writers, so at first it does not wait for a transaction that seems to be abandoned.
    return isChange && (attempt.attempt > YIELDING_ATTEMPTS || !this.parts.recovery.overdue().includes(holder));
  }

  /**
   * Waits if an attempt has read a new definition at another shard, and the copy here is still an intent. That change has committed, so
   * it waits for nobody.
   * @returns whether to retry the prepare
   */
  private async awaitCopy(key: Key, { reads }: ShardWork): Promise<boolean> {
    const version = reads.find((read) => read.key === key)?.version ?? 0n;
    const change = isDefinition(key) ? this.intentAtOrBelow(key, version - 1n) : undefined;
    if (change !== undefined) await this.waits.wait(change);
    return change !== undefined;
  }
}

function locksOf({ reads, writes, ranges = [] }: Work<Update>): Parameters<typeof reachesInto>[1] {
  return { exclusive: writes.map(({ key }) => key), shared: reads.map(({ key }) => key), ranges };
}
