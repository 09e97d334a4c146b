import { compareBallots, type ReplicaId } from '../ballot';
import { changeTo, isJoint, type Configuration, type ConfiguredMember } from '../configuration';
import type { Effects, Input } from '../effects';
import { leaseTerms } from '../leader-lease';
import type { Envelope, Value } from '../messages';
import type { ReplicaOptions } from '../options';
import { Replica } from '../replica';
import { LeaseSafety } from './lease-safety';
import { SimRandom } from './random';
import { Safety } from './safety';
import { SimNode, type NodeWorld } from './sim-node';

export interface SimOptions {
  readonly seed: number;
  readonly replicas: number;
  /** Function that creates each replica. A test can pass its own function to plant a bug. */
  readonly makeReplica?: (options: ReplicaOptions) => Replica;
  /**
   * Leader lease duration enforced by acceptors, in microseconds. By default, half of the runs use a random duration and the rest use no
   * leases.
   */
  readonly holdUs?: number;
}

interface Flying {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly input: Input;
}

/** Fault probabilities, randomized per run. Varying the mix finds more bugs than using fixed rates. */
interface FaultRates {
  readonly loss: number;
  readonly duplication: number;
  readonly reorders: boolean;
  readonly crash: number;
  readonly cut: number;
  readonly isolation: number;
  readonly leaderLost: number;
  readonly sync: number;
  readonly change: number;
  /** Probability that a process pauses while its clock continues to run. */
  readonly pause: number;
}

/** Simulated time between two events, in microseconds. A node's clock may measure a different interval because of drift. */
const EVENT_US = 100;
const ROUND_US = 2_000;
/** Largest error of a simulated clock, in parts per million. */
const DRIFT_PPM = 300_000;

/** Number of additional replicas that may join the group during a run. */
const SPARES = 5;
/** Minimum number of voters in the group after the removal of a voter. */
const VOTERS_MIN = 2;

/** Maximum number of messages in flight. Further messages are lost, as on a network link with a full queue. */
const FLYING_MAX = 400;

/**
 * Simulated Paxos group. The network loses, repeats and reorders messages. Links may fail in only one direction. A node that crashes loses
 * the records that are not yet on disk.
 */
export class SimCluster implements NodeWorld {
  readonly safety: Safety;
  readonly nodes: readonly SimNode[];
  readonly digest: string[] = [];
  private readonly random: SimRandom;
  private readonly leaseRandom: SimRandom;
  private readonly leased: boolean;
  private readonly faults: FaultRates;
  private flying: Flying[] = [];
  /** Messages held back for late, out-of-order delivery. */
  private readonly late: Flying[] = [];
  private readonly cut = new Set<string>();
  /** Snapshot transfers in progress. The key is the receiver, and the value is the sender. */
  private readonly fetching = new Map<ReplicaId, ReplicaId>();
  private healed = false;
  private nextToken = 1;
  private nowUs = 0;
  private readonly clocks: readonly { readonly bootUs: number; readonly rate: number }[];
  /** Number of simulation events until each paused replica resumes. */
  private readonly paused = new Map<ReplicaId, number>();

  constructor({ seed, replicas, makeReplica = (options) => new Replica(options), holdUs }: SimOptions) {
    const random = (this.random = new SimRandom(seed));
    this.faults = {
      loss: random.chance(0.5) ? random.below(25) / 100 : 0,
      duplication: random.chance(0.5) ? random.below(40) / 100 : 0,
      reorders: random.chance(0.5),
      crash: random.chance(0.6) ? random.below(12) / 1000 : 0,
      cut: random.chance(0.5) ? random.below(20) / 1000 : 0,
      isolation: random.chance(0.5) ? random.below(40) / 1000 : 0,
      leaderLost: random.pick([0.002, 0.01, 0.03]),
      sync: random.pick([0.05, 0.2, 0.5]),
      change: random.chance(0.5) ? random.pick([0.01, 0.04, 0.1]) : 0,
      pause: 0.002,
    };
    const limits = {
      windowInstances: random.pick([1, 3, 16]),
      queueMax: random.pick([2, 50]),
      pageBytes: random.pick([1, 60, 10_000]),
      retransmitTicks: 2,
      electionTicks: random.pick([6, 12, 50]),
      ...(random.chance(0.7) ? { tailInstances: random.pick([0, 2, 20]), tailBytes: random.pick([30, 1_000]) } : {}),
      // Depends on the seed, not on the random generator. So the other random choices stay the same, and known seeds still find the planted
      // bugs.
      ...(seed % 5 === 0 ? { behindBytes: 200 } : {}),
    };
    const members = Array.from({ length: replicas }, (_, index) => index + 1);
    // Leases have a random generator of their own, so that they do not change the other random choices.
    const drawn = (this.leaseRandom = new SimRandom(seed ^ 0x1ea5e));
    const hold = holdUs ?? (drawn.chance(0.5) ? drawn.pick([2_000, 10_000, 40_000]) : undefined);
    const leases = hold === undefined ? undefined : leaseTerms(hold, DRIFT_PPM);
    this.leased = leases !== undefined;
    this.safety = new Safety(members, leases && new LeaseSafety(leases, 1 + DRIFT_PPM / 1_000_000));
    const ids = Array.from({ length: replicas + (this.faults.change > 0 ? SPARES : 0) }, (_, index) => index + 1);
    this.clocks = ids.map(() => {
      return { bootUs: drawn.below(1_000_000), rate: 1 + (drawn.pick([-1, 0, 1]) * DRIFT_PPM) / 1_000_000 };
    });
    this.nodes = ids.map((self) => new SimNode({ self, members, ...limits, leases }, makeReplica, this));
  }

