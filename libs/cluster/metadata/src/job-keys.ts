import * as z from 'zod';
import { address, codec, type MetadataCodec, name, reserved } from './metadata';

/** Keys and prefixes of the MapReduce masters. */
export const jobKeys = {
  /** Prefix of all keys below. */
  all: reserved('jobs/'),
  /** Prefix of `epoch` and `leader`. */
  election: reserved('jobs/election/'),
  /** Key that each new leader writes once. The key's version is the current epoch. */
  epoch: reserved('jobs/election/epoch'),
  /** Key of the `LeaderRecord`, under the leader's lease. */
  leader: reserved('jobs/election/leader'),
  /** Key that each transaction of the journal writes. The key's version counts these transactions. */
  sequence: reserved('jobs/sequence'),
  /** Prefix of the journal's entries. */
  journal: reserved('jobs/journal/'),
} as const;

/** Identity of the leading MapReduce master. */
export interface LeaderRecord {
  readonly nodeId: string;
  /** Random id of the master's data folder. */
  readonly incarnation: string;
  readonly address: string;
}

export const leaderCodec: MetadataCodec<LeaderRecord> = codec(z.object({ nodeId: name, incarnation: name, address }));
