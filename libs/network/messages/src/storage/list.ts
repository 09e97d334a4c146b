import { ByteReader, ByteWriter } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { leadsFromWire, leadsToWire, type ShardLead } from './attestation';
import type { storageV1 } from '../gen/types';
import type { Row } from '../rows/row';
import type { Epochs } from '../ranges/span';
import { wireInt64 } from '../protobuf/wire-int64';

/** Request for the first rows of a range at several shards of one node. The node must lead `shard`. */
export interface ListRequest extends Epochs {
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
  /** Whether to add the definition of the collection in which the range begins, and the records that its index entries name. */
  readonly withLinked?: true | undefined;
  /** Whether the client asks an attester for each shard. */
  readonly attested?: true | undefined;
}

/** Rows of several shards, merged in the direction of the request. */
export interface ListResult {
  readonly rows: readonly Row[];
  /** Rows that `withLinked` asks for. The shard may leave out any of them. */
  readonly linked?: readonly Row[] | undefined;
  /** First key of the next page; undefined after the last page. Even a page without rows can have a next page. */
  readonly resume: Buffer | undefined;
  /** Whether the page has ended early, after many keys that are newer than its timestamp. */
  readonly behind?: true | undefined;
  /** Shards that the node has not read, because it does not lead them. */
  readonly skippedShards: readonly ShardId[];
  /** Leaders that the client must confirm before it uses the answer. */
  readonly leads?: readonly ShardLead[] | undefined;
}

export function listToWire(request: ListRequest): storageV1.ListRequest {
  const { otherShards, readTs, withLinked = false, attested = false } = request;
  return { ...request, otherShards: [...otherShards], readTs: wireInt64(readTs), withLinked, attested };
}

export function listFromWire(message: storageV1.ListRequest__Output): ListRequest {
  const { readTs, withLinked, attested } = message;
  return { ...message, readTs: BigInt(readTs), withLinked: withLinked || undefined, attested: attested || undefined };
}

export function listedToWire({ rows, resume, skippedShards, leads, linked, behind }: ListResult): storageV1.ListResult {
  return {
    rows: rowsToWire(rows),
    ...(linked && { linked: rowsToWire(linked) }),
    ...(resume && { resume }),
    ...(behind && { behind }),
    skippedShards: [...skippedShards],
    ...leadsToWire(leads),
  };
}

export function listedFromWire({
  rows,
  resume,
  skippedShards,
  leads,
  linked,
  behind,
}: storageV1.ListResult__Output): ListResult {
  return {
    rows: rowsFromWire(rows),
    ...(linked.length > 0 && { linked: rowsFromWire(linked) }),
    resume: resume.length === 0 ? undefined : resume,
    ...(behind && { behind }),
    skippedShards,
    ...leadsFromWire(leads),
  };
}

function rowsToWire(rows: readonly Row[]): Buffer {
  const to = new ByteWriter();
  for (const { key, value, version, deadline = 0n } of rows) to.blob(key).blob(value).int64(version).int64(deadline);
  return to.finish();
}

function rowsFromWire(packed: Buffer): Row[] {
  const from = new ByteReader(packed, 'page of a list');
  const rows: Row[] = [];
  while (!from.isAtEnd)
    rows.push({ key: from.blob(), value: from.blob(), version: from.int64(), deadline: from.int64() || undefined });
  return rows;
}
