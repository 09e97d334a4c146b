import { serviceDefinition } from '@synod/messages';

/** Path and encoded request of a unary call. */
export interface PreparedCall {
  readonly path: string;
  readonly body: Buffer;
}

export const VALUE_BYTES = 100;

const kv = serviceDefinition('etcdserverpb.KV');

export function putCall(key: string): PreparedCall {
  const value = Buffer.alloc(VALUE_BYTES, 'v');
  return { path: kv.Put.path, body: framed(kv.Put.requestSerialize({ key: Buffer.from(key), value })) };
}

/**
 * Encodes a `Range` call for one key.
 * @param serializable true to read the member's local state without contacting a quorum
 */
export function rangeCall(key: string, serializable: boolean): PreparedCall {
  return { path: kv.Range.path, body: framed(kv.Range.requestSerialize({ key: Buffer.from(key), serializable })) };
}

/** Returns a transaction that puts `count` keys, numbered from `first`. */
export function fillCall(first: number, count: number): PreparedCall {
  const value = Buffer.alloc(VALUE_BYTES, 'v');
  const success = Array.from({ length: count }, (_, index) => ({
    requestPut: { key: Buffer.from(`fill/${String(first + index).padStart(9, '0')}`), value },
  }));
  return { path: kv.Txn.path, body: framed(kv.Txn.requestSerialize({ success })) };
}

/** Adds the length prefix of gRPC over HTTP/2: one byte for "not compressed", four bytes for the size. */
export function framed(message: Buffer): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}
