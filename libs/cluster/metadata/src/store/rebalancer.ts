import {
  type Cancel,
  type Clock,
  type Log,
  type LogFields,
  type Probes,
  type Random,
  SynodError,
  type Timers,
} from '@synod/runtime';
import type { ShardPlacement } from '../metadata';
import type { PlacementView } from '../placement';
import type { Compare, Coordination } from '../port';
import type { NodeDirectory } from '../registry';
import { Absences } from './absences';
import { type DueSplit, Growth } from './growth';
import { Hotspots } from './hotspots';
import { planTargets } from './plan-targets';
import {
  settingsCodec,
  settingsKey,
  type ShardMove,
  type ShardReport,
  type StoreNode,
  storeNodeCodec,
  storeNodeKey,
  type StoreSettings,
  targetCodec,
  targetKey,
} from '../store-records';
import { spansAfter } from './spans';
import { orderSplit } from './split-orders';
import { type ShardState, type StoreState, storeStateOf } from './store-state';
import { StoreView } from './store-view';

/** Minimum delay between a change and the next plan. One plan covers all changes that arrive meanwhile. */
const DELAY_US_MIN = 50_000;
/**
 * Extra delay between two plans, per shard. Planning blocks the consensus leader, so the planner must run less often if there are many
 * shards.
 */
const DELAY_US_PER_SHARD = 200;
const RETRY_US = 500_000;
/** Maximum number of records in one transaction. etcd's default limit is 128. */
const WRITES_MAX = 100;

export interface RebalancerEvents {
  /** Called for each replica move that the planner writes to the coordination store, even if the outcome of the write is unknown. */
  readonly ordered?: (move: LogFields) => void;
}

interface Write {
  readonly key: Buffer;
  readonly value: Buffer;
  /** Logs the change that this write makes. */
  readonly announce: () => void;
}

/**
 * Runs `planTargets` after every metadata change, and writes the shard targets that have changed. Also orders the splits that new nodes
 * make due. Sends no requests if nothing needs to change.
 */
export class Rebalancer {
  private readonly store: StoreView;
  private readonly absences = new Absences();
  private readonly hotspots = new Hotspots();
  private readonly growth = new Growth();
  private readonly cancels: Cancel[];
  private placements: readonly ShardPlacement[] | undefined;
  /** Number of shards in the latest plan. */
  private shardCount = 0;
  private cancelTimer: Cancel = () => undefined;
  /** Time at which the planner runs next; Infinity if no run is scheduled. */
  private dueAtUs = Infinity;
  private writing = false;
  private stopped = false;

  constructor(
    private readonly ports: {
      readonly coordination: Coordination;
      readonly clock: Clock;
      readonly timers: Timers;
      readonly random: Random;
      readonly log: Log;
      readonly probes: Probes;
    },
    private readonly bootstrap: PlacementView,
    private readonly directory: NodeDirectory,
    private readonly events: RebalancerEvents,
  ) {
    this.store = new StoreView(ports);
    this.cancels = [this.store, bootstrap, directory].map((view) => view.onChange(() => this.planWithin(this.delayUs)));
  }

  stop(): void {
    this.stopped = true;
    this.cancelTimer();
    for (const cancel of this.cancels) cancel();
    this.store.close();
  }

  private get delayUs(): number {
    return Math.max(DELAY_US_MIN, DELAY_US_PER_SHARD * this.shardCount);
  }

  private planWithin(delayUs: number): void {
    const atUs = this.ports.clock.monotonicUs() + delayUs;
    if (this.stopped || atUs >= this.dueAtUs) return;
    this.cancelTimer();
    this.dueAtUs = atUs;
    this.cancelTimer = this.ports.timers.after(Math.ceil(delayUs), () => {
      this.dueAtUs = Infinity;
      if (this.writing) this.planWithin(this.delayUs);
      else void this.plan();
    });
  }

  private async plan(): Promise<void> {
    this.writing = true;
    try {
      this.placements ??= this.bootstrap.bootstrapped()?.placements;
      if (this.placements === undefined || !this.store.ready) return;
      const state = storeStateOf(this.store, this.placements, this.directory.nodes());
      const descriptors = spansAfter(this.placements.length, this.store);
      this.shardCount = state.shards.length;
      const { nodes, nextInUs } = this.absences.observe(state, this.ports.clock.monotonicUs());
      const growth = this.growth.observe({ ...state, nodes, descriptors }, this.ports.clock.monotonicUs());
      this.planWithin(Math.min(nextInUs, growth.nextInUs));
      await this.write([
        ...this.changedNodes(nodes),
        ...this.changedTargets({ ...state, nodes }),
        // The settings come last, because every batch requires that they are unchanged.
        ...this.changedSettings(state.settings, growth.lastingNodes),
      ]);
      await this.splitForNodes(growth.splits);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.ports.log.debug('the planner could not store its plan; trying again', { error: error.message });
      this.planWithin(Math.max(RETRY_US, this.delayUs));
    } finally {
      this.writing = false;
    }
  }

