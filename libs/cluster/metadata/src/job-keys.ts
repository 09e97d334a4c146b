import * as z from 'zod';
import { address, codec, type MetadataCodec, name, reserved } from './metadata';

/** Keys and prefixes of the MapReduce masters. */
export const jobKeys = {
  /** Common prefix of all the other keys in this object. */
  all: reserved('jobs/'),
  /** Prefix of `epoch` and `leader`. */
  election: reserved('jobs/election/'),
  /** Key that each new leader writes once. The key's version is the current epoch. */
  epoch: reserved('jobs/election/epoch'),
  /** Key that stores the `LeaderRecord`. It is attached to the leader's lease. */
  leader: reserved('jobs/election/leader'),
  /** Counter key of the journal. Every journal transaction writes this key, so the key's version is the number of transactions. */
  sequence: reserved('jobs/sequence'),
  /** Prefix of the journal's entries. */
  journal: reserved('jobs/journal/'),
  /** Prefix of the journal's entries about unfinished jobs. Each unfinished pipeline has a mark there too. */
  running: reserved('jobs/journal/scheduler/running/'),
  /** Mark of a journal whose entries have the seal of the cluster's account. */
  sealed: reserved('jobs/journal/sealed'),
} as const;

/** Identity of the leading MapReduce master. */
export interface LeaderRecord {
  readonly nodeId: string;
  /** Random id of the master's data folder. */
  readonly incarnation: string;
  readonly address: string;
  /** True while the master holds a long lease, because it has been slow. */
  readonly slow?: boolean | undefined;
}

export const leaderCodec: MetadataCodec<LeaderRecord> = codec(
  z.object({ nodeId: name, incarnation: name, address, slow: z.boolean().optional() }),
);
