import type { Instance, ReplicaId } from './ballot';
import type { Value } from './messages';

/** Fields of a member that the Paxos protocol needs. Hosts can add more. */
export interface ConfiguredMember {
  readonly replicaId: ReplicaId;
  /** Whether the member is a learner. A learner receives all values but never votes. */
  readonly learner: boolean;
  /**
   * Change of this voter in a joint configuration. Absent for all other members.
   * - `promoted`: votes only among the new voters.
   * - `demoted`: votes only among the old voters, and then becomes a learner.
   * - `removed`: votes only among the old voters, and then leaves the group.
   */
  readonly joint?: 'promoted' | 'demoted' | 'removed';
  /**
   * Marks the member's state as wrong. The member keeps voting, because votes depend only on its log. But it neither delivers nor leads
   * until it has installed a snapshot that is newer than this instance (invariant `wrong-state-never-leads`).
   */
  readonly rebuildAfter?: Instance;
}

/** Group membership. Each configuration governs the log instances up to the next configuration change. */
export interface Configuration<M extends ConfiguredMember = ConfiguredMember> {
  /** Number of configuration changes since the initial configuration. */
  readonly version: number;
  readonly members: readonly M[];
  /**
   * Highest replica id ever assigned in this group. Each new member gets a higher id, so the id of a removed replica is never used again
   * (invariant `replica-id-never-reused`).
   */
  readonly highestId: ReplicaId;
}

/** Prefix that marks a command as a configuration change. Client commands never start with a zero byte. */
const TAG = Uint8Array.of(0x00, 0x63, 0x66, 0x67);

/** Returns the initial configuration of a group. All its members are voters. */
export function initialConfiguration<M extends { readonly replicaId: ReplicaId }>(
  members: readonly M[],
): Configuration<M & ConfiguredMember> {
  return {
    version: 0,
    members: members.map((member) => ({ ...member, learner: false })),
    highestId: Math.max(...members.map(({ replicaId }) => replicaId)),
  };
}

/**
 * Encodes a configuration change as a value for the log. The value contains the whole new configuration, so that readers need not know the
 * previous one.
 */
export function changeTo(configuration: Configuration): Value {
  const text = new TextEncoder().encode(JSON.stringify(configuration));
  const command = new Uint8Array(TAG.length + text.length);
  command.set(TAG);
  command.set(text, TAG.length);
  return [command];
}

/** Returns the new configuration if a value is a configuration change, and otherwise `undefined`. */
export function changeIn<M extends ConfiguredMember = ConfiguredMember>(value: Value): Configuration<M> | undefined {
  if (value.length !== 1) return undefined;
  const [command] = value;
  if (command === undefined || !TAG.every((byte, index) => command[index] === byte)) return undefined;
  return JSON.parse(new TextDecoder().decode(command.subarray(TAG.length))) as Configuration<M>;
}

/**
 * Reports whether the configuration `next` may directly follow `current`. Every quorum of one must overlap every quorum of the other
 * (invariant `adjacent-quorums-overlap`). Decision 0010 has the proof.
 */
export function mayFollow(next: Configuration, current: Configuration): boolean {
  const before = new Set(current.members.map(({ replicaId }) => replicaId));
  const ids = new Set(next.members.map(({ replicaId }) => replicaId));
  const fresh = next.members.filter(({ replicaId }) => !before.has(replicaId));
  return (
    next.version === current.version + 1 &&
    ids.size === next.members.length &&
    next.members.every(({ learner, joint }) => !learner || joint === undefined) &&
    newVoters(next).length > 0 &&
    quorumsOverlap(next, current) &&
    fresh.every(({ replicaId }) => replicaId > current.highestId && replicaId <= next.highestId) &&
    next.highestId >= current.highestId
  );
}

/** Reports whether a change is one of the three safe kinds: it enters a joint configuration, leaves one, or changes at most one voter. */
function quorumsOverlap(next: Configuration, current: Configuration): boolean {
  if (isJoint(current)) return !isJoint(next) && differenceCount(voters(next), newVoters(current)) === 0;
  if (isJoint(next)) return differenceCount(oldVoters(next), voters(current)) === 0;
  return differenceCount(voters(next), voters(current)) <= 1;
}

function differenceCount(a: readonly ReplicaId[], b: readonly ReplicaId[]): number {
  return a.filter((id) => !b.includes(id)).length + b.filter((id) => !a.includes(id)).length;
}

/**
 * Reports whether a configuration is joint: a quorum needs a majority of the old voters and a majority of the new voters.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", §4.3 (Raft).
 */
export function isJoint({ members }: Configuration): boolean {
  return members.some(({ joint }) => joint !== undefined);
}

/** Returns the configuration that follows a joint configuration. Only the new voters vote in it. */
export function afterJoint<M extends ConfiguredMember>(configuration: Configuration<M>): Configuration<M> {
  const members = configuration.members
    .filter(({ joint }) => joint !== 'removed')
    .map(({ joint, ...member }) => ({ ...member, learner: member.learner || joint === 'demoted' }) as M);
  return { version: configuration.version + 1, members, highestId: configuration.highestId };
}

/** Returns the ids of all members that vote. In a joint configuration, these are the old and the new voters. */
export function voters({ members }: Configuration): ReplicaId[] {
  return members.filter(({ learner }) => !learner).map(({ replicaId }) => replicaId);
}

/** Returns the voters from before a joint configuration. For any other configuration, returns all voters. */
export function oldVoters({ members }: Configuration): ReplicaId[] {
  return members.filter(({ learner, joint }) => !learner && joint !== 'promoted').map(({ replicaId }) => replicaId);
}

/** Returns the voters that remain after a joint configuration. For any other configuration, returns all voters. */
export function newVoters({ members }: Configuration): ReplicaId[] {
  return members
    .filter(({ learner, joint }) => !learner && (joint === undefined || joint === 'promoted'))
    .map(({ replicaId }) => replicaId);
}

/** Reports whether the members that satisfy `counts` form a quorum. */
export function hasQuorum<M extends ConfiguredMember>(
  configuration: Configuration<M>,
  counts: (member: M) => boolean,
): boolean {
  const counted = configuration.members.filter(counts).map(({ replicaId }) => replicaId);
  return [oldVoters(configuration), newVoters(configuration)].every(
    (ids) => 2 * ids.filter((id) => counted.includes(id)).length > ids.length,
  );
}
