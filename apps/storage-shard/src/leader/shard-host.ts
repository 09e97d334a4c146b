import { checkRangeTags, checkScanBounds } from '@synod/routing';
import { unreachable } from '@synod/invariant';
import {
  checkAttemptNumber,
  checkBatchLength,
  checkClaims,
  checkHandle,
  checkKey,
  checkMutations,
  checkTimestamp,
  checkTransaction,
  type StorageRequest,
  type StorageResponse,
  TRANSACTION_KEYS_MAX,
} from '@synod/messages';
import type { Group, NodeId } from '@synod/groups';
import { LOGICAL_BITS } from '@synod/metadata';
import {
  type Clock,
  type Log,
  type Probes,
  SynodError,
  type Timers,
  type Tracer,
  URGENT,
  type Work,
} from '@synod/runtime';
import {
  type Decision,
  type Lock,
  type ShardId,
  type Timestamp,
  type TxnHandle,
  txnName,
} from '@synod/two-phase-commit';
import { ShardClaims } from './gate/shard-claims';
import { DisputeKeeper } from './dispute-keeper';
import { KeyExpiry } from './writes/key-expiry';
import { DigestingMachine } from '../state/digesting-machine';
import { FloorRequests, outcomeExpired } from './gc/floor-requests';
import { ShardCollector } from './gc/shard-collector';
import { printableKey, keyText } from '../state/rows/key-text';
import { ShardStateMachine, type LockEvent, type ShardResult } from '../state/shard-state-machine';
import { ShardChanges, type WatchHooks } from './reads/shard-changes';
import { InDoubt } from './recovery/in-doubt';
import { LazyResolves } from './recovery/lazy-resolves';
import { Leadership } from './leadership';
import { LockWaits } from './gate/lock-waits';
import { ShardMutations } from './writes/mutations';
import { DEFAULT_SHARD_OPTIONS, type ShardHostOptions } from './options';
import type { ShardRouter, TimestampSource } from './ports';
import { ShardPrepares } from './writes/prepares';
import { checkRowLimit, type RangeRead, ShardReads } from './reads/reads';
import { Recovery } from './recovery/recovery';
import { rejection } from './rejection';
import { ReplicaReads } from './reads/replica-reads';
import { Sequencer } from './pipeline/sequencer';
import type { WriteFlow } from './pipeline/write-flow';
import type { GroupCommit } from './pipeline/group-commit';

/**
 * Margin (one second) by which a commit timestamp may exceed the shard's highest timestamp and still be trusted. A commit timestamp beyond
 * this margin is checked against the oracle.
 */
const TRUSTED_TS_LEAD = 1_000n << LOGICAL_BITS;

export interface ShardHostParts {
  readonly shard: ShardId;
  readonly shardCount: number;
  /** Store version in which the cluster was created. */
  readonly initialStoreVersion: number;
  readonly ports: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly log: Log;
    readonly probes: Probes;
    readonly tracer?: Tracer | undefined;
  };
  readonly timestamps: TimestampSource;
  readonly flow: WriteFlow;
  readonly rounds: GroupCommit;
  readonly router: ShardRouter;
  readonly watches: WatchHooks;
  /** Returns the retention time. Returns undefined during an upgrade, when garbage collection is disabled. */
  readonly retentionMs: () => number | undefined;
  /** Reports whether all replicas understand a commit that lists its participants. */
  readonly listsParticipants: () => boolean;
  /** Reports whether a key belongs to this shard. */
  readonly owns: (key: Buffer) => boolean;
  /** Returns the address at which clients reach a node; undefined if the address is unknown. */
  readonly addressOf: (node: NodeId) => string | undefined;
  readonly options?: Partial<ShardHostOptions>;
}

