import type { ReplicaId } from './ballot';
import type { Value } from './messages';

/** Fields of a member that the Paxos protocol needs. Hosts can add more. */
export interface ConfiguredMember {
  readonly replicaId: ReplicaId;
  /** Whether the member is a learner. A learner receives all values but never votes. */
  readonly learner: boolean;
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
  const [command] = value;
  if (command === undefined || value.length > 1 || !TAG.every((byte, index) => command[index] === byte))
    return undefined;
  return JSON.parse(new TextDecoder().decode(command.subarray(TAG.length))) as Configuration<M>;
}

/**
 * Reports whether the configuration `next` may directly follow `current`. Their voters may differ by at most one member, so that old and
 * new quorums always overlap (invariant `one-voter-at-a-time`). Decision 0010 has the proof.
 */
export function mayFollow(next: Configuration, current: Configuration): boolean {
  const before = new Map(current.members.map((member) => [member.replicaId, member]));
  const ids = new Set(next.members.map(({ replicaId }) => replicaId));
  const fresh = next.members.filter(({ replicaId }) => !before.has(replicaId));
  const gained = voters(next).filter((id) => before.get(id)?.learner !== false);
  const lost = voters(current).filter((id) => !voters(next).includes(id));
  return (
    next.version === current.version + 1 &&
    ids.size === next.members.length &&
    voters(next).length > 0 &&
    gained.length + lost.length <= 1 &&
    fresh.every(({ replicaId }) => replicaId > current.highestId && replicaId <= next.highestId) &&
    next.highestId >= current.highestId
  );
}

export function voters({ members }: Configuration): ReplicaId[] {
  return members.filter(({ learner }) => !learner).map(({ replicaId }) => replicaId);
}
