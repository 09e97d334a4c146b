import type { Direction, Draws, World } from '@synod/simulation';
import type { ConsensusCluster } from './consensus-cluster';
import type { Machine } from './machine';
import type { MemberClient } from './member-client';

/**
 * Number of members to add. Two more members raise the quorum size by one. As a result, a bare majority of the old members is no longer a
 * quorum.
 */
const JOINING = 2;
/** Number of election timeouts to wait for leaderless members to start an election. */
const GIVEN_UP_TIMEOUTS = 2.25;
/** Maximum time to wait for a configuration update, as a multiple of the election timeout. */
const WOKEN_TIMEOUTS = 4;
const LOOK_US = 5_000;
/** Time limit for adding the new members to the cluster. */
const PATIENCE_US = 5_000_000;
/** Time for which the leader stays down after the scenario cuts its power. */
const AWAY_US = 3_000_000;

/**
 * Scenario that verifies that members with an outdated configuration cannot elect a leader (rule 4 of decision 0010).
 *
 * 1. One original member, `sleeper`, is partitioned off while new members join.
 * 2. More original members move to its side of the partition, until that side is a quorum of the old configuration.
 * 3. These members try to elect a leader, and must fail.
 * 4. The real leader loses power, and the partition heals.
 */
export class Outgrowth {
  /** Number of voters after the new members have joined. */
  readonly voters: number;
  private readonly sleeper: Machine;
  /** Original members to partition from the leader in step 2 of the scenario. */
  private readonly side: readonly Machine[];
  private readonly cuts: (readonly Direction[])[] = [];
  private readonly growsUntil: number;
  private over = false;

  private constructor(
    private readonly world: World,
    private readonly cluster: ConsensusCluster,
    /** Leader of the cluster. The operator sends membership changes to the leader, because a follower's member list may be stale. */
    readonly leader: Machine,
    others: readonly Machine[],
    draws: Draws,
  ) {
    const before = others.length + 1;
    this.voters = before + JOINING;
    const [sleeper, ...side] = draws.shuffled(others).slice(0, Math.floor(before / 2) + 1);
    if (sleeper === undefined) throw new Error('no member can be cut off');
    this.sleeper = sleeper;
    this.side = side;
    this.growsUntil = world.now + PATIENCE_US;
  }

  /** Starts the scenario by isolating one member. Returns undefined unless all voters are running and enough spare machines exist. */
  static begin(
    world: World,
    cluster: ConsensusCluster,
    voters: readonly Machine[],
    draws: Draws,
  ): Outgrowth | undefined {
    const { leader } = cluster;
    const well = voters.length > 2 && voters.every(({ member }) => member !== undefined);
    const room = cluster.machines.filter(({ idle }) => idle).length >= JOINING;
    if (leader === undefined || !voters.includes(leader) || !well || !room) return undefined;
    const others = voters.filter((machine) => machine !== leader);
    const scenario = new Outgrowth(world, cluster, leader, others, draws);
    scenario.cut([scenario.sleeper], cluster.machines);
    return scenario;
  }

  /** Whether the scenario can no longer succeed. */
  get hasFailed(): boolean {
    return this.over || this.cluster.leader !== this.leader;
  }

  /** Whether the deadline for adding the new members has passed. */
  get isLate(): boolean {
    return this.world.now > this.growsUntil;
  }

  /**
   * Finishes the scenario (steps 2 to 4): isolates a quorum of the old configuration, lets that quorum hold an election, and crashes the
   * leader.
   */
  async end(client: MemberClient): Promise<void> {
    const { cluster, leader, sleeper, side, world } = this;
    const { electionTimeoutUs } = cluster.shape.times;
    const own = [sleeper, ...side];
    const far = cluster.machines.filter((machine) => !own.includes(machine));
    this.cut(side, far);
    await client.pause(Math.ceil(GIVEN_UP_TIMEOUTS * electionTimeoutUs));
    if (this.hasFailed) return this.stop();
    this.cut([sleeper], far);
    this.uncut();
    const known = (): number => Math.max(...side.map(({ member }) => member?.membership.configuration.version ?? 0));
    const until = world.now + WOKEN_TIMEOUTS * electionTimeoutUs;
    while (world.now < until && (sleeper.member?.membership.configuration.version ?? 0) < known())
      await client.pause(LOOK_US);
    if (this.hasFailed) return this.stop();
    world.probes.sometimes('old-quorum-campaigned');
    leader.node.kill('power');
    world.after(AWAY_US, () => leader.node.start());
    this.stop();
  }

  /** Ends the scenario, and removes all network partitions that the scenario has caused. */
  stop(): void {
    this.over = true;
    while (this.cuts.length > 0) this.uncut();
  }

  private cut(some: readonly Machine[], all: readonly Machine[]): void {
    const directions = some.flatMap(({ name }) =>
      all
        .filter((other) => other.name !== name)
        .flatMap((other) => [
          { from: name, to: other.name },
          { from: other.name, to: name },
        ]),
    );
    this.world.network.cut(directions);
    this.cuts.push(directions);
  }

  /** Removes the oldest network partition that `cut` has created. */
  private uncut(): void {
    this.world.network.uncut(this.cuts.shift() ?? []);
  }
}
