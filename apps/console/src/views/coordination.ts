import { type etcdserverpb, Namespace, rangeWith, serviceDefinition } from '@synod/messages';
import { decodeHolder, type EtcdCoordination, lockNameOf, queueRange } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { prefixEnd, successor } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { readableText } from '@synod/service-kit';
import { type KeyHistory, type Listing, type Lock, PAGE_ROWS, type ResultOf, type WatchedRange } from '../api';
import { bytesOf, KEY_SHOWN_BYTES, shownKey, shownValue } from '../byte-text';
import type { Observer } from '../cluster/observer';
import { isKind } from '../failure';
import { askEachNode } from './each-node';

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const WATCHERS = serviceDefinition('synod.consensus.v1.Watchers');

/** Single zero byte. In etcd's API, it is the lowest possible key; as a range end, it means that the range has no upper bound. */
const ZERO = Buffer.from([0]);
/** Limits on a key's history: the number of versions, the total bytes read, and the bytes shown per version. */
const HISTORY = { versionsMax: 20, readBytesMax: 2 << 20, shownBytes: 4_096 };
const LEASES_MAX = 50;
const LEASE_KEYS_SHOWN = 3;
/** Limits on the lock listing: the number of keys scanned, locks shown, and queue entries shown per lock. */
const LOCKS = { keysMax: 200, queueKeysMax: 2_000, locksMax: 20, queueMax: 10 };

type Keys = Pick<Client, 'etcd' | 'namespace'>;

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

export async function listLeases(etcd: EtcdCoordination): Promise<ResultOf<'leases'>> {
  const { count, leases } = await readLeases(etcd);
  return {
    count,
    leases: leases.map(({ ID, TTL, grantedTTL, keys }) => ({
      id: hexOf(ID),
      remainingSeconds: Number(TTL),
      grantedSeconds: Number(grantedTTL),
      keyCount: keys.length,
      keys: keys.slice(0, LEASE_KEYS_SHOWN).map(shownKey),
    })),
  };
}

/**
 * Lists the locks and elections under a key prefix. Each is a queue of keys named `NAME/LEASE`, in which the oldest key is the holder. Only
 * a limited number of keys under the prefix are scanned. If the user may list leases, the keys attached to leases are scanned too.
 */
export async function listLocks(client: Keys, prefix: string): Promise<Lock[]> {
  const { etcd, namespace } = client;
  const { kvs } = await readKeys(client, { prefix, from: '' }, LOCKS.keysMax);
  const { leases } = await readLeases(etcd).catch((error: unknown) => {
    if (!isKind(error, 'permission-denied')) throw error;
    return { leases: [] };
  });
  const leased = leases.flatMap(({ ID, keys }) =>
    keys
      .filter((key) => Namespace.ofKey(key, 'coordination').name === namespace.name)
      .map((key) => ({ key: namespace.coordination.remove(key), lease: ID })),
  );
  const start = bytesOf(prefix).toString('latin1');
  const names = [...kvs, ...leased].flatMap(
    ({ key, lease }) => lockNameOf({ key, lease: BigInt(lease) })?.toString('latin1') ?? [],
  );
  const below = new Set(names.filter((name) => `${name}/`.startsWith(start)));
  return Promise.all(
    [...below]
      .sort()
      .slice(0, LOCKS.locksMax)
      .map((name) => readLock(client, Buffer.from(name, 'latin1'))),
  ).then((locks) => locks.filter(({ queue }) => queue.length > 0));
}

export async function listWatches(observer: Observer): Promise<ResultOf<'watches'>> {
  const { answers, missing } = await askEachNode(observer, 'consensus', WATCHERS.ListWatches);
  const ranges = answers.flatMap(({ node: member, answer }) =>
    answer.ranges.map(({ start, end, count, behindCount }): WatchedRange => {
      const kind = end.equals(successor(start)) ? 'key' : prefixEnd(start)?.equals(end) === true ? 'prefix' : 'range';
      return { kind, start: shownKey(start), end: shownKey(end), member, count, behindCount };
    }),
  );
  return {
    ranges: ranges.sort((a, b) => b.count - a.count).slice(0, PAGE_ROWS),
    count: answers.reduce((sum, { answer }) => sum + answer.count, 0),
    missing,
  };
}

async function readLeases(etcd: EtcdCoordination) {
  const all = (await etcd.read(LEASE.LeaseLeases, {})).leases.map(({ ID }) => ID).sort();
  const leases = await Promise.all(
    all.slice(0, LEASES_MAX).map((ID) => etcd.read(LEASE.LeaseTimeToLive, { ID, keys: true })),
  );
  // A lease that has expired since the first call has a negative time to live.
  return { count: all.length, leases: leases.filter(({ TTL }) => Number(TTL) >= 0) };
}

async function readLock({ etcd, namespace }: Keys, ownName: Buffer): Promise<Lock> {
  const name = namespace.coordination.add(ownName);
  const order = { sortTarget: 'CREATE', sortOrder: 'ASCEND' } as const;
  const request = { ...queueRange(name), keysOnly: true, limit: LOCKS.queueKeysMax, ...order };
  const { kvs, count } = await etcd.read(KV.Range, request);
  const places = kvs.filter(({ key, lease }) => lockNameOf({ key, lease: BigInt(lease) })?.equals(name) === true);
  const [first] = places[0] === undefined ? [] : (await etcd.read(KV.Range, { key: places[0].key })).kvs;
  const holder = first && decodeHolder(first.value);
  return {
    name: shownKey(ownName),
    queue: places.slice(0, LOCKS.queueMax).map(({ lease }) => hexOf(lease)),
    // The keys that were not read count as waiters.
    waiterCount: Number(count) - (kvs.length - places.length) - 1,
    holder: holder && { host: shownKey(Buffer.from(holder.host)), pid: holder.pid, sinceMs: holder.since.getTime() },
  };
}

/** Reads the first keys of a listing, as the namespace names them. Steps over the reserved keys. */
async function readKeys(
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
function hexOf(lease: string): string {
  return BigInt.asUintN(64, BigInt(lease)).toString(16);
}
