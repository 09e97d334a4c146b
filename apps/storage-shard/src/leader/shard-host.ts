import type { ScanRange } from '@synod/messages';
import type { NodeId } from '@synod/groups';
import { type Clock, type Log, type Patience, type Probes, SynodError, type Timers, type Tracer } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { Gate } from './gate/gate';
import { GuardedRows } from './gate/guarded-rows';
import { DisputeKeeper } from './dispute-keeper';
import { KeyExpiry } from './writes/key-expiry';
import { DigestingMachine } from '../state/digesting-machine';
import { GcRequests } from './gc/gc-requests';
import { RangeDrops } from './gc/range-drops';
import { ShardCollector } from './gc/shard-collector';
import { ShardStateMachine, type LockEvent } from '../state/shard-state-machine';
import { ShardChanges, type WatchHooks } from './reads/shard-changes';
import { LazyResolves } from './recovery/lazy-resolves';
import { ShardLoad } from './shard-load';
import { Leadership } from './leadership';
import { ShardIncrements } from './writes/increments';
import { ShardMutations } from './writes/mutations';
import { DEFAULT_SHARD_OPTIONS, type ShardHostOptions } from './options';
import type { ShardRouter, TimestampSource } from './ports';
import { ShardPrepares } from './writes/prepares';
import { ShardReads } from './reads/reads';
import { Recovery } from './recovery/recovery';
import { ReplicaReads, type RecentGetCounts } from './reads/replica-reads';
import { WritePipeline } from './pipeline/write-pipeline';
import { WriteProbe } from './pipeline/write-probe';
import type { WriteFlow } from './pipeline/write-flow';
import type { GroupCommit } from './pipeline/group-commit';

export interface ShardHostParts {
  readonly shard: ShardId;
  readonly shardCount: () => number;
  /** Whether the shard was founded in a running cluster. It then began below the horizon of the other shards. */
  readonly isFoundedLate: boolean;
  /** Whether a split has made the shard. */
  readonly isChild: boolean;
  /** Deletes expired records whose index entries lie on other shards. */
  readonly expireSpread: (keys: readonly Buffer[]) => Promise<void>;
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
  readonly groupCommit: GroupCommit;
  readonly router: ShardRouter;
  /** Checks that the store version allows a transaction with surplus rows. */
  readonly checkRowsSupported: () => Promise<void>;
  /** Checks that the store version allows a drop of a range. */
  readonly checkDropsSupported: () => Promise<void>;
  /** Returns the measured round trip to the other nodes. */
  readonly roundTripUs: () => number;
  /** Age at which a lock counts as abandoned. All shards of a node share it, because they share the coordinators. */
  readonly lockPatience: Patience;
  readonly watches: WatchHooks;
  readonly recentGets: RecentGetCounts;
  /** Returns the retention time. */
  readonly retentionMs: () => number;
  /** Reports whether a key may belong to this shard. What splits have left of these keys is in its `Ownership`. */
  readonly owns: (key: Buffer) => boolean;
  /** Reports whether a key of a range may belong to this shard. */
  readonly overlaps: (range: ScanRange) => boolean;
  /** Returns the address at which clients reach a node; undefined if the address is unknown. */
  readonly addressOf: (node: NodeId) => string | undefined;
  readonly options?: Partial<ShardHostOptions>;
}

/** Replica as a request sees it. The stored rows are reachable only through `rows`, so a request cannot forget their check. */
export type RequestHost = Omit<ShardHost, 'stateMachine'> & { readonly stateMachine: Omit<ShardStateMachine, 'rows'> };

/** Replica of one shard on this node. As a follower, it serves only reads that allow stale values. */
export class ShardHost {
  readonly stateMachine: ShardStateMachine;
  /** Wrapper around `stateMachine` that the shard's Paxos group must use. */
  readonly digesting: DigestingMachine;
  readonly collector: ShardCollector;
  readonly replicaReads: ReplicaReads;
  readonly disputes: DisputeKeeper;
  readonly changes: ShardChanges;
  readonly leadership: Leadership;
  readonly pipeline: WritePipeline;
  readonly writeProbe: WriteProbe;
  readonly resolves: LazyResolves;
  readonly gate: Gate;
  readonly rows: GuardedRows;
  readonly gc: GcRequests;
  readonly drops: RangeDrops;
  readonly reads: ShardReads;
  readonly mutations: ShardMutations;
  readonly increments: ShardIncrements;
  readonly prepares: ShardPrepares;
  readonly recovery: Recovery;
  readonly load: ShardLoad;
  readonly options: ShardHostOptions;
  readonly expiry: KeyExpiry;

