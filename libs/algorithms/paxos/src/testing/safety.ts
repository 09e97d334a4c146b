import { invariant } from '@synod/invariant';
import { compareBallots, formatBallot, NO_BALLOT, type Ballot, type Instance, type ReplicaId } from '../ballot';
import { changeIn, initialConfiguration, type Configuration } from '../configuration';
import type { Delivery, Effects } from '../effects';
import { fencingBallotOf } from '../fencing';
import type { Envelope, Value } from '../messages';
import type { ReplicaRecord } from '../records';
import { survivingEntries } from '../disaster-recovery';
import { sameValue } from '../value';
import type { LeaseSafety } from './lease-safety';
import { isQuorumOf } from './quorum';
import type { SimNode } from './sim-node';

interface PendingRequest {
  readonly node: ReplicaId;
  /** Value that the client proposed. `undefined` for reads and transfers. */
  readonly value: Value | undefined;
  /** Log position of the last acknowledged write before this request. A read must see this write. */
  readonly ackedThrough: Instance;
}

/**
 * Checks the guarantees of a simulated group after every step. The checker sees all replicas. It shares only types and encodings with the
 * code under test.
 */
export class Safety {
  acked = 0;
  readsServed = 0;
  /** Number of reads that a leader answered under its lease, without a read-index round. */
  readsLeased = 0;
  transferred = 0;
  readonly reached = new Map<string, number>();
  private ackedThrough: Instance = 0;
  private readonly pending = new Map<number, PendingRequest>();
  /** Values of rejected proposals. They must never take effect. */
  private readonly rejected: Value[] = [];
  /** First value that any replica delivered for each instance. All other replicas must deliver the same value. */
  private readonly delivered = new Map<Instance, Delivery>();
  private readonly deliveredThrough = new Map<ReplicaId, Instance>();
  /** Highest instance that each replica has ever delivered. A restart does not reset this number. */
  private readonly everDelivered = new Map<ReplicaId, Instance>();
  private readonly everInstalled = new Map<ReplicaId, Instance>();
  /** Durable votes, keyed by instance and ballot. Each entry holds the value and its voters. */
  private readonly votes = new Map<Instance, Map<string, { value: Value; by: Set<ReplicaId> }>>();
  private readonly chosen = new Map<Instance, Value>();
  private readonly leaders = new Map<number, ReplicaId>();
  /** Leaders that have served clients so far. For each leader, `above` is the last log instance before it began to serve. */
  private readonly served: { readonly ballot: Ballot; readonly above: Instance }[] = [];
  /** Highest ballot promised by each replica, according to its outgoing messages. */
  private readonly promisedInMessages = new Map<ReplicaId, Ballot>();

  /** All configurations so far, each with the first instance to which it applies. */
  private readonly configurations: { readonly first: Instance; readonly configuration: Configuration }[];

  constructor(
    initialMembers: readonly ReplicaId[],
    private readonly leases?: LeaseSafety,
  ) {
    this.configurations = [
      { first: 1, configuration: initialConfiguration(initialMembers.map((replicaId) => ({ replicaId }))) },
    ];
  }

  /** Latest configuration that any replica has delivered. */
  get configuration(): Configuration {
    return (this.configurations.at(-1) as (typeof this.configurations)[number]).configuration;
  }

  begin(token: number, node: ReplicaId, value: Value | undefined): void {
    this.pending.set(token, { node, value, ackedThrough: this.ackedThrough });
  }

  /** Records a durable vote and checks that at most one value is chosen per instance. */
  durable(node: ReplicaId, record: ReplicaRecord): void {
    if (record.kind !== 'voted') return;
    const { instance, ballot, value } = record;
    let byBallot = this.votes.get(instance);
    if (byBallot === undefined) this.votes.set(instance, (byBallot = new Map<string, never>()));
    const name = formatBallot(ballot);
    let vote = byBallot.get(name);
    if (vote === undefined) byBallot.set(name, (vote = { value, by: new Set() }));
    invariant(sameValue(vote.value, value), 'one-value-per-ballot', () => `${name} at ${instance}`);
    vote.by.add(node);
    if (!this.isQuorum(instance, vote.by)) return;
    const chosen = this.chosen.get(instance) ?? value;
    invariant(sameValue(chosen, value), 'one-command-per-instance', () => `two values won a quorum at ${instance}`);
    this.chosen.set(instance, chosen);
  }

