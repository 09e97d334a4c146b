import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { leadsFromWire, leadsToWire, type ShardLead } from './attestation';
import type { storageV1 } from '../gen/types';
import { wireInt64 } from '../protobuf/wire-int64';

/** Request for one step of a query. The leader of `shard` runs it, and fetches the rows of other shards itself. */
export interface QueryRequest {
  readonly shard: ShardId;
  readonly collection: string;
  readonly readTs: Timestamp;
  /** Whether the leader chooses the snapshot. `readTs` is then 0, or the least timestamp to choose. */
  readonly newest?: true | undefined;
  /** Step as @synod/records encodes it. */
  readonly step: string;
  /** Records that the node examines for a step that runs at the sender, as @synod/records encodes them. */
  readonly batch?: Buffer | undefined;
  /** Further shards of the batch. */
  readonly otherShards?: readonly ShardId[] | undefined;
  /** Whether to leave out expired records whose deletion is late. */
  readonly hidesOverdue: boolean;
  /** Whether the client asks an attester. */
  readonly attested?: true | undefined;
}

export interface QueryResult {
  /** Result as @synod/records encodes it. */
  readonly result: Buffer;
  /** Timestamp of the snapshot that the leader has chosen, if further steps may read it. */
  readonly readTs?: Timestamp | undefined;
  /** Leaders that the client must confirm before it uses the answer. */
  readonly leads?: readonly ShardLead[] | undefined;
}

export function queryToWire({
  shard,
  collection,
  readTs,
  newest,
  step,
  batch,
  otherShards = [],
  hidesOverdue,
  attested,
}: QueryRequest): storageV1.QueryRequest {
  return {
    shard,
    collection,
    readTs: wireInt64(readTs),
    step,
    hidesOverdue,
    newest: newest ?? false,
    attested: attested ?? false,
    ...(batch && { batch, otherShards: [...otherShards] }),
  };
}

export function queryFromWire(message: storageV1.QueryRequest__Output): QueryRequest {
  const { shard, collection, step, hidesOverdue } = message;
  const [newest, attested] = [message.newest || undefined, message.attested || undefined];
  const request = { shard, collection, readTs: BigInt(message.readTs), step, hidesOverdue, newest, attested };
  return message.batch.length === 0 ? request : { ...request, batch: message.batch, otherShards: message.otherShards };
}

export function queriedToWire({ result, readTs, leads }: QueryResult): storageV1.QueryResult {
  return { result, readTs: wireInt64(readTs ?? 0n), ...leadsToWire(leads) };
}

export function queriedFromWire({ result, readTs, leads }: storageV1.QueryResult__Output): QueryResult {
  return { result, readTs: BigInt(readTs) || undefined, leads: leadsFromWire(leads).leads };
}
