import { ByteReader, ByteWriter } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { storageV1 } from '../gen/types';

/** Paxos ballot. Ballots are ordered by round, then by replica. */
interface Ballot {
  readonly round: number;
  readonly replica: number;
}

/** Leadership under which a leader has answered without asking its followers. */
export interface Lead extends Ballot {
  /** Replicas of which each forms a quorum with the leader. */
  readonly attesters: readonly number[];
}

/** `Lead` of one of the shards that an answer covers. */
export interface ShardLead extends Lead {
  readonly shard: ShardId;
}

/** Highest ballot that a replica has promised. */
export interface Promised extends Ballot {
  /** Id of the replica. */
  readonly attester: number;
}

export interface Attestation extends Promised {
  readonly shard: ShardId;
}

/** Reports whether the leader and the attester form a quorum that had promised no higher ballot when they were asked. */
export function confirms({ attester, round, replica }: Promised, lead: Lead): boolean {
  return lead.attesters.includes(attester) && (round - lead.round || replica - lead.replica) <= 0;
}

export function leadToWire(lead: Lead | undefined): { lead?: storageV1.Lead } {
  return lead === undefined ? {} : { lead: { ...lead, attesters: [...lead.attesters] } };
}

export function leadFromWire({ lead }: storageV1.ReadResult__Output): { lead?: Lead } {
  return lead === null ? {} : { lead: withRound(lead) };
}

/** Converts the round of a decoded ballot into a number. */
export function withRound<T extends { readonly round: string }>(ballot: T): Omit<T, 'round'> & { round: number } {
  return { ...ballot, round: Number(ballot.round) };
}

export function leadsToWire(leads: readonly ShardLead[] | undefined): { leads?: Buffer } {
  if (leads === undefined || leads.length === 0) return {};
  const to = new ByteWriter();
  for (const { shard, round, replica, attesters } of leads) {
    to.varint(shard).varint(round).varint(replica).varint(attesters.length);
    for (const attester of attesters) to.varint(attester);
  }
  return { leads: to.finish() };
}

export function leadsFromWire(packed: Buffer): { leads?: ShardLead[] } {
  if (packed.length === 0) return {};
  const from = new ByteReader(packed, 'leads of an answer');
  const leads: ShardLead[] = [];
  while (!from.isAtEnd) {
    const attesters: number[] = [];
    leads.push({ shard: from.varint(), round: from.varint(), replica: from.varint(), attesters });
    for (let left = from.varint(); left > 0; left--) attesters.push(from.varint());
  }
  return { leads };
}
