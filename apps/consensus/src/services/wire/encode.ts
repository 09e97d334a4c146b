import { type etcdserverpb, messageCodec, type mvccpb, wireInt64, withEncoded } from '@synod/messages';
import type { Work } from '@synod/runtime';
import type { KeyValue, Revision } from '../../state/requests';
import type { DeleteRangeResult, OperationResult, PutResult, RangeResult, TxnResult } from '../../state/results';
import type { WatchedEvent } from '../../watch/watch-hub';
import type { WatchStreamResponse } from '../../watch/watch-stream';

// This file converts the types of `state/` to etcd's messages.

/** Factory for response headers. A header contains the cluster id, the member id and the given revision. */
export type MakeHeader = (revision: Revision) => etcdserverpb.ResponseHeader;

export const ALARM_NAMES = { none: 'NONE', 'no-space': 'NOSPACE', corrupt: 'CORRUPT' } as const;

/** Number of entries, and size of their values, that one slice encodes. */
const SLICE_ENTRIES = 1_024;
const SLICE_BYTES = 1 << 20;
/** Encodings of batches of events. Equal watches receive the same batch. */
const encodedEvents = new WeakMap<readonly WatchedEvent[], Buffer>();

export function encodeEntry(entry: KeyValue): mvccpb.KeyValue {
  return {
    key: entry.key,
    value: entry.value,
    createRevision: wireInt64(entry.createRevision),
    modRevision: wireInt64(entry.modRevision),
    version: wireInt64(entry.version),
    lease: wireInt64(entry.lease),
  };
}

export function encodeRange(result: RangeResult, header: MakeHeader): etcdserverpb.RangeResponse {
  return {
    header: header(result.revision),
    kvs: result.entries.map(encodeEntry),
    more: result.more,
    count: wireInt64(result.count),
  };
}

/** Converts the result of a range to a top-level message. Encodes the entries of a long result ahead, as long work. */
export async function encodeRangeInSlices(
  result: RangeResult,
  header: MakeHeader,
  work: Work,
): Promise<etcdserverpb.RangeResponse> {
  const { entries } = result;
  if (sliceEnd(entries, 0) === entries.length) return encodeRange(result, header);
  const pieces: Buffer[] = [];
  for (let from = 0, end; from < entries.length; from = end) {
    await work.slice('long');
    end = sliceEnd(entries, from);
    const kvs = entries.slice(from, end).map(encodeEntry);
    pieces.push(messageCodec('etcdserverpb.RangeResponse').encode({ kvs }));
  }
  return withEncoded(encodeRange({ ...result, entries: [] }, header), pieces);
}

function sliceEnd(entries: RangeResult['entries'], from: number): number {
  const last = Math.min(entries.length, from + SLICE_ENTRIES);
  let end = from;
  for (let bytes = 0; end < last && bytes < SLICE_BYTES; end++) bytes += entries[end]?.value.length ?? 0;
  return end;
}

export function encodePut(result: PutResult, header: MakeHeader): etcdserverpb.PutResponse {
  const response = { header: header(result.revision) };
  return result.previous === undefined ? response : { ...response, prevKv: encodeEntry(result.previous) };
}

export function encodeDeleteRange(result: DeleteRangeResult, header: MakeHeader): etcdserverpb.DeleteRangeResponse {
  return {
    header: header(result.revision),
    deleted: result.deleted.toString(),
    prevKvs: result.previous.map(encodeEntry),
  };
}

export function encodeTxn(result: TxnResult, header: MakeHeader): etcdserverpb.TxnResponse {
  return {
    header: header(result.revision),
    succeeded: result.succeeded,
    responses: result.responses.map(encodeOperation),
  };
}

/** Converts the result of an operation inside a transaction. The header of such a result contains only the revision, as in etcd. */
function encodeOperation(result: OperationResult): etcdserverpb.ResponseOp {
  const header: MakeHeader = (revision) => ({ revision: revision.toString() });
  switch (result.kind) {
    case 'range':
      return { responseRange: encodeRange(result, header) };
    case 'put':
      return { responsePut: encodePut(result, header) };
    case 'delete-range':
      return { responseDeleteRange: encodeDeleteRange(result, header) };
    case 'txn':
      // The header of a nested transaction is empty, as in etcd.
      return { responseTxn: { ...encodeTxn(result, header), header: {} } };
  }
}

export function encodeWatch(response: WatchStreamResponse, header: MakeHeader): etcdserverpb.WatchResponse {
  const { watchId, revision, created, canceled, cancelReason, compactRevision, fragment, events = [] } = response;
  const message = {
    header: header(revision),
    watchId: watchId.toString(),
    created: created === true,
    canceled: canceled === true,
    cancelReason: cancelReason ?? '',
    compactRevision: (compactRevision ?? 0n).toString(),
    fragment: fragment === true,
    events: events.length > 1 ? [] : events.map(encodeEvent),
  };
  if (events.length <= 1) return message;
  const encoded =
    encodedEvents.get(events) ?? messageCodec('etcdserverpb.WatchResponse').encode({ events: events.map(encodeEvent) });
  encodedEvents.set(events, encoded);
  return withEncoded(message, [encoded]);
}

function encodeEvent({ type, entry, previous }: WatchedEvent): mvccpb.Event {
  // The event of a deletion contains only the key and the revision of the deletion, as in etcd.
  const kv = type === 'put' ? encodeEntry(entry) : { key: entry.key, modRevision: entry.modRevision.toString() };
  const event = { type: type === 'put' ? ('PUT' as const) : ('DELETE' as const), kv };
  return previous === undefined ? event : { ...event, prevKv: encodeEntry(previous) };
}