/** Replica of one shard on this node. As a follower, it serves only reads that allow stale values. */
export class ShardHost {
  readonly stateMachine: ShardStateMachine;
  /** Wrapper around `stateMachine` that the shard's Paxos group must use. */
  readonly digesting: DigestingMachine;
  readonly collector: ShardCollector;
  readonly replicaReads: ReplicaReads;
  readonly disputes: DisputeKeeper;
  readonly changes: ShardChanges;
  private readonly options: ShardHostOptions;
  private readonly leadership: Leadership;
  private readonly sequencer: Sequencer;
  private readonly inDoubt: InDoubt;
  private readonly recovery: Recovery;
  private readonly resolves: LazyResolves;
  private readonly waits: LockWaits;
  private readonly claims: ShardClaims;
  private readonly floors: FloorRequests;
  private readonly reads: ShardReads;
  private readonly mutations: ShardMutations;
  private readonly expiry: KeyExpiry;
  private readonly prepares: ShardPrepares;
  private writesInflight = 0;
  private readonly writeEnded = (): void => void this.writesInflight--;
  private retired = false;

  constructor(private readonly parts: ShardHostParts) {
    const { shard, ports, router, timestamps, addressOf } = parts;
    this.options = { ...DEFAULT_SHARD_OPTIONS, ...parts.options };
    this.stateMachine = new ShardStateMachine(shard, (event) => this.locksChanged(event), parts.initialStoreVersion);
    this.digesting = new DigestingMachine(this.stateMachine);
    this.leadership = new Leadership(`shard ${shard}`, addressOf, (command) => {
      this.resolves.flush();
      return this.stateMachine.dispute?.admit(command, this.stateMachine.locks) ?? command;
    });
    this.inDoubt = new InDoubt(ports.clock);
    const { stateMachine: state, leadership, inDoubt, options } = this;
    this.disputes = new DisputeKeeper(shard, state, this.digesting, leadership, ports);
    this.sequencer = new Sequencer(leadership, parts.rounds, ports);
    this.recovery = new Recovery(leadership, inDoubt, router, options, ports);
    this.resolves = new LazyResolves(leadership, ports.timers, options.resolveDelayUs);
    this.waits = new LockWaits(state.locks, leadership, this.recovery, this.resolves, ports.timers, options.waitersMax);
    this.claims = new ShardClaims(state.locks, leadership, this.waits, this.resolves, options, ports);
    const { sequencer, recovery, waits, claims } = this;
    this.floors = new FloorRequests(state, leadership, timestamps, parts.retentionMs);
    this.collector = new ShardCollector(state, leadership, parts.flow, options, ports);
    this.reads = new ShardReads(state, leadership, sequencer, waits, claims, options, ports);
    this.replicaReads = new ReplicaReads(shard, state, leadership, router, ports);
    this.mutations = new ShardMutations(state, sequencer, waits, claims, options, ports);
    this.changes = new ShardChanges(shard, state, waits, ports.probes);
    state.memory.listener = {
      written: (key, ts) => parts.watches.written(shard, key, ts, leadership.leads),
      replaced: () => parts.watches.replaced(shard, state.highestTs),
    };
    this.expiry = new KeyExpiry(state, sequencer, this.mutations, timestamps, ports);
    this.prepares = new ShardPrepares(
      state,
      leadership,
      sequencer,
      parts.flow,
      waits,
      claims,
      this.resolves,
      recovery,
      options,
      ports,
    );
  }

  get leads(): boolean {
    return this.leadership.leads;
  }

  /** Number of in-doubt transactions on this shard: prepared, but with no known outcome. Always 0 on a follower. */
  get inDoubtCount(): number {
    return this.inDoubt.size;
  }

  /** Number of transactions that have been in doubt for longer than `sweepAfterUs`, the age at which recovery looks up their outcome. */
  get overdueCount(): number {
    return [...this.inDoubt.olderThan(this.options.sweepAfterUs)].length;
  }

  /** Returns the locks of the transactions in doubt, each with the time since this leader first saw the lock. */
  doubts(): { readonly lock: Lock; readonly ageUs: number }[] {
    return [...this.inDoubt.olderThan(0)].map((lock) => ({ lock, ageUs: this.inDoubt.ageUs(lock) }));
  }

  /** Connects this host to its Paxos group. Call this method once, before any other method. */
  attach(group: Group<ShardResult>): void {
    this.leadership.attach(group);
  }