  /** Tracks the ballots promised in a replica's outgoing messages, to check later that the promises survive a restart. */
  messageSent(node: ReplicaId, { to, message }: Envelope): void {
    if (to === node) return;
    this.leases?.messageSent(node, { to, message });
    if (message.kind === 'promise' || message.kind === 'accepted' || message.kind === 'prepare')
      this.recordPromise(node, message.ballot);
  }

  restarted(node: SimNode): void {
    const vouched = this.promisedInMessages.get(node.id) ?? NO_BALLOT;
    const promised = node.replica?.promised ?? NO_BALLOT;
    invariant(
      compareBallots(promised, vouched) >= 0,
      'promise-never-decreases',
      () => `replica ${node.id} forgot a promise`,
    );
    this.deliveredThrough.set(node.id, node.applied);
    this.checkDisasterRecovery(node);
  }

  /** Discards the client requests pending on a crashed replica, which will never answer them. */
  crashed(node: SimNode): void {
    for (const [token, { node: asked }] of this.pending) if (asked === node.id) this.pending.delete(token);
  }

  /** Checks an installed snapshot: every instance in it must be chosen. */
  installed(node: SimNode, through: Instance): void {
    for (let instance = 1; instance <= through; instance++) {
      invariant(this.delivered.has(instance), 'snapshot-is-of-chosen', () => `${instance} of ${through}`);
    }
    this.deliveredThrough.set(node.id, through);
    this.everInstalled.set(node.id, through);
  }

  stepped(node: SimNode, effects: Effects, nowUs: number): void {
    this.leases?.stepped(node.id, effects, nowUs);
    for (const name of effects.reached) this.reached.set(name, (this.reached.get(name) ?? 0) + 1);
    for (const delivery of effects.chosen) this.deliver(node.id, delivery);
    for (const settled of effects.settled) this.settle(node, settled);
    if (node.replica?.leads === true) {
      const { round } = node.replica.promised;
      const known = this.leaders.get(round * 64 + node.replica.promised.replica);
      const leader = known ?? node.id;
      invariant(leader === node.id && node.replica.promised.replica === node.id, 'one-leader-per-ballot');
      if (known === undefined) this.served.push({ ballot: node.replica.promised, above: node.replica.chosenThrough });
      this.leaders.set(round * 64 + node.id, leader);
    }
  }

  /** Checks at the end of the run that rejected proposals had no effect. */
  finish(): void {
    const values = new Set([...this.delivered.values()].map((delivery) => effectOf(delivery).slice().join()));
    for (const value of this.rejected) invariant(!values.has(value.slice().join()), 'refused-has-no-effect');
  }

  /** Reports whether the replicas form a quorum in the configuration of the given instance. */
  private isQuorum(instance: Instance, by: ReadonlySet<ReplicaId>): boolean {
    const known =
      this.configurations.filter(({ first }) => first <= instance).at(-1)?.configuration ?? this.configuration;
    return isQuorumOf(known, by);
  }

  private change(instance: Instance, value: Value): void {
    const next = changeIn(value);
    if (next === undefined) return;
    const { version, members, highestId } = this.configuration;
    const before = members.map(({ replicaId }) => replicaId);
    const fresh = next.members.filter(({ replicaId }) => !before.includes(replicaId));
    invariant(next.version === version + 1, 'one-change-at-a-time', () => `instance ${instance}`);
    invariant(
      fresh.every(({ replicaId }) => replicaId > highestId),
      'replica-id-never-reused',
      () => `instance ${instance}`,
    );
    this.configurations.push({ first: instance + 1, configuration: next });
  }

  /** Checks disaster recovery: every entry that the replica has ever delivered must be recoverable from its own disk, without the other replicas. */
  private checkDisasterRecovery(node: SimNode): void {
    // The crash has undone an installed snapshot, and the log does not contain the values of that snapshot.
    if (node.applied < (this.everInstalled.get(node.id) ?? 0)) return;
    const entries = survivingEntries(node.log, { appliedThrough: node.applied, term: node.term });
    const through = this.everDelivered.get(node.id) ?? 0;
    const lost = (): string => `${through} at ${node.id}, of which ${node.applied} and ${entries.length} more are left`;
    invariant(node.applied + entries.length >= through, 'survivor-holds-what-it-applied', lost);
    for (const entry of entries.filter(({ instance }) => instance <= through)) {
      const { value, commands } = this.delivered.get(entry.instance) ?? entry;
      const isSame = sameValue(value, entry.value) && sameValue(commands, entry.commands);
      invariant(isSame, 'survivor-holds-what-it-applied', () => `another value of ${entry.instance} at ${node.id}`);
    }
  }

