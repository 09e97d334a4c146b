import { type etcdserverpb, rangeWith, serviceDefinition } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { prefixEnd, successor } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { readableText } from '@synod/service-kit';
import {
  type CountedPage,
  type KeyHistory,
  type Listing,
  PAGE_LEASES,
  PAGE_ROWS,
  pageOf,
  type RequestOf,
  type ResultOf,
  type WatchedRange,
} from '../api';
import { bytesOf, KEY_SHOWN_BYTES, shownKey, shownValue } from '../byte-text';
import type { Observer } from '../cluster/observer';
import { askEachNode } from './each-node';

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const WATCHERS = serviceDefinition('synod.consensus.v1.Watchers');

/** Single zero byte. In etcd's API, it is the lowest possible key; as a range end, it means that the range has no upper bound. */
const ZERO = Buffer.from([0]);
/** Limits on a key's history: the number of versions, the total bytes read, and the bytes shown per version. */
const HISTORY = { versionsMax: 20, readBytesMax: 2 << 20, shownBytes: 4_096 };
const LEASE_KEYS_SHOWN = 3;

export type Keys = Pick<Client, 'etcd' | 'namespace'>;

export async function listKeys(client: Keys, listing: Listing): Promise<ResultOf<'keys'>> {
  const { kvs, more } = await readKeys(client, listing, PAGE_ROWS);
  const last = kvs.at(-1)?.key;
  // A key can be larger than a request to the console. The next page then skips the keys that begin like the truncated key.
  const next = last && (last.length > KEY_SHOWN_BYTES ? prefixEnd(last.subarray(0, KEY_SHOWN_BYTES)) : successor(last));
  return {
    rows: kvs.map(({ key, version, modRevision, lease }) => {
      return { key: shownKey(key), version, revision: modRevision, lease: lease === '0' ? '' : hexOf(lease) };
    }),
    next: more && next !== undefined ? readableText(next) : undefined,
  };
}

/** Returns a key's versions, newest first. Finds each older version by reading the key at the revision just before the newer one. */
export async function keyHistory({ etcd, namespace }: Keys, text: string): Promise<KeyHistory> {
  namespace.coordination.checkKey(bytesOf(text), 'the key');
  const key = namespace.coordination.add(bytesOf(text));
  const versions: KeyHistory['versions'] = [];
  let [revision, readBytes] = [0n, 0];
  while (versions.length < HISTORY.versionsMax && readBytes < HISTORY.readBytesMax) {
    try {
      const [entry] = (await etcd.read(KV.Range, { key, revision: revision.toString() })).kvs;
      if (entry === undefined) return { versions };
      const { version, modRevision, value } = entry;
      versions.push({ version, revision: modRevision, value: shownValue(value, HISTORY.shownBytes) });
      if (version === '1') return { versions };
      [revision, readBytes] = [BigInt(modRevision) - 1n, readBytes + value.length];
    } catch (error) {
      if (statusOf(error)?.details.endsWith('has been compacted') !== true) throw error;
      return { versions, older: 'compacted' };
    }
  }
  return { versions, older: 'more' };
}

export async function listLeases(etcd: EtcdCoordination, { skip }: RequestOf<'leases'>): Promise<ResultOf<'leases'>> {
  const page = await readLeases(etcd, skip);
  return {
    ...page,
    rows: page.rows.map(({ ID, TTL, grantedTTL, keys }) => ({
      id: hexOf(ID),
      remainingSeconds: Number(TTL),
      grantedSeconds: Number(grantedTTL),
      keyCount: keys.length,
      keys: keys.slice(0, LEASE_KEYS_SHOWN).map(shownKey),
    })),
  };
}

export async function listWatches(observer: Observer, { skip }: RequestOf<'watches'>): Promise<ResultOf<'watches'>> {
  const { answers, missing } = await askEachNode(observer, 'consensus', WATCHERS.ListWatches);
  const ranges = answers.flatMap(({ node: member, answer }) =>
    answer.ranges.map(({ start, end, count, behindCount }): WatchedRange => {
      const kind = end.equals(successor(start)) ? 'key' : prefixEnd(start)?.equals(end) === true ? 'prefix' : 'range';
      return { kind, start: shownKey(start), end: shownKey(end), member, count, behindCount };
    }),
  );
  return {
    ...pageOf(
      ranges.sort((a, b) => b.count - a.count),
      skip,
    ),
    watchCount: answers.reduce((sum, { answer }) => sum + answer.count, 0),
    missing,
  };
}

/** Reads one page of the leases, with their keys. */
export async function readLeases(
  etcd: EtcdCoordination,
  skip: number,
): Promise<CountedPage<etcdserverpb.LeaseTimeToLiveResponse__Output>> {
  const page = pageOf((await etcd.read(LEASE.LeaseLeases, {})).leases.map(({ ID }) => ID).sort(), skip, PAGE_LEASES);
  const leases = await Promise.all(page.rows.map((ID) => etcd.read(LEASE.LeaseTimeToLive, { ID, keys: true })));
  // A lease that has expired since the first call has a negative time to live.
  return { ...page, rows: leases.filter(({ TTL }) => Number(TTL) >= 0) };
}

/** Reads the first keys of a listing, as the namespace names them. Steps over the reserved keys. */
export async function readKeys(
  { etcd, namespace: { coordination: own } }: Keys,
  { prefix, from }: Listing,
  limit: number,
): Promise<Pick<etcdserverpb.RangeResponse__Output, 'kvs' | 'more'>> {
  own.checkPrefix(bytesOf(prefix), 'the prefix');
  const [start, resumed] = [own.add(bytesOf(prefix)), own.add(bytesOf(from))];
  const rangeEnd = prefixEnd(start) ?? ZERO;
  const read = (key: Buffer, count: number): Promise<etcdserverpb.RangeResponse__Output> =>
    etcd.read(KV.Range, { key: key.length === 0 ? ZERO : key, rangeEnd, keysOnly: true, limit: count });
  const kvs: etcdserverpb.RangeResponse__Output['kvs'] = [];
  for (let key = Buffer.compare(resumed, start) > 0 ? resumed : start; ;) {
    const page = await read(key, limit - kvs.length);
    const hiddenAt = page.kvs.findIndex((entry) => own.hides(entry.key));
    const shown = hiddenAt < 0 ? page.kvs : page.kvs.slice(0, hiddenAt);
    kvs.push(...shown.map((entry) => ({ ...entry, key: own.remove(entry.key) })));
    const hidden = page.kvs[hiddenAt];
    const gap = hidden && rangeWith(own.hidden, hidden.key);
    if (gap === undefined) return { kvs, more: page.more };
    key = gap.end;
  }
}

/** Formats a lease id as etcdctl does. */
export function hexOf(lease: string): string {
  return BigInt.asUintN(64, BigInt(lease)).toString(16);
}
