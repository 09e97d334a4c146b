import type { ShardId } from '@synod/two-phase-commit';
import { readMessages } from './direct-codec';
import type { storageV1 } from './gen/types';
import type { WireReader } from './wire-reader';
import type { WireWriter } from './wire-writer';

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

// Hand-written codecs. The field numbers come from protos/synod/storage/v1/storage.proto.

export function writeLead(writer: WireWriter, { round, replica, attesters }: Lead): void {
  writer.number(1, round).number(2, replica).packed(3, attesters);
}

export function readLead(from: WireReader): Lead {
  return { round: Number(from.bigint(1)), replica: from.number(2) >>> 0, attesters: from.packed(3) };
}

export function writeAttestation(writer: WireWriter, { shard, attester, round, replica }: Attestation): void {
  writer.number(1, shard).number(2, attester).number(3, round).number(4, replica);
}

export function readAttestations(reader: WireReader): Attestation[] | undefined {
  return readMessages(reader, (from) => ({
    shard: from.number(1) >>> 0,
    attester: from.number(2) >>> 0,
    round: Number(from.bigint(3)),
    replica: from.number(4) >>> 0,
  }));
}