  leadershipChanged(leads: boolean): void {
    this.leadership.changed(leads);
    // Everything that belongs to the old leadership is invalid now. Waiting requests fail, because another leader may already serve.
    this.sequencer.releaseLatch();
    this.inDoubt.clear();
    this.claims.clear();
    this.disputes.isComplete = false;
    if (leads) for (const { lock } of this.stateMachine.locks.all()) this.inDoubt.add(lock);
    if (leads) this.parts.watches.elected();
    this.waits.wakeAll();
    this.resolves.flush();
  }

  /** Records that the shard has removed this replica. The node erases the replica's rows after this call. */
  retire(): void {
    this.retired = true;
  }

  /**
   * Handles a request for this shard.
   * @throws {SynodError} if the request fails. A transaction conflict is a normal response, not an error.
   */
  handle(request: StorageRequest, work: Work = URGENT): Promise<StorageResponse> {
    try {
      return Promise.resolve(this.dispatch(request, work));
    } catch (error) {
      return rejection(error);
    }
  }

  private dispatch(request: StorageRequest, work: Work): StorageResponse | Promise<StorageResponse> {
    switch (request.kind) {
      case 'get':
      case 'get-recent':
        checkBatchLength(request.keys, 'keys');
        this.checkKeys(request.keys);
        return request.kind === 'get' ? this.reads.get(request, work) : this.replicaReads.get(request);
      case 'identify':
      case 'digest':
      case 'expel':
      case 'ping':
      case 'attest':
      case 'list':
      case 'changes':
        throw new Error(`the node answers ${request.kind} itself`);
      case 'show-dispute':
        return this.disputes.page(request.start).then((page) => ({ kind: 'dispute', ...page }));
      case 'settle-dispute':
        if (request.key !== undefined) this.checkKeys([request.key]);
        return this.disputes.rule(request).then(() => ({ kind: 'settling' }));
      case 'read-index':
        return this.replicaReads.readIndex();
      case 'mutate': {
        checkTimestamp(request.session, 'session');
        const bytes = checkMutations(request.mutations);
        request.mutations.forEach(({ key }, index) => this.checkOwn(key, 'mutations', index));
        return this.admit(bytes, () => this.mutations.mutate(request));
      }
      case 'read':
        if (request.keys.length > TRANSACTION_KEYS_MAX)
          throw new SynodError('invalid-argument', `keys are ${request.keys.length}: at most ${TRANSACTION_KEYS_MAX}`);
        this.checkKeys(request.keys);
        checkTimestamp(request.readTs, 'readTs');
        return this.reads.read(request, work).finally(() => this.checkNotRetired());
      case 'scan':
        checkScanBounds(request);
        checkTimestamp(request.readTs, 'readTs');
        checkRowLimit(request.limit);
        return this.reads.scan(request, work).finally(() => this.checkNotRetired());
      case 'survey':
        checkScanBounds(request);
        checkRowLimit(request.limit);
        return this.reads.survey(request, work);
      case 'prepare':
      case 'commit-one-phase': {
        const bytes = checkTransaction(request);
        request.reads.forEach(({ key }, index) => this.checkOwn(key, 'reads', index));
        request.ranges.forEach(({ start }, index) => this.checkOwn(start, 'ranges', index));
        request.writes.forEach(({ key }, index) => this.checkOwn(key, 'writes', index));
        checkRangeTags(request.ranges);
        const { txn } = request.attempt;
        if (request.kind === 'commit-one-phase') this.checkAnchor(txn.anchor);
        else this.checkAnchorExists(txn.anchor);
        const otherShards = request.kind === 'commit-one-phase' ? this.otherShardsOf(request) : undefined;
        return this.admit(bytes, async () => {
          if (this.floors.mayBeFromFuture(txn)) await this.floors.checkNotFromFuture(txn);
          return await this.prepares.prepare(request, otherShards);
        });
      }
      case 'claim':
        checkClaims(request);
        request.claims.forEach(({ key }, index) => this.checkOwn(key, 'claims', index));
        checkRangeTags(request.claims.flatMap(({ key, end }) => (end === undefined ? [] : { start: key, end })));
        return this.claims.claim(request, work.deadlineUs).then((granted) => ({ kind: 'claimed', granted }));
      case 'release':
        this.leadership.current();
        this.claims.release(request);
        return { kind: 'released' };
      case 'hold':
        return this.floors.hold(request);
      case 'raise-floor':
        return this.floors.raise(request).then((report) => {
          this.collector.setClock(request.clockTs);
          return report;
        });
      case 'decide':
        return this.decide(request);
      case 'status':
        return this.status(request);
      case 'resolve':
        return this.resolve(request);
      default:
        return unreachable(request);
    }
  }

