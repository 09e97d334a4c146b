import { ByteReader, ByteWriter } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { storageV1 } from './gen/types';
import type { Row } from './row';
import { wireInt64 } from './wire-int64';

/** Request for the first rows of a range at several shards of one node. The node must lead `shard`. */
export interface ListRequest {
  readonly shard: ShardId;
  /** Further shards, which the node reads if it leads them. */
  readonly otherShards: readonly ShardId[];
  readonly start: Buffer;
  /** End of the range, excluded; empty for no end. */
  readonly end: Buffer;
  readonly limit: number;
  readonly readTs: Timestamp;
  readonly reverse: boolean;
  /** Whether to return empty values. */
  readonly keysOnly: boolean;
}

/** Rows of several shards, merged in the direction of the request. */
export interface ListResult {
  readonly rows: readonly Row[];
  /** First key of the next page; undefined after the last page. Even a page without rows can have a next page. */
  readonly resume: Buffer | undefined;
  /** Shards that the node has not read, because it does not lead them. */
  readonly skippedShards: readonly ShardId[];
}

export function listToWire(request: ListRequest): storageV1.ListRequest {
  const { shard, otherShards, start, end, limit, readTs, reverse, keysOnly } = request;
  return { shard, otherShards: [...otherShards], start, end, limit, readTs: wireInt64(readTs), reverse, keysOnly };
}

export function listFromWire(message: storageV1.ListRequest__Output): ListRequest {
  const { shard, otherShards, start, end, limit, readTs, reverse, keysOnly } = message;
  return { shard, otherShards, start, end, limit, readTs: BigInt(readTs), reverse, keysOnly };
}

export function listedToWire({ rows, resume, skippedShards }: ListResult): storageV1.ListResult {
  const to = new ByteWriter();
  for (const { key, value, version, deadline = 0n } of rows) to.blob(key).blob(value).int64(version).int64(deadline);
  return { rows: to.finish(), ...(resume && { resume }), skippedShards: [...skippedShards] };
}

export function listedFromWire({ rows: packed, resume, skippedShards }: storageV1.ListResult__Output): ListResult {
  const from = new ByteReader(packed, 'page of a list');
  const rows: Row[] = [];
  while (!from.isAtEnd)
    rows.push({ key: from.blob(), value: from.blob(), version: from.int64(), deadline: from.int64() || undefined });
  return { rows, resume: resume.length === 0 ? undefined : resume, skippedShards };
}
