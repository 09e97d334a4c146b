import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { leadsFromWire, leadsToWire, type ShardLead } from './attestation';
import type { storageV1 } from './gen/types';
import { wireInt64 } from './wire-int64';

/** Request for one step of a query. The leader of `shard` runs it, and fetches the rows of other shards itself. */
export interface QueryRequest {
  readonly shard: ShardId;
  readonly collection: string;
  readonly readTs: Timestamp;
  /** Step as @synod/records encodes it. */
  readonly step: string;
  /** Whether to leave out expired records whose deletion is late. */
  readonly hidesOverdue: boolean;
  /** Whether the client asks an attester. */
  readonly attested?: true | undefined;
}

export interface QueryResult {
  /** Result as @synod/records encodes it. */
  readonly result: Buffer;
  /** Leaders that the client must confirm before it uses the answer. */
  readonly leads?: readonly ShardLead[] | undefined;
}

export function queryToWire({
  shard,
  collection,
  readTs,
  step,
  hidesOverdue,
  attested,
}: QueryRequest): storageV1.QueryRequest {
  return { shard, collection, readTs: wireInt64(readTs), step, hidesOverdue, attested: attested ?? false };
}

export function queryFromWire(message: storageV1.QueryRequest__Output): QueryRequest {
  return { ...message, readTs: BigInt(message.readTs), attested: message.attested || undefined };
}

export function queriedToWire({ result, leads }: QueryResult): storageV1.QueryResult {
  return { result, ...leadsToWire(leads) };
}

export function queriedFromWire({ result, leads }: storageV1.QueryResult__Output): QueryResult {
  return { result, ...leadsFromWire(leads) };
}