  run(steps: number): this {
    for (let count = 0; count < steps; count++) this.runEvent();
    return this;
  }

  /**
   * Ends all faults and lets the group recover.
   * @returns the number of rounds until the group served clients again and all replicas had the same state
   */
  heal(roundsMax: number): number {
    this.healed = true;
    this.cut.clear();
    this.paused.clear();
    const acked = this.safety.acked;
    for (let round = 1; round <= roundsMax; round++) {
      this.startAllMembers();
      this.round(round);
      const leader = this.nodes.find((node) => node.replica?.leads === true);
      if (leader !== undefined && this.safety.acked < acked + 3) this.propose(leader);
      if (this.safety.acked >= acked + 3 && this.converged()) return round;
    }
    throw new Error(`no progress after healing: ${this.nodes.map((node) => this.describe(node)).join('; ')}`);
  }

  send(from: ReplicaId, envelope: Envelope): void {
    const { to, message } = envelope;
    this.safety.messageSent(from, envelope);
    const flying: Flying = { from, to, input: { kind: 'receive', from, message } };
    if (from === to) {
      this.nodes[to - 1]?.step(flying.input);
      return;
    }
    if (this.healed) {
      this.flying.push(flying);
      return;
    }
    if (this.cut.has(`${from}>${to}`) || this.random.chance(this.faults.loss)) return;
    this.flying.push(flying);
    if (this.random.chance(this.faults.duplication)) {
      (this.faults.reorders && this.random.chance(0.3) ? this.late : this.flying).push(flying);
    }
    if (this.flying.length > FLYING_MAX) this.flying.splice(this.random.below(this.flying.length), 1);
  }

  clockOf(node: ReplicaId): number {
    const { bootUs = 0, rate = 1 } = this.clocks[node - 1] ?? {};
    return bootUs + Math.floor(this.nowUs * rate);
  }

  durable(...[node, record]: Parameters<NodeWorld['durable']>): void {
    this.safety.durable(node, record);
  }

  effects(node: SimNode, effects: Effects): void {
    this.safety.stepped(node, effects, this.nowUs);
    for (const from of effects.needsSnapshot) if (!this.fetching.has(node.id)) this.fetching.set(node.id, from);
    for (const { instance, value } of effects.chosen)
      this.digest.push(`${node.id}:${instance}=${value.slice().join()}`);
  }

  private runEvent(): void {
    const { random, faults } = this;
    this.nowUs += EVENT_US;
    const node = random.pick(this.nodes);
    if (this.isPaused(node)) return;
    if (random.chance(faults.crash)) this.crashSome(node);
    if (node.replica === undefined) {
      if (node.exists && random.chance(0.05)) this.restart(node);
      else if (random.chance(0.2)) this.startMember(node);
      return;
    }
    // A removed replica may learn of its removal late. Until then, it behaves like a member.
    if (!this.isMember(node) && random.chance(0.01)) return node.destroy();
    if (node.replica.leads && random.chance(faults.change)) this.change(node);
    if (random.chance(faults.cut)) this.changeLink();
    if (random.chance(faults.isolation) && node.replica.leads) this.isolate(node);
    if (random.chance(faults.leaderLost)) this.loseLeader(node);
    if (random.chance(faults.sync)) node.sync(1 + random.below(4));
    if (random.chance(0.02)) node.flush();
    if (random.chance(0.01)) node.cutLog();
    if (random.chance(0.05)) this.deliverSnapshot(node);
    if (random.chance(0.1) && node.replica.needsTicks) node.step({ kind: 'tick' });
    if (random.chance(0.01)) this.reportLeader(node);
    if (random.chance(node.replica.role === 'follower' ? 0.01 : 0.2)) this.propose(node);
    if (random.chance(node.replica.role === 'follower' ? 0.01 : 0.15)) this.read(node);
    if (node.replica.leads && random.chance(0.008)) this.transfer(node);
    for (let count = random.below(4); count > 0; count--) this.deliver();
    if (this.late.length > 0 && random.chance(0.02))
      this.flying.push(...this.late.splice(random.below(this.late.length), 2));
  }

