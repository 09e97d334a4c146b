import { stateRange } from '@synod/groups';
import { isOrderedKey, placeOfKey } from '@synod/messages';
import {
  type Coordination,
  orderSplit,
  readStoreState,
  type SettingsChange,
  splitsForNodes,
  StoreAdmin,
} from '@synod/metadata';
import type { Timers } from '@synod/runtime';
import { Draws, type SimNode } from '@synod/simulation';
import { ROWS } from '../../../../apps/storage-shard/src/state/rows/shard-rows';
import { groupOf, prefixOf } from '../../../../apps/storage-shard/src/state/shard-groups';
import { movingKeyOf } from '../../../../apps/storage-shard/src/state/splits/journal';
import { Broken } from '../broken';
import { withRequestFaults } from '../request-faults';
import type { SimulatedCluster } from '../simulated-cluster';
import { endOfFailure, type Workload } from '../workload/workload';
import { withLateRecovery } from './late-recovery';
import { withOldRows } from './old-rows';

/** Steps of a split, as the parent's leader reports them. */
export const SPLIT_STEPS = [
  'split-logged-begin',
  'split-sent-rows',
  'split-logged-commit',
  'split-handed-over',
  'split-published',
  'split-logged-purge',
  'split-logged-end',
] as const;

export interface SplitPlan {
  /** Whether machines lose their power right after steps of a split. */
  readonly crashes: boolean;
  /** Whether all rows for a child arrive a second time, after newer ones. */
  readonly repeatsRows?: boolean;
  /** Settings by which shards also split without an order. */
  readonly settings?: SettingsChange;
  /** Factor for the default sizes, by which shards then also split without an order. */
  readonly splitSizeScale?: number;
  /** Whether the cluster begins with `--shards auto`, and gets no orders to split. */
  readonly auto?: boolean;
}

interface Host {
  readonly timers: Timers;
}

const ORDERS_MAX = 8;
const ORDER_PAUSE_US_MAX = 1_200_000;
const OUTAGE_US_MAX = 1_000_000;
const POLL_US = 100_000;
/** Time limit for all splits to end after the faults. */
const SETTLE_US = 25_000_000;