  /** Orders at most one split. The order changes the metadata, so the next plan follows. */
  private async splitForNodes([due]: readonly DueSplit[]): Promise<void> {
    const { coordination, log, probes } = this.ports;
    if (due === undefined || this.stopped) return;
    const child = await orderSplit(coordination, due.shard, due.cut);
    log.info('a shard is due to split', { shard: due.shard, child: child.shard, cause: 'nodes' });
    probes.sometimes('split-for-nodes');
  }

  private changedSettings(settings: StoreSettings, lastingNodes: number | undefined): Write[] {
    if (lastingNodes === settings.lastingNodes) return [];
    const announce = (): void =>
      this.ports.log.debug('the nodes that count for splits have changed', {
        spareNodes: (lastingNodes ?? settings.replicas) - settings.replicas,
      });
    return [{ key: settingsKey(), value: settingsCodec.encode({ ...settings, lastingNodes }), announce }];
  }

  private changedNodes(nodes: readonly StoreNode[]): Write[] {
    return nodes.flatMap((node) => {
      const before = this.store.node(node.nodeId);
      const value = storeNodeCodec.encode(node);
      if (before !== undefined && value.equals(storeNodeCodec.encode(before))) return [];
      return { key: storeNodeKey(node.nodeId), value, announce: () => this.announceNode(node, before) };
    });
  }

  private changedTargets(state: StoreState): Write[] {
    const { lasting, nextInUs } = this.hotspots.observe(state, this.ports.clock.monotonicUs());
    this.planWithin(nextInUs);
    return planTargets(state, lasting).flatMap((target) => {
      const { report, target: before } = state.shards[target.shard] as ShardState;
      const sameMove = target.move === before?.move;
      if (sameMove && target.leader === before?.leader) return [];
      const announce = (): void => {
        if (!sameMove && target.move !== undefined) this.announceMove(report, target.move);
      };
      return { key: targetKey(target.shard), value: targetCodec.encode(target), announce };
    });
  }

  /**
   * Writes the plan's records by compare-and-set. If a record has changed since planning, the write has no effect and the planner runs
   * again.
   */
  private async write(writes: readonly Write[]): Promise<void> {
    const unchanged = (key: Buffer): Compare => ({ key, target: 'mod-revision', equals: this.store.revisionOf(key) });
    // Every command of an operator rewrites the settings. So no move starts after a pause has been acknowledged.
    const noCommand = unchanged(settingsKey());
    const conditions = writes.map(({ key }) => unchanged(key));
    for (let start = 0; start < writes.length && !this.stopped; start += WRITES_MAX) {
      const batch = writes.slice(start, start + WRITES_MAX);
      const announce = (): void => batch.forEach((write) => write.announce());
      const compare = [noCommand, ...conditions.slice(start, start + WRITES_MAX)];
      const success = batch.map(({ key, value }) => ({ kind: 'put', key, value }) as const);
      try {
        if (!(await this.ports.coordination.transaction({ compare, success, failure: [] })).succeeded) return;
        announce();
      } catch (error) {
        if (error instanceof SynodError && error.kind === 'outcome-unknown') announce();
        throw error;
      }
    }
  }

  private announceNode(
    { nodeId, incarnation, weight, zone = '', gone }: StoreNode,
    before: StoreNode | undefined,
  ): void {
    const { log } = this.ports;
    const fields = { storageNode: nodeId, weight, zone };
    if (gone === true) log.warn('a storage node is down past its grace time; its replicas count as lost', fields);
    else if (before === undefined || before.incarnation === incarnation) log.info('a storage node has joined', fields);
    else log.warn('a storage node is back with a new data folder; its old replicas count as lost', fields);
  }

  private announceMove({ shard, members }: ShardReport, { add, remove }: ShardMove): void {
    const from = members.find(({ replicaId }) => replicaId === remove)?.nodeId ?? '';
    const fields = { shard, from, to: add?.nodeId ?? '' };
    this.ports.log.debug('a move is ordered', fields);
    this.events.ordered?.(fields);
  }
}