  private deliver(): void {
    if (this.flying.length === 0) return;
    const index = this.faults.reorders && !this.healed ? this.random.below(this.flying.length) : 0;
    const [flying] = this.flying.splice(index, 1);
    if (flying === undefined) return;
    if (this.paused.has(flying.to)) this.flying.push(flying);
    else this.nodes[flying.to - 1]?.step(flying.input);
  }

  /** Reports whether the process of a node is paused. Messages to this node wait until the process continues. */
  private isPaused({ id, replica }: SimNode): boolean {
    for (const [other, events] of this.paused) {
      if (events === 0) this.paused.delete(other);
      else this.paused.set(other, events - 1);
    }
    const pauses = this.leased && replica !== undefined && this.leaseRandom.chance(this.faults.pause);
    if (this.leased && this.leaseRandom.chance(0.001)) this.nodes[id - 1]?.step({ kind: 'clock-unreliable' });
    if (pauses) this.paused.set(id, this.leaseRandom.below(250));
    return this.paused.has(id);
  }

  private propose(node: SimNode): void {
    const token = this.nextToken++;
    const value: Value = [Uint8Array.of(token >> 16, token >> 8, token)];
    this.safety.begin(token, node.id, value);
    node.step({ kind: 'propose', token, value });
  }

  private transfer(node: SimNode): void {
    const token = this.nextToken++;
    this.safety.begin(token, node.id, undefined);
    node.step({ kind: 'transfer', token, to: this.random.pick(this.nodes).id });
  }

  private read(node: SimNode): void {
    const token = this.nextToken++;
    this.safety.begin(token, node.id, undefined);
    node.step({ kind: 'read', token });
  }

  private isMember({ id }: SimNode): boolean {
    return this.safety.configuration.members.some(({ replicaId }) => replicaId === id);
  }

  /** Starts a node that is a member of the group but has never run. Does nothing for other nodes. */
  private startMember(node: SimNode): void {
    if (!node.exists && !node.destroyed && this.isMember(node)) node.join(this.safety.configuration);
  }

  /** Starts every node that is a member of the group, and destroys the other nodes. */
  private startAllMembers(): void {
    for (const node of this.nodes) {
      if (!this.isMember(node)) {
        if (node.exists) node.destroy();
      } else if (!node.exists) this.startMember(node);
      else if (node.replica === undefined) this.restart(node);
    }
  }

  /** Proposes a configuration change. Sometimes proposes a second change before the first is chosen. */
  private change(node: SimNode): void {
    for (let count = this.random.chance(0.2) ? 2 : 1; count > 0; count--) {
      const next = node.replica === undefined ? undefined : this.nextConfiguration(node.id, node.replica);
      if (next === undefined) return;
      const token = this.nextToken++;
      const configuration = { ...next, token }; // Makes each proposal unique.
      this.safety.begin(token, node.id, changeTo(configuration));
      node.step({ kind: 'change', token, configuration });
    }
  }

  private nextConfiguration(leader: ReplicaId, { configuration, chosenThrough }: Replica): Configuration | undefined {
    const { random } = this;
    const { version, members, highestId } = configuration;
    const at = random.below(members.length);
    const chosen = members[at];
    const others = members.filter((_, index) => index !== at);
    const room = highestId < this.nodes.length;
    const joins = { replicaId: highestId + 1, learner: random.chance(0.7) };
    const next = (after: typeof members, highest = highestId): Configuration => {
      return { version: version + 1, members: after, highestId: highest };
    };
    const mayGo = chosen?.learner === true || members.filter(({ learner }) => !learner).length > VOTERS_MIN;
    // As in the store, the change after a rebuild only clears the mark.
    if (members.some(({ rebuildAfter }) => rebuildAfter !== undefined))
      return next(members.map(({ rebuildAfter: _, ...member }) => member));
    switch (random.below(8)) {
      case 0:
        return room ? next([...members, joins], highestId + 1) : undefined;
      case 1:
        return chosen?.learner === true ? next([...others, { ...chosen, learner: false }]) : undefined;
      case 2:
        return mayGo ? next(others) : undefined;
      case 3: // A replica that lost its disk is replaced by a learner.
        return mayGo && room ? next([...others, { ...joins, learner: true }], highestId + 1) : undefined;
      case 4:
        if (chosen === undefined || chosen.replicaId === leader) return undefined;
        return next([...others, { ...chosen, rebuildAfter: chosenThrough }]);
      default: {
        const hasLearner = members.some(({ learner }) => learner);
        if (hasLearner) return next(this.exchanged(members));
        return room ? next([...members, { ...joins, learner: true }], highestId + 1) : undefined;
      }
    }
  }