  /**
   * Starts this shard's part in a list.
   * @throws {SynodError} `not-leader`
   */
  rangeRead(start: Buffer, end: Buffer | undefined, readTs: Timestamp): RangeRead {
    return this.reads.range(start, end, readTs, () => this.checkNotRetired());
  }

  /**
   * Starts two background tasks: the deletion of expired keys, and the recovery of transactions that have been in doubt too long. Without
   * this recovery, the locks of a dead coordinator would be released only when they block another request.
   */
  sweep(): void {
    if (this.leads) void this.expiry.sweep();
    if (!this.leads || this.inDoubt.size === 0) return;
    let asked = 0;
    for (const lock of this.inDoubt.olderThan(this.options.sweepAfterUs)) {
      if (++asked > this.options.sweepMax) return;
      void this.recovery.settle(lock);
    }
  }

  /** Reports whether `sweep` may have work within the given time, even if no further command is applied. */
  needsSweepWithin(us: number): boolean {
    return this.leads && (this.inDoubt.size > 0 || this.expiry.mayBeDue(us));
  }

  /**
   * Throws if this replica has been removed from its shard (invariant `no-read-after-removal`). Removal erases the replica's data, so a
   * read that was waiting for the disk at the time may have seen incomplete data.
   */
  private checkNotRetired(): void {
    if (this.retired) throw new SynodError('not-leader', `shard ${this.parts.shard} has left this node; try again`);
  }

  /** Runs a write. Fails if this replica is not the leader or has too many writes in progress. */
  private admit(bytes: number, write: () => Promise<StorageResponse>): Promise<StorageResponse> {
    this.leadership.current();
    if (this.writesInflight >= this.options.writesInflightMax) {
      throw new SynodError('overloaded', `${this.writesInflight} writes to this shard are in progress; back off`);
    }
    const written = this.parts.flow.admit(bytes, write);
    this.writesInflight++;
    written.then(this.writeEnded, this.writeEnded);
    return written;
  }

  private async decide({ txn, proposal }: StorageRequest & { kind: 'decide' }): Promise<StorageResponse> {
    checkHandle(txn);
    this.checkAnchor(txn.anchor);
    checkAttemptNumber(proposal.attempt, 'proposal.attempt');
    if (proposal.state === 'committed') {
      throw new SynodError(
        'invalid-argument',
        'proposal is a commit: only the anchor shard commits; upgrade the coordinator',
      );
    }
    if (this.floors.mayBeFromFuture(txn)) await this.floors.checkNotFromFuture(txn);
    this.leadership.current();
    const result = await this.leadership.propose({ kind: 'decide', txn, proposal, participants: [] });
    if (result.kind === 'forgotten') throw outcomeExpired(txn);
    if (result.kind !== 'record') throw new Error(`a decide was answered as ${result.kind}`);
    return result;
  }

  private async status({ txn }: StorageRequest & { kind: 'status' }): Promise<StorageResponse> {
    checkHandle(txn);
    this.checkAnchor(txn.anchor);
    await this.leadership.barrier();
    this.stateMachine.dispute?.checkTxn(txn);
    if (this.stateMachine.isForgotten(txn)) throw outcomeExpired(txn);
    return { kind: 'record', record: this.stateMachine.rows.decision(txn) };
  }

