// A drop has four steps. If it is interrupted, the fence stays, and a repeat does all steps again.
//   1. fence    storage nodes and members refuse all writes but deletions, and masters refuse new jobs
//   2. empty    drops collections, then keys, until a pass finds none, because a write can arrive before its leader learns of the fence
//   3. finish   deletes the coordination keys
//   4. lift     the name can be used again
import { serviceDefinition, watchedRange } from '@synod/messages';
import { jobKeys, prefixRange } from '@synod/metadata';
import { scanShards } from '@synod/routing';
import { prefixEnd, SynodError, UNLIMITED } from '@synod/runtime';
import { dropRange, type OpenWatch } from '@synod/store-client';
import type { Client } from './client';

export interface Dropped {
  readonly collections: number;
  /** Whether the store had keys, or rows of queues and schedules. A drop does not visit them, so it cannot count them. */
  readonly hadKeys: boolean;
  readonly coordinationKeys: number;
  /** Whether an earlier drop had left its fence. */
  readonly wasFenced: boolean;
}

/** Number of coordination keys that one request deletes. A larger deletion would hold up the members, and flood their watchers. */
const COORDINATION_PAGE_KEYS = 1_000;
/** Time limit for each wait of the watch that finds late writes. */
const WATCH_TIMEOUT_US = 30_000_000;
/** Maximum number of passes. The second is empty, unless a storage node is cut off from the coordination service. */
const PASSES_MAX = 20;

/**
 * Deletes all data of a client's namespace.
 * @param dropCollection drops a collection in any state
 * @throws {SynodError} the errors of `checkDroppable`. Any later error says that the fence stays.
 */
export async function dropNamespace(client: Client, dropCollection: (name: string) => Promise<void>): Promise<Dropped> {
  const { namespace, etcd } = client;
  const { FenceNamespace } = serviceDefinition('synod.consensus.v1.StoreAdmin');
  const lift = (): Promise<unknown> => etcd.write(FenceNamespace, { namespace: namespace.name, lift: true });
  await checkDroppable(client);
  // A user without the right to the coordination keys could not finish.
  const { key, rangeEnd } = prefixRange(namespace.coordination.bytes);
  await etcd.range(key, rangeEnd, 1);
  const { wasFenced } = await etcd.write(FenceNamespace, { namespace: namespace.name });
  if (!wasFenced) {
    // A job may have begun just before the fence.
    await checkNoJob(client, 'nothing was dropped').catch(async (error: unknown) => {
      await lift();
      throw error;
    });
  }
  try {
    const collections = await dropCollections(client, dropCollection);
    const hadKeys = await dropKeys(client);
    // A master may have checked the fence before it was raised, and accepted the job only after the check above.
    await checkNoJob(client, 'the drop is unfinished');
    const coordinationKeys = await deleteCoordinationKeys(client);
    await lift();
    return { collections, hadKeys, coordinationKeys, wasFenced };
  } catch (cause) {
    if (!(cause instanceof SynodError)) throw cause;
    const advice = `the namespace refuses writes until you run "synod namespace drop ${namespace.name}" again`;
    throw new SynodError('outcome-unknown', `${cause.message}; ${advice}`, { cause });
  }
}

/**
 * Checks that a drop would leave the client's namespace empty: the user sees all its collections, and no job can fill it again.
 * @throws {SynodError} `failed-precondition` if a job runs; the error of the masters if that is not known; `permission-denied`
 */
export async function checkDroppable(client: Client): Promise<void> {
  if (client.namespace.isDefault) throw new SynodError('invalid-argument', 'the default namespace cannot be dropped');
  await client.store.router.require('namespace-fences', 'a drop of a namespace', {});
  await checkSeesAllCollections(client);
  await checkNoJob(client, 'nothing was dropped');
}

async function checkNoJob(client: Client, consequence: string): Promise<void> {
  if (await isWithoutJobs(client)) return;
  const { name } = client.namespace;
  const { count, jobId } = await client.masters.countRunning().catch((cause: unknown) => {
    if (!(cause instanceof SynodError) || cause.kind === 'permission-denied') throw cause;
    const problem = `a job of the namespace ${name} may be unfinished, so ${consequence}`;
    throw new SynodError(cause.kind, `${problem}; start a MapReduce master (${cause.message})`, { cause });
  });
  if (count === 0) return;
  const advice = jobId === '' ? 'ask its owner or an operator to cancel it' : `run "synod mr cancel ${jobId}"`;
  throw new SynodError(
    'failed-precondition',
    `a job of the namespace ${name} runs, so ${consequence}; wait for it, or ${advice}`,
  );
}