  constructor(readonly parts: ShardHostParts) {
    const { shard, ports, router, timestamps, addressOf } = parts;
    this.options = { ...DEFAULT_SHARD_OPTIONS, ...parts.options };
    this.stateMachine = new ShardStateMachine(shard, (event) => this.locksChanged(event), parts.initialStoreVersion);
    this.digesting = new DigestingMachine(this.stateMachine);
    this.leadership = new Leadership(`shard ${shard}`, addressOf, (command) => {
      this.resolves.flush();
      return this.stateMachine.dispute?.admit(command, this.stateMachine.locks) ?? command;
    });
    const { stateMachine: state, leadership, options } = this;
    this.disputes = new DisputeKeeper(shard, state, this.digesting, leadership, ports);
    this.pipeline = new WritePipeline(leadership, parts, options.writesInflightMax, ports);
    this.writeProbe = new WriteProbe(state, leadership, this.pipeline, parts);
    this.recovery = new Recovery(
      leadership,
      router,
      { ...options, isFoundedLate: parts.isFoundedLate },
      ports,
      parts.roundTripUs,
      parts.lockPatience,
    );
    this.resolves = new LazyResolves(leadership, ports.timers, options.resolveDelayUs);
    this.rows = new GuardedRows(shard, state);
    const { rows, pipeline, recovery, resolves } = this;
    this.gate = new Gate(state, leadership, { rows, pipeline, recovery, resolves }, options, ports);
    this.expiry = new KeyExpiry(state, pipeline, this.gate, parts, ports);
    this.gc = new GcRequests(state, leadership, timestamps, parts.retentionMs);
    this.drops = new RangeDrops(shard, state, pipeline, this.gate, options, ports);
    this.collector = new ShardCollector(state, leadership, parts.flow, options, ports);
    this.reads = new ShardReads(shard, state, rows, leadership, this.gate, this.expiry, options, ports);
    const { due } = this.expiry;
    this.replicaReads = new ReplicaReads(shard, rows, state.locks, leadership, router, due, parts.recentGets, ports);
    this.changes = new ShardChanges(shard, state, this.gate, ports.probes);
    this.mutations = new ShardMutations(this.expiry, this.gate, options, ports);
    const { gate, mutations } = this;
    this.increments = new ShardIncrements(state, { rows, due, gate, pipeline, mutations, flow: parts.flow }, ports);
    this.prepares = new ShardPrepares(rows, leadership, pipeline, this.gate, this.expiry, ports);
    this.load = new ShardLoad(ports.clock, options.loadPeriodUs);
    state.memory.listener = {
      written: (key, ts) => parts.watches.written(shard, key, ts, leadership.leads),
      dropped: (drop) => parts.watches.dropped(drop, drop.ts, leadership.leads),
      replaced: () => parts.watches.replaced(shard, state.highestTs),
    };
  }

  get leads(): boolean {
    return this.leadership.leads;
  }

  /** Whether the shard is a child whose rows are incomplete. Nothing but the split may then read or change them. */
  get awaitsSpan(): boolean {
    return this.parts.isChild && this.stateMachine.ownership.owner === undefined;
  }

  /** Whether this replica leads a shard that has its rows. */
  get serves(): boolean {
    return this.leadership.leads && !this.awaitsSpan;
  }

  /** @throws {SynodError} `not-leader` while `awaitsSpan`. Clients learn of a child only later, so this replica is behind. */
  checkHasSpan(): void {
    if (!this.awaitsSpan) return;
    this.leadership.current();
    // The barrier makes a deposed leader notice its successor.
    this.leadership.barrier().catch(() => undefined);
    throw new SynodError('not-leader', `shard ${this.parts.shard} still receives its rows; try again`);
  }

  leadershipChanged(leads: boolean): void {
    this.leadership.changed(leads);
    this.disputes.isComplete = false;
    this.recovery.reset(leads ? this.stateMachine.locks.all() : []);
    if (leads) this.parts.watches.elected();
    this.gate.reset();
    this.resolves.flush();
  }

  /**
   * Starts two background tasks: the deletion of expired keys, and the recovery of transactions that have been in doubt too long. Without
   * this recovery, the locks of a dead coordinator would be released only when they block another request.
   */
  sweep(): void {
    if (!this.serves) return;
    void this.expiry.sweep();
    for (const lock of this.recovery.overdue().slice(0, this.options.sweepMax)) void this.recovery.settle(lock);
  }

  /** Reports whether `sweep` may have work within the given time, even if no further command is applied. */
  needsSweepWithin(us: number): boolean {
    return this.serves && (this.recovery.inDoubtCount > 0 || this.expiry.due.mayExist(us));
  }

  private locksChanged({ kind, lock }: LockEvent): void {
    if (!this.leads) return;
    if (kind === 'prepared') return this.recovery.prepared(lock);
    this.recovery.released(lock);
    this.gate.released(lock);
  }
}