  /** Returns the members of a joint configuration that promotes all learners. Up to as many voters leave, and at least one. */
  private exchanged(members: readonly ConfiguredMember[]): ConfiguredMember[] {
    const { random } = this;
    const voters = members.filter(({ learner }) => !learner);
    const leaving = members.filter(({ learner }) => learner).map(() => random.pick(voters));
    return members.map((member) => {
      if (member.learner) return { ...member, learner: false, joint: 'promoted' };
      return leaving.includes(member) ? { ...member, joint: random.chance(0.7) ? 'demoted' : 'removed' } : member;
    });
  }

  /** Announces this replica's leadership to all other nodes. Announcements may be delayed. */
  private reportLeader({ id, replica }: SimNode): void {
    if (replica?.leads !== true) return;
    const { promised: ballot, chosenThrough } = replica;
    for (const { id: to } of this.nodes) {
      if (to !== id) this.flying.push({ from: id, to, input: { kind: 'leader-reported', ballot, chosenThrough } });
    }
  }

  /** Sends the `leader-lost` input to the given node or, occasionally, to all nodes. */
  private loseLeader(node: SimNode): void {
    const losers = this.random.chance(0.2) ? this.nodes : [node];
    for (const loser of losers) loser.step({ kind: 'leader-lost' });
  }

  /**
   * Partitions a leader from its peers, sometimes in only one direction. The peers detect the failure, but clients keep using the old
   * leader.
   */
  private isolate(node: SimNode): void {
    const { id } = node;
    const deaf = this.random.chance(0.7);
    const mute = !deaf || this.random.chance(0.7);
    for (const other of this.nodes) {
      if (other.id === id) continue;
      if (deaf) this.cut.add(`${other.id}>${id}`);
      if (mute) this.cut.add(`${id}>${other.id}`);
      other.step({ kind: 'leader-lost' });
    }
    // A later leader may find the votes for these proposals and propose them again.
    for (let count = this.random.below(6); count > 0; count--) this.propose(node);
  }

  private crashSome(node: SimNode): void {
    const victims = this.random.chance(0.05) ? this.nodes : [node];
    for (const victim of victims) {
      if (victim.replica === undefined) continue;
      victim.crash(this.random);
      this.safety.crashed(victim);
    }
  }

  private restart(node: SimNode): void {
    node.start();
    if (!node.destroyed) this.safety.restarted(node);
  }

  /** Delivers a snapshot to a node. Does nothing if the sender or the receiver is down, or if the link between them has failed. */
  private deliverSnapshot(to: SimNode): void {
    const from = this.nodes[(this.fetching.get(to.id) ?? 0) - 1];
    this.fetching.delete(to.id);
    if (from?.replica === undefined || this.cut.has(`${from.id}>${to.id}`)) return;
    if (to.replica === undefined || from.applied <= to.applied) return;
    this.safety.installed(to, from.applied);
    to.install(from, from.replica.configuration);
  }

  private changeLink(): void {
    if (this.random.chance(0.4)) return this.cut.clear();
    const from = this.random.pick(this.nodes).id;
    const to = this.random.pick(this.nodes).id;
    this.cut.add(`${from}>${to}`);
    if (this.random.chance(0.5)) this.cut.add(`${to}>${from}`);
  }

  /** Runs one round without faults: all messages arrive, all disk writes complete, and failure detectors report lost leaders. */
  private round(round: number): void {
    this.nowUs += ROUND_US;
    for (let count = this.flying.length; count > 0; count--) this.deliver();
    for (const node of this.nodes) {
      node.sync(Infinity);
      if (round % 10 === 0) this.reportLeader(node);
      if (round % 5 === 0) node.flush();
      this.deliverSnapshot(node);
      if (node.replica?.needsTicks === true) node.step({ kind: 'tick' });
    }
    const doubtful = this.nodes.filter((node) => node.replica !== undefined && this.hasLostLeader(node));
    if (doubtful.length > 0 && round % 10 === 5) this.random.pick(doubtful).step({ kind: 'leader-lost' });
  }

  private hasLostLeader({ replica }: SimNode): boolean {
    const believed = replica?.leaderBallot;
    if (believed === undefined) return true;
    const leader = this.nodes[believed.replica - 1]?.replica;
    return leader?.leads !== true || compareBallots(leader.promised, believed) !== 0;
  }

  private converged(): boolean {
    const members = this.nodes.filter((node) => this.isMember(node));
    const through = new Set(members.map((node) => node.applied));
    if (isJoint(this.safety.configuration)) return false;
    return through.size === 1 && members.every((node) => node.replica?.needsTicks === false && !node.writing);
  }

  private describe({ id, replica, applied }: SimNode): string {
    return `${id} ${replica?.role} promised ${JSON.stringify(replica?.promised)} applied ${applied}${replica?.needsTicks === true ? ' ticking' : ''}`;
  }
}