  private recordPromise(node: ReplicaId, ballot: Ballot): void {
    if (compareBallots(ballot, this.promisedInMessages.get(node) ?? NO_BALLOT) > 0)
      this.promisedInMessages.set(node, ballot);
  }

  private deliver(node: ReplicaId, delivery: Delivery): void {
    const { instance, value } = delivery;
    const expected = (this.deliveredThrough.get(node) ?? 0) + 1;
    invariant(instance === expected, 'chosen-once-in-order', () => `${instance} instead of ${expected} at ${node}`);
    this.deliveredThrough.set(node, instance);
    this.everDelivered.set(node, Math.max(instance, this.everDelivered.get(node) ?? 0));
    const first = this.delivered.get(instance) ?? delivery;
    invariant(
      sameValue(first.value, value) && sameValue(first.commands, delivery.commands),
      'one-command-per-instance',
      () => `replica ${node} delivered another value at ${instance}`,
    );
    if (!this.delivered.has(instance)) {
      this.change(instance, value);
      this.checkFencing(delivery);
    }
    this.delivered.set(instance, first);
    const chosen = this.chosen.get(instance);
    invariant(chosen !== undefined && sameValue(chosen, value), 'delivered-is-chosen', () => `${instance} at ${node}`);
  }

  /** Checks that values proposed by a deposed leader have no effect once a new leader serves clients. */
  private checkFencing({ instance, value, commands }: Delivery): void {
    const proposedIn = fencingBallotOf(value);
    if (proposedIn === undefined || commands.length === 0) return;
    const undercut = this.served.find(
      ({ ballot, above }) => above < instance && compareBallots(proposedIn, ballot) < 0,
    );
    invariant(
      undercut === undefined,
      'deposed-values-change-nothing',
      () => `${formatBallot(proposedIn)} at ${instance}, while ${formatBallot(undercut?.ballot ?? NO_BALLOT)} served`,
    );
  }

  /** Checks a lease-based read: no leader with a higher ballot may have served clients yet. */
  private leased({ id, replica }: SimNode): void {
    this.readsLeased++;
    const ballot = replica?.leaderBallot ?? NO_BALLOT;
    this.leases?.leased(ballot, replica?.configuration ?? this.configuration);
    const later = this.served.find((other) => compareBallots(other.ballot, ballot) > 0);
    invariant(
      ballot.replica === id && later === undefined,
      'lease-outlives-no-leader',
      () => `replica ${id} in ${formatBallot(ballot)}, while ${formatBallot(later?.ballot ?? NO_BALLOT)} led`,
    );
  }

  private settle(node: SimNode, settled: Effects['settled'][number]): void {
    const begun = this.pending.get(settled.token);
    invariant(begun?.node === node.id, 'settled-once', () => `token ${settled.token}`);
    this.pending.delete(settled.token);
    switch (settled.outcome) {
      case 'chosen': {
        const delivery = this.delivered.get(settled.instance);
        invariant(
          delivery !== undefined && sameValue(effectOf(delivery), begun.value ?? []),
          'acked-is-chosen',
          () => `${settled.instance}`,
        );
        this.ackedThrough = Math.max(this.ackedThrough, settled.instance);
        this.acked++;
        return;
      }
      case 'read-ready':
        invariant(settled.instance >= begun.ackedThrough, 'reads-see-what-was-acked', () => {
          return `a read on ${node.id} at ${settled.instance} began after ${begun.ackedThrough} was acknowledged`;
        });
        invariant(node.applied >= settled.instance, 'read-after-applied');
        if (settled.leasedUntilUs !== undefined) this.leased(node);
        this.readsServed++;
        return;
      case 'not-leader':
      case 'overloaded':
      case 'conflict':
        if (begun.value !== undefined) this.rejected.push(begun.value);
        return;
      case 'transferred':
        this.transferred++;
        return;
      case 'not-transferred':
        return;
      case 'unknown':
        invariant(begun.value !== undefined, 'reads-are-never-unknown');
    }
  }
}

/** Returns the effective content of a delivered log entry: either its commands or a configuration change. */
function effectOf({ value, commands }: Delivery): Value {
  return changeIn(value) === undefined ? commands : value;
}