/** Refuses a user for whom `collections()` would list only a part of the namespace. For a user without any, that call itself fails. */
async function checkSeesAllCollections({ store, namespace }: Client): Promise<void> {
  const { collectionPrefixes = [] } = await store.router.send({ kind: 'identify', shard: 0 });
  if (
    collectionPrefixes.length === 0 ||
    collectionPrefixes.some((prefix) => namespace.collections.indexOf(prefix) === 0)
  )
    return;
  throw new SynodError(
    'permission-denied',
    `the user may not see all collections of the namespace ${namespace.name}, so nothing was dropped`,
  );
}

/** Reports whether the masters' journal proves that the cluster has no unfinished job. This needs no master, but the role root. */
async function isWithoutJobs({ etcd }: Client): Promise<boolean> {
  const { key, rangeEnd } = prefixRange(jobKeys.running);
  try {
    return (await etcd.range(key, rangeEnd, 1)).entries.length === 0;
  } catch (error) {
    if (error instanceof SynodError && error.kind === 'permission-denied') return false;
    throw error;
  }
}

/** Returns the number of dropped collections. */
async function dropCollections(client: Client, dropCollection: (name: string) => Promise<void>): Promise<number> {
  let count = 0;
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    const collections = await client.collections();
    if (collections.length === 0) return count;
    // A collection with referrers cannot be dropped, and collections may refer to each other in a circle.
    for (const { name, references = [] } of collections)
      for (const reference of references) await (await client.collection(name)).dropReference(reference.name);
    for (const { name } of collections) await dropCollection(name);
    count += collections.length;
  }
  throw fenceUnknown();
}

/** Reports whether there were keys. A watch finds the writes that pass the fence, because a second list would visit all dropped keys. */
async function dropKeys({ store, namespace }: Client): Promise<boolean> {
  const keys = { key: namespace.keys.bytes, isPrefix: true };
  const range = watchedRange(keys);
  const watch = store.watches.open(keys, {
    keysOnly: true,
    progress: true,
    drops: 'ranges',
    timeoutUs: WATCH_TIMEOUT_US,
  });
  try {
    let { ts: upTo } = await readThrough(watch, 0n);
    const { rows } = await scanShards(store.router, range, { limit: 1, keysOnly: true, readTs: upTo });
    if (rows.length === 0) return false;
    for (let pass = 0; pass < PASSES_MAX; pass++) {
      await dropRange(store, range, upTo);
      const { ts, hasPuts } = await readThrough(watch, await store.timestamps.nextFor(UNLIMITED));
      if (!hasPuts) return true;
      upTo = ts;
    }
  } finally {
    await watch.batches.return();
  }
  throw fenceUnknown();
}

function fenceUnknown(): SynodError {
  return new SynodError('unavailable', 'a storage node has not learned of the fence; see "synod doctor"');
}

/** Reads a watch at least up to a timestamp. Returns its new position, and whether it has met a write that is no deletion. */
async function readThrough(watch: OpenWatch, throughTs: bigint): Promise<{ ts: bigint; hasPuts: boolean }> {
  for (let hasPuts = false; ;) {
    watch.askForProgress();
    const { done, value: batch } = await watch.batches.next();
    if (done === true) throw new SynodError('unavailable', 'the client is closed');
    hasPuts ||= batch.changes.some(({ value }) => value !== undefined);
    if (batch.ts >= throughTs) return { ts: batch.ts, hasPuts };
  }
}

async function deleteCoordinationKeys({ namespace, etcd }: Client): Promise<number> {
  const { bytes: key } = namespace.coordination;
  const end = prefixEnd(key) as Buffer;
  let coordination = 0;
  for (let more = true; more;) {
    const range = { key, rangeEnd: end, keysOnly: true, limit: COORDINATION_PAGE_KEYS + 1 };
    const { kvs = [] } = (await etcd.send({ body: { range }, bytes: 2 * key.length }, 'read', UNLIMITED)).range ?? {};
    const next = kvs[COORDINATION_PAGE_KEYS]?.key;
    const deleteRange = { key, rangeEnd: next ?? end };
    const answer = await etcd.send(
      { body: { deleteRange }, bytes: key.length + deleteRange.rangeEnd.length },
      'once',
      UNLIMITED,
    );
    coordination += Number(answer.deleteRange?.deleted ?? 0);
    more = next !== undefined;
  }
  return coordination;
}
