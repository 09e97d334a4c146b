import type { ShardId } from '@synod/two-phase-commit';
import type { storageV1 } from './gen/types';

/** Paxos ballot. Ballots are ordered by round, then by replica. */
interface Ballot {
  readonly round: number;
  readonly replica: number;
}

/** Leadership under which a shard has answered a read without asking its followers. */
export interface Lead extends Ballot {
  /** Replicas of which each forms a quorum with the leader. */
  readonly attesters: readonly number[];
}

/** Highest ballot that a replica has promised. */
export interface Attestation extends Ballot {
  readonly shard: ShardId;
  /** Id of the replica. */
  readonly attester: number;
}

/** Reports whether the leader and the attester form a quorum that had promised no higher ballot when they were asked. */
export function confirms({ attester, round, replica }: Attestation, lead: Lead): boolean {
  return lead.attesters.includes(attester) && (round - lead.round || replica - lead.replica) <= 0;
}

export function leadToWire(lead: Lead | undefined): { lead?: storageV1.Lead } {
  return lead === undefined ? {} : { lead: { ...lead, attesters: [...lead.attesters] } };
}

export function leadFromWire({ lead }: storageV1.ReadResult__Output): { lead?: Lead } {
  return lead === null ? {} : { lead: { ...lead, round: Number(lead.round) } };
}

export function attestationFromWire(attestation: storageV1.Attestation__Output): Attestation {
  return { ...attestation, round: Number(attestation.round) };
}