/** Workload that splits shards at keys that are in use. It runs beside other workloads, whose checks must not notice it. */
export class Splits implements Workload<Host> {
  readonly name = 'splits';
  readonly clients = 1;
  private readonly draws: Draws;
  private readonly operator: SimNode<Coordination>;
  private orderCount = 0;
  /** Step after which the next crash is due. */
  private trap: { readonly step: string; readonly spring: (leader: string) => void } | undefined;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly plan: SplitPlan,
  ) {
    const { world, prepareStorage } = cluster;
    if (plan.auto === true) cluster.shape = { ...cluster.shape, shards: 1, autoSplits: true };
    if (plan.splitSizeScale !== undefined) cluster.shape = { ...cluster.shape, splitSizeScale: plan.splitSizeScale };
    this.draws = new Draws(world.seed, 'plan', 'splits');
    this.operator = world.addNode('splitter', (ports) => cluster.coordination(ports, 'service'), { role: 'client' });
    this.operator.start();
    cluster.prepareStorage = (options) => {
      const sometimes = (state: string): void => {
        world.probes.sometimes(state);
        if (this.trap?.step === state) this.trap.spring(options.nodeId);
      };
      const transport = withLateRecovery(options.clientTransport, options.ports.clock);
      return prepareStorage({
        ...options,
        ports: { ...options.ports, probes: { sometimes } },
        // Rows for a child then arrive late and twice.
        clientTransport: withRequestFaults(
          {
            ...options.ports,
            transport: plan.repeatsRows === true ? withOldRows(transport) : transport,
          },
          () => cluster.turbulent,
        ),
      });
    };
  }

  async prepare(): Promise<void> {
    if (this.plan.settings !== undefined) await new StoreAdmin(this.coordination).changeSettings(this.plan.settings);
  }

  async step(host: Host): Promise<void> {
    const { draws } = this;
    if (this.plan.auto !== true) await this.order();
    const step = this.plan.crashes && draws.chance(1, 3) ? draws.pick(SPLIT_STEPS) : 'none';
    const leader = await new Promise<string | undefined>((resolve) => {
      this.trap = { step, spring: resolve };
      host.timers.after(draws.below(ORDER_PAUSE_US_MAX), () => resolve(undefined));
    });
    if (leader === undefined) return;
    // The delay lets the next step begin.
    await sleep(host, draws.logUniform(1, 5_000));
    const { world, storage } = this.cluster;
    const victims = draws.pick([[world.node(leader)], [world.node(leader)], [draws.pick(storage)], storage]);
    for (const victim of victims) victim.kill('power');
    world.probes.sometimes(`crash-after-${step}`);
    await sleep(host, draws.below(OUTAGE_US_MAX));
    for (const victim of victims) victim.start();
  }

  /** Checks that every split ends, and leaves no row behind. */
  async finish(host: Host): Promise<void> {
    const { world } = this.cluster;
    this.orderCount = ORDERS_MAX;
    for (const giveUpUs = world.now + SETTLE_US; ; await sleep(host, POLL_US)) {
      const state = await readStoreState(this.coordination).catch((error: unknown) => void endOfFailure(error));
      const pending = state?.descriptors.filter((each) => each.pending).map(({ shard }) => `shard ${shard} is pending`);
      const flaws = [...(pending ?? ['the metadata is unreadable']), ...this.leftovers()];
      for (const { shard } of state ? splitsForNodes(state, 1) : []) flaws.push(`shard ${shard} is due to split`);
      if (flaws.length === 0) return;
      if (world.now > giveUpUs) throw new Broken('liveness', 'splits-end', flaws.join('; '));
    }
  }

  check(): ReturnType<Workload['check']> {
    return [];
  }

  private get coordination(): Coordination {
    return this.operator.host as Coordination;
  }

  private async order(): Promise<void> {
    const { draws } = this;
    const { name, host } = draws.pick(this.cluster.storage);
    if (host === undefined || this.orderCount >= ORDERS_MAX) return;
    const all = [...host.groups.keys()].flatMap((shard) =>
      this.rowsOf(name, shard).flatMap((row) => movingKeyOf(row) ?? []),
    );
    const keys = all.some(isOrderedKey) && draws.chance(2, 3) ? all.filter(isOrderedKey) : all;
    if (keys.length === 0) return;
    const key = draws.pick(keys);
    try {
      const { shard } = await orderSplit(this.coordination, host.routing.shardOf(key), placeOfKey(key));
      this.orderCount = Math.max(this.orderCount, shard - this.cluster.shape.shards);
    } catch (error) {
      endOfFailure(error);
    }
  }

  /** Yields the unfinished splits of all replicas, and checks the rows of the others. */
  private *leftovers(): Iterable<string> {
    for (const { name, host } of this.cluster.storage) {
      for (const [
        shard,
        {
          stateMachine: { ownership },
        },
      ] of host?.replicas.hosts ?? []) {
        const isLeft = (row: Buffer, key = movingKeyOf(row)): boolean =>
          key === undefined ? row[0] === ROWS.journal : !ownership.holds(key);
        if (ownership.split !== undefined) yield `shard ${shard} on ${name} is ${ownership.split.phase}`;
        else if (ownership.owner !== undefined && this.rowsOf(name, shard).some((row) => isLeft(row)))
          throw new Broken('invariant', 'one-owner-per-key', `shard ${shard} on ${name} has rows of another shard`);
      }
    }
  }

  /** Returns the keys of a replica's rows, without the shard's prefix. */
  private rowsOf(machine: string, shard: number): Buffer[] {
    const store = this.cluster.storeOf(machine);
    if (store === undefined) return [];
    const range = stateRange(store, groupOf(shard), prefixOf(shard));
    return [...store.range(range)].map(({ key }) => key.subarray(range.start.length));
  }
}

/** Returns the workloads that a plan adds to a run: none without a plan. */
export function splitsOf(cluster: SimulatedCluster, plan: SplitPlan | undefined): Splits[] {
  return plan === undefined ? [] : [new Splits(cluster, plan)];
}

function sleep({ timers }: Host, delayUs: number): Promise<void> {
  return new Promise((resolve) => void timers.after(delayUs, resolve));
}
