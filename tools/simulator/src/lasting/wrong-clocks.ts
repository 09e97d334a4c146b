import { LOGICAL_BITS } from '@synod/metadata';
import type { SynodError } from '@synod/runtime';
import { Draws, type FaultPlan, type World } from '@synod/simulation';
import { Broken } from '../broken';
import type { SimulatedCluster } from '../simulated-cluster';
import type { ClientHost } from '../workload/workload';
import { type Machine, machineOf, processesOn } from './lasting-faults';

const MINUTE_MS = 60_000;
const CHECK_EVERY_US = 250_000;
/** Distance of the cluster's time from the right clocks that elections and outages can cause. Every wrong clock is much further off. */
const NEAR_MS = MINUTE_MS;
/** Time for which all machines sleep at the end. It is shorter than the retention time, so that the open watches survive. */
const SLEEP_MS = 4 * MINUTE_MS;
const FOLLOW_US = 3_000_000;

/** Wall clock that stays wrong. */
export interface WrongClock {
  /** With `oracle`, the machine whose member leads when the clock jumps. */
  readonly at: Machine | 'oracle';
  readonly byMs: number;
  /** Time of the jump, from the start of the faults. Absent for a clock that is wrong from the start of its machine. */
  readonly afterUs?: number;
}

/** Returns wrong clocks for a minority of the members, and for some of the other machines. Every third seed has none. */
export function drawWrongClocks(seed: number, memberCount: number, machineCount: number): WrongClock[] | undefined {
  const draws = new Draws(seed, 'plan', 'wrong clocks');
  if (draws.chance(1, 3)) return undefined;
  const drawMs = (): number => draws.pick([1, -1]) * draws.logUniform(10 * MINUTE_MS, 30 * 24 * 60 * MINUTE_MS);
  const machines = Array.from({ length: machineCount }, (_, index) => index + 1);
  const members = draws.shuffled(machines.slice(0, memberCount)).slice(0, (memberCount - 1) >> 1);
  const others = [...machines.slice(memberCount), 'client' as const].filter(() => draws.chance(1, 2));
  return [
    ...members.map((at): WrongClock => {
      if (draws.chance(1, 3)) return { at, byMs: drawMs() };
      return { at: draws.pick([at, 'oracle' as const]), byMs: drawMs(), afterUs: draws.between(0, 10_000_000) };
    }),
    ...others.map((at) => ({ at, byMs: drawMs() })),
  ];
}

/** Returns a plan without its faults of clocks, so that the other clocks are right. */
export function withRightClocks(plan: FaultPlan): FaultPlan {
  return { ...plan, clocks: [], actions: plan.actions.filter(({ kind }) => kind !== 'clock-step') };
}

/** Sets wrong clocks, and checks the invariant `time-is-the-majoritys` at every member that holds the oracle. */
export class WrongClocks {
  /** Right time at the start of the simulation. */
  private readonly epochMs: number;
  private isChecking = true;

  /** Must be called before any process starts. */
  constructor(
    private readonly world: World,
    private readonly cluster: SimulatedCluster,
    private readonly clocks: readonly WrongClock[],
  ) {
    this.epochMs = world.node('consensus-1').clock.wallMs();
    for (const clock of clocks) if (clock.afterUs === undefined) this.step(clock);
    this.checkRegularly();
  }

  /** Plans the jumps. */
  start(): void {
    for (const clock of this.clocks)
      if (clock.afterUs !== undefined) this.world.after(clock.afterUs, () => this.step(clock));
  }

  /**
   * Steps all clocks ahead together, as after the sleep of a laptop, and checks that the oracle follows. Then steps them back, and checks
   * that a deadline which only the cluster has passed is refused. All members must run.
   */
  async checkCommonSteps({ client }: ClientHost): Promise<void> {
    const { world } = this;
    this.isChecking = false;
    for (const node of world.nodes.values()) node.clock.stepWall(SLEEP_MS);
    await world.run(world.now + FOLLOW_US);
    this.check(SLEEP_MS, 'time-follows-the-majority');

    for (const node of world.nodes.values()) node.clock.stepWall(-SLEEP_MS);
    await world.run(world.now + FOLLOW_US);
    let end: unknown;
    client.kv.put('session', '', { expiresAt: new Date(this.rightMs + MINUTE_MS) }).then(
      () => (end = 'acknowledged'),
      (error: SynodError) => (end = error.details.reason ?? error.message),
    );
    await world.run(() => end !== undefined);
    if (end !== 'clock-skew') throw new Broken('invariant', 'future-is-honoured-or-refused', `the put: ${String(end)}`);
  }

  private get rightMs(): number {
    return this.epochMs + Math.floor(this.world.now / 1_000);
  }

  private step({ at, byMs }: WrongClock): void {
    const { world, cluster } = this;
    const machine = at === 'oracle' ? machineOf(world.node(cluster.leader() ?? 'consensus-1')) : at;
    for (const node of processesOn(world, machine)) node.clock.stepWall(byMs);
  }

  private checkRegularly(): void {
    if (!this.isChecking) return;
    this.check(0, 'time-is-the-majoritys');
    this.world.after(CHECK_EVERY_US, () => this.checkRegularly());
  }

  private check(sleptMs: number, invariant: string): void {
    const rightMs = this.rightMs + sleptMs;
    for (const { name, state, host } of this.cluster.consensus) {
      const clock = state === 'running' ? host?.timestamps.clock() : undefined;
      const offsetMs = clock === undefined ? 0 : Number(clock.nextTs >> LOGICAL_BITS) - rightMs;
      if (Math.abs(offsetMs) > NEAR_MS) {
        const message = `the oracle of ${name} is ${offsetMs} ms off, with ${JSON.stringify(this.clocks)}`;
        throw new Broken('invariant', invariant, message);
      }
    }
  }
}
