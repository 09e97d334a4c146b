import { invariant } from '@synod/invariant';
import type { Instance, ReplicaId } from './ballot';
import {
  changeIn,
  initialConfiguration,
  mayFollow,
  newVoters,
  oldVoters,
  voters,
  type Configuration,
} from './configuration';
import { Members } from './members';
import type { Value } from './messages';
import type { ReplicaOptions } from './options';

/**
 * Tracks the current configuration, which governs the next instance to be delivered.
 * Source: Lamport, "Paxos Made Simple", §3: commands in the log change the configuration.
 *
 * A configuration change is a barrier: it waits until all earlier instances are delivered, and it blocks later ones (α = 1 in the paper).
 * The configuration of an instance therefore depends only on the earlier log entries (invariant `configuration-follows-the-log`).
 */
export class Membership {
  private members: Members;
  private configuration_: Configuration;
  /**
   * Whether this replica is still joining the group, and so must not campaign. A new replica starts with a configuration received from the
   * group. It has joined once it has applied the log up to that configuration.
   */
  private joining: boolean;
  /** Last instance of the latest installed snapshot, or 0 if there is none. */
  private snapshotThrough: Instance = 0;
  private awaitsRebuild_ = false;

  constructor(
    private readonly self: ReplicaId,
    options: Pick<ReplicaOptions, 'members' | 'configuration' | 'joining'>,
  ) {
    this.configuration_ =
      options.configuration ?? initialConfiguration(options.members.map((replicaId) => ({ replicaId })));
    this.joining = options.joining ?? false;
    this.members = this.membersOf(this.configuration_);
    invariant(this.members.has(self), 'replica-is-a-member', () => `${self} of ${this.members.voterIds.join()}`);
  }

  get current(): Members {
    return this.members;
  }

  get configuration(): Configuration {
    return this.configuration_;
  }

  get version(): number {
    return this.configuration_.version;
  }

  /** Whether the group has marked this replica's state as wrong, and no snapshot has replaced the state yet. */
  get awaitsRebuild(): boolean {
    return this.awaitsRebuild_;
  }

  /** Whether this replica is eligible for leadership. Its own log must list it as a voter. */
  get mayLead(): boolean {
    return !this.joining && !this.awaitsRebuild_ && this.members.isVoter(this.self);
  }

  /**
   * Reports whether to accept messages from a replica. Rejects only replicas that were removed. An unknown id is accepted, because it may
   * belong to a new member.
   */
  acceptsFrom(id: ReplicaId): boolean {
    return this.members.has(id) || id > this.configuration_.highestId;
  }

  /** Handles a delivered value. If the value is a configuration change, the new configuration applies from the next instance on. */
  delivered(instance: Instance, value: Value): void {
    const next = changeIn(value);
    if (next === undefined) return;
    if (next.version <= this.version) {
      if (next.version === this.version) this.joining = false;
      return;
    }
    invariant(
      next.version === this.version + 1,
      'configuration-follows-the-log',
      () => `${next.version} after ${this.version}`,
    );
    invariant(
      mayFollow(next, this.configuration_),
      'adjacent-quorums-overlap',
      () => `instance ${instance}: ${JSON.stringify(this.configuration_)} to ${JSON.stringify(next)}`,
    );
    this.configuration_ = next;
    this.joining = false;
    this.members = this.membersOf(next);
    this.checkRebuild();
  }

  /** Records the last instance of the latest installed snapshot. */
  holdsSnapshot(through: Instance): void {
    this.snapshotThrough = through;
    this.checkRebuild();
  }

  /** Adopts the configuration of an installed snapshot, unless this replica already has a newer one. */
  installed(configuration: Configuration): void {
    invariant(
      this.joining || configuration.version >= this.version,
      'configuration-follows-the-log',
      () => `a snapshot of ${configuration.version} over ${this.version}`,
    );
    if (configuration.version < this.version) return;
    this.configuration_ = configuration;
    this.joining = false;
    this.members = this.membersOf(configuration);
  }

  private checkRebuild(): void {
    const own = this.configuration_.members.find(({ replicaId }) => replicaId === this.self);
    this.awaitsRebuild_ = this.snapshotThrough <= (own?.rebuildAfter ?? -1);
  }

  private membersOf(configuration: Configuration): Members {
    const all = configuration.members.map(({ replicaId }) => replicaId);
    const voting = voters(configuration);
    return new Members(
      this.self,
      voting,
      all.filter((id) => !voting.includes(id)),
      { before: oldVoters(configuration), after: newVoters(configuration) },
    );
  }
}
