import { isUtf8 } from 'node:buffer';
import { integerFromWire, KEY_BYTES_MAX, type storeV1 } from '@synod/messages';
import type { Entry, StoreTransaction } from '@synod/sdk';
import { expiryToWire, invalid, PAGE_BYTES_MAX, pageLimitOf, type Plan, type Step, ttlOf } from './plan';
import type { CallRights } from './rights';

/** Size of an entry on the wire, without its key and its value. */
const ENTRY_BYTES = 40;
/** Number of times that a listed entry counts in the port's budget. It is in memory as a row, and as bytes and text. */
const ENTRY_COPIES = 3;

export function getStep(key: string, rights: CallRights): Step {
  rights.checkKey('read', key);
  return {
    writes: false,
    prefetch: (tx) => sizeOf(tx, key),
    run: async (tx) => {
      const entry = await tx.getEntry(key);
      return entry === undefined ? {} : { entry: entryToWire(entry) };
    },
  };
}

export function putStep({ key, value: kind, ttlMs, ...values }: storeV1.Put__Output, rights: CallRights): Step {
  rights.checkKey('write', key);
  const value = kind && values[kind];
  if (value === undefined) throw invalid('put needs one of text and bytes');
  return writing((tx) => tx.put(key, value, { ttlMs: ttlOf(ttlMs) }));
}

export function deleteStep(key: string, rights: CallRights): Step {
  rights.checkKey('write', key);
  return writing((tx) => tx.delete(key));
}

export function incrementStep({ key, by, ttlMs }: storeV1.Increment__Output, rights: CallRights): Step {
  // A failed increment reveals something about the value.
  rights.checkKey('write', key);
  rights.checkKey('read', key);
  return writing((tx) => tx.increment(key, integerFromWire(by ?? 1, 'by'), { ttlMs: ttlOf(ttlMs) }));
}

export function keyCondition(key: string, condition: storeV1.Condition__Output, rights: CallRights): Step<boolean> {
  rights.checkKey('read', key);
  const { test, exists, version = '', equals = '' } = condition;
  if (test === undefined || test === 'matches') throw invalid('a key needs one of exists, version and equals');
  return {
    writes: false,
    prefetch: (tx) => sizeOf(tx, key),
    run: async (tx) => {
      const entry = await tx.getEntry(key);
      if (test === 'exists') return exists === (entry !== undefined);
      if (entry === undefined) return false;
      return test === 'version' ? entry.version === BigInt(version) : Buffer.from(equals).equals(entry.bytes);
    },
  };
}

export function listKeys(request: storeV1.ListKeysRequest__Output, rights: CallRights): Plan<storeV1.ListKeysResponse> {
  const { prefix, reverse, after } = request;
  rights.checkPrefix(prefix);
  const prefixBytes = rights.namespace.keys.add(Buffer.from(prefix)).length;
  if (prefixBytes > KEY_BYTES_MAX)
    throw invalid(`prefix has ${prefixBytes} bytes with its namespace: keys have at most ${KEY_BYTES_MAX}`);
  const limit = pageLimitOf(request.limit);
  return async (call) => {
    const page = call.synod.kv.entries({ prefix }, { limit, reverse, after, metadata: true, ...call.limits() });
    const entries: storeV1.Entry[] = [];
    let bytes = 0;
    for await (const entry of page) {
      entries.push(entryToWire(entry));
      bytes += ENTRY_BYTES + entry.keyBytes.length + entry.bytes.length;
      call.reserve(ENTRY_COPIES * bytes);
      if (bytes >= PAGE_BYTES_MAX) break;
    }
    return { entries, cursor: page.cursor ?? '' };
  };
}

function writing(write: (tx: StoreTransaction) => void): Step {
  return {
    writes: true,
    run: (tx) => {
      write(tx);
      return {};
    },
  };
}

async function sizeOf(tx: StoreTransaction, key: string): Promise<number> {
  return (await tx.getBytes(key))?.length ?? 0;
}

function entryToWire({ key, keyBytes, value, bytes, version, expiresAt }: Entry): storeV1.Entry {
  return {
    ...(isUtf8(keyBytes) ? { key } : { keyBytes }),
    ...(isUtf8(bytes) ? { text: value } : { bytes }),
    version: String(version),
    ...expiryToWire(expiresAt),
  };
}
