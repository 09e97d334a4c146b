// Locks and elections. Each is a queue of keys named `NAME/LEASE`, in which the oldest key is the holder.
import { Namespace, serviceDefinition } from '@synod/messages';
import { decodeHolder, lockNameOf, queueRange } from '@synod/metadata';
import { successor } from '@synod/runtime';
import { readableText } from '@synod/service-kit';
import { type Listing, type Lock, type LockPlace, PAGE_LEASES, PAGE_ROWS, type ResultOf } from '../api';
import { bytesOf, shownKey } from '../byte-text';
import { isKind } from '../failure';
import { hexOf, type Keys, readKeys, readLeases } from './coordination';

const KV = serviceDefinition('etcdserverpb.KV');

/** Number of keys among which one call looks for locks. The next page goes on after them. */
const SEARCHED_KEYS_MAX = 2_000;
/** Numbers of keys of one queue that are read, and that are shown. */
const QUEUE = { keysMax: 2_000, shownMax: 10 };

interface LeasedKey {
  readonly key: Buffer;
  readonly lease: string;
}

/** Keys in order that may belong to locks. `rest` is the key at which the search goes on, if it has not ended. */
interface Search {
  readonly keys: readonly LeasedKey[];
  readonly rest?: Buffer | undefined;
}

/** Lists one page of the locks and elections under a key prefix. */
export async function listLocks(client: Keys, listing: Listing): Promise<ResultOf<'locks'>> {
  const listed = await searchKeys(client, listing);
  const { keys, rest } = (listed.rest && (await searchLeases(client, listing))) ?? listed;
  const names = new Map<string, { readonly name: Buffer; readonly firstKey: Buffer }>();
  for (const leased of keys) {
    const name = nameOf(leased);
    if (name !== undefined) names.getOrInsert(name.toString('latin1'), { name, firstKey: leased.key });
  }
  const found = [...names.values()];
  const locks = await Promise.all(found.slice(0, PAGE_ROWS).map(({ name }) => readLock(client, name)));
  const next = found[PAGE_ROWS]?.firstKey ?? rest;
  return { rows: locks.filter(({ queue }) => queue.length > 0), next: next && readableText(next) };
}

async function searchKeys(client: Keys, listing: Listing): Promise<Search> {
  const { kvs, more } = await readKeys(client, listing, SEARCHED_KEYS_MAX);
  const last = kvs.at(-1);
  return { keys: kvs, rest: more && last !== undefined ? successor(last.key) : undefined };
}

/** Finds the locks among many ordinary keys through their leases. Returns undefined if the leases are too many, or hidden from the user. */
async function searchLeases({ etcd, namespace }: Keys, listing: Listing): Promise<Search | undefined> {
  const page = await readLeases(etcd, 0).catch((error: unknown) => {
    if (!isKind(error, 'permission-denied')) throw error;
    return undefined;
  });
  if (page === undefined || page.count > PAGE_LEASES) return undefined;
  const [prefix, from, own] = [bytesOf(listing.prefix), bytesOf(listing.from), namespace.coordination];
  const keys = page.rows
    .flatMap(({ ID, keys: stored }) => stored.map((key) => ({ key, lease: ID })))
    .filter(({ key }) => Namespace.ofKey(key, 'coordination').name === namespace.name && !own.hides(key))
    .map(({ key, lease }) => ({ key: own.remove(key), lease }))
    .filter(({ key }) => key.subarray(0, prefix.length).equals(prefix) && key.compare(from) >= 0);
  return { keys: keys.sort((a, b) => a.key.compare(b.key)) };
}

async function readLock({ etcd, namespace }: Keys, ownName: Buffer): Promise<Lock> {
  const name = namespace.coordination.add(ownName);
  const order = { sortTarget: 'CREATE', sortOrder: 'ASCEND' } as const;
  const request = { ...queueRange(name), keysOnly: true, limit: QUEUE.keysMax, ...order };
  const { kvs, count } = await etcd.read(KV.Range, request);
  const places = kvs.filter((place) => nameOf(place)?.equals(name) === true);
  return {
    name: shownKey(ownName),
    queue: await Promise.all(places.slice(0, QUEUE.shownMax).map((place) => readPlace(etcd, place))),
    // The keys that were not read count as waiters.
    waiterCount: Number(count) - (kvs.length - places.length) - 1,
  };
}

async function readPlace(etcd: Keys['etcd'], { key, lease }: LeasedKey): Promise<LockPlace> {
  const [entry] = (await etcd.read(KV.Range, { key })).kvs;
  const bidder = entry && decodeHolder(entry.value);
  return {
    lease: hexOf(lease),
    process: bidder && { host: shownKey(Buffer.from(bidder.host)), pid: bidder.pid, sinceMs: bidder.since.getTime() },
  };
}

function nameOf({ key, lease }: LeasedKey): Buffer | undefined {
  return lockNameOf({ key, lease: BigInt(lease) });
}