  private async resolve({ txn, outcome }: StorageRequest & { kind: 'resolve' }): Promise<StorageResponse> {
    checkHandle(txn);
    checkAttemptNumber(outcome.attempt, 'outcome.attempt');
    this.leadership.current();
    this.stateMachine.dispute?.checkTxn(txn);
    if (this.alreadyEnded(txn, outcome)) return { kind: 'resolved' };
    if (this.floors.mayBeFromFuture(txn)) await this.floors.checkNotFromFuture(txn);
    if (outcome.state === 'committed') {
      checkTimestamp(outcome.commitTs, 'outcome.commitTs');
      if (outcome.commitTs > this.stateMachine.highestTs + TRUSTED_TS_LEAD) await this.checkIssued(outcome.commitTs);
    }
    const resolved = this.resolves.resolve(txn, outcome);
    const written = this.stateMachine.locks.prepared(txn)?.exclusive ?? [];
    if (!this.waits.isEmpty || this.parts.watches.awaitsAny(written)) this.resolves.flush();
    // The next transaction takes its snapshot while the outcome is logged.
    const lock = this.stateMachine.locks.prepared(txn)?.lock;
    if (lock !== undefined && lock.attempt <= outcome.attempt) this.claims.ended(lock);
    if ((await resolved).kind === 'resolved') return { kind: 'resolved' };
    throw new SynodError(
      'invalid-argument',
      `outcome is ${outcome.state}: transaction ${txnName(txn)} has ended differently at shard ${this.parts.shard}`,
    );
  }

  /**
   * Rejects a commit timestamp that is ahead of the timestamp oracle. A shard's timestamps must increase, so a commit in the future would
   * block all writes until the oracle caught up.
   */
  private async checkIssued(commitTs: Timestamp): Promise<void> {
    const now = await this.parts.timestamps.next(1);
    if (commitTs > now)
      throw new SynodError('invalid-argument', `outcome.commitTs is ${commitTs}: the oracle has only reached ${now}`);
  }

  /** Reports whether this shard has already recorded the given transaction outcome. If so, no new log entry is needed. */
  private alreadyEnded(txn: TxnHandle, outcome: Decision): boolean {
    const state = this.stateMachine.rows.participation(txn);
    if (state.phase === 'prepared') return false;
    const known = state.phase === 'working' ? this.stateMachine.rows.decision(txn) : { ...state, state: state.phase };
    return known.state === outcome.state && known.attempt >= outcome.attempt;
  }

  private locksChanged(event: LockEvent): void {
    if (!this.leads) return;
    switch (event.kind) {
      case 'prepared':
        this.inDoubt.add(event.lock);
        return;
      case 'released':
        this.inDoubt.remove(event.lock.txn);
        this.waits.wake(event.lock);
        this.claims.ended(event.lock);
        return;
      default:
        unreachable(event);
    }
  }

  /** Checks that this shard is responsible for a key. */
  private checkOwn(key: Buffer, list: string, index: number): void {
    if (this.parts.owns(key)) return;
    throw new SynodError(
      'wrong-shard',
      `${list}[${index}] ${printableKey(keyText(key))} does not belong to shard ${this.parts.shard}`,
    );
  }

  private checkKeys(keys: readonly Buffer[]): void {
    keys.forEach((key, index) => {
      checkKey(key, `keys[${index}]`);
      this.checkOwn(key, 'keys', index);
    });
  }

  /** Returns the participants to keep in a decision record; undefined if they are unknown, or if the store version forbids the list. */
  private otherShardsOf(request: StorageRequest & { kind: 'commit-one-phase' }): readonly ShardId[] | undefined {
    const { shard, shardCount, listsParticipants } = this.parts;
    const { alone, otherShards = alone ? [] : undefined } = request;
    if (otherShards === undefined) return undefined;
    if (otherShards.length >= shardCount || otherShards.some((other) => other === shard || other >= shardCount))
      throw new SynodError(
        'invalid-argument',
        `other_shards must name other shards, and the cluster has ${shardCount}`,
      );
    return listsParticipants() ? otherShards : undefined;
  }

  /**
   * Rejects a transaction whose anchor shard does not exist. No shard could decide the transaction, so its locks would never be released.
   */
  private checkAnchorExists(anchor: ShardId): void {
    const { shardCount } = this.parts;
    if (anchor >= shardCount)
      throw new SynodError('invalid-argument', `txn.anchor is ${anchor}: the cluster has ${shardCount} shards`);
  }

  private checkAnchor(anchor: ShardId): void {
    if (anchor !== this.parts.shard)
      throw new SynodError('invalid-argument', `txn.anchor is ${anchor}: this is shard ${this.parts.shard}`);
  }
}
