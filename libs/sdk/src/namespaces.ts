// Calls of the command line and the console that concern whole namespaces.
import { findNamespaces, Namespace, type ScanRange } from '@synod/messages';
import { jobKeys, prefixRange } from '@synod/metadata';
import { prefixEnd, SynodError, UNLIMITED } from '@synod/runtime';
import type { Client } from './client';
import { readFirst } from './coordination/ranges';

/** Number of coordination keys that one request deletes. A larger deletion would hold up the members, and flood their watchers. */
const COORDINATION_PAGE_KEYS = 1_000;

/** Returns the sorted names of the namespaces that hold anything. A user whose rights lie in some namespaces gets those instead. */
export async function listNamespaces({ store, etcd }: Client, call = UNLIMITED): Promise<string[]> {
  const { collectionPrefixes = [] } = await store.router.send({ kind: 'identify', shard: 0 }, { call });
  const granted = collectionPrefixes.map((prefix) => Namespace.ofKey(prefix, 'collections'));
  if (granted.some(({ isDefault }) => !isDefault)) return namesOf(granted);

  const firstKey = async (range: ScanRange): Promise<Buffer | undefined> =>
    (await store.firstPage(range, { limit: 1, keysOnly: true, nextCall: () => call })).rows[0]?.key;
  const firstCoordinationKey = async ({ start, end }: ScanRange): Promise<Buffer | undefined> =>
    (await readFirst(etcd, { key: start, rangeEnd: end }, call)).entries[0]?.key;
  const found = await Promise.all([
    findNamespaces('keys', firstKey),
    store.spans.exists(call).then((exists) => (exists ? findNamespaces('collections', firstKey) : [])),
    findNamespaces('coordination', firstCoordinationKey),
  ]);
  return namesOf(found.flat());
}

/**
 * Checks that a drop would leave the client's namespace empty: the user sees all its collections, and no job can fill it again.
 * @throws {SynodError} `failed-precondition` if a job runs; the error of the masters if that is not known; `permission-denied`
 */
export async function checkDroppable(client: Client): Promise<void> {
  await checkSeesAllCollections(client);
  if (await isWithoutJobs(client)) return;
  const { name } = client.namespace;
  const { count, jobId } = await client.masters.countRunning().catch((cause: unknown) => {
    if (!(cause instanceof SynodError) || cause.kind === 'permission-denied') throw cause;
    const problem = `a job of the namespace ${name} may be unfinished, so nothing was dropped`;
    throw new SynodError(cause.kind, `${problem}; start a MapReduce master (${cause.message})`, { cause });
  });
  if (count === 0) return;
  const advice = jobId === '' ? 'ask its owner or an operator to cancel it' : `run "synod mr cancel ${jobId}"`;
  throw new SynodError(
    'failed-precondition',
    `a job of the namespace ${name} runs, so nothing was dropped; wait for it, or ${advice}`,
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

/**
 * Deletes the keys of a client's namespace, with its queues, schedules and locks. Its collections have a drop of their own.
 * @returns the numbers of keys, in the store and in the coordination service
 */
export async function dropNamespaceKeys({
  namespace,
  stored,
  etcd,
}: Client): Promise<{ store: number; coordination: number }> {
  if (namespace.isDefault) throw new SynodError('invalid-argument', 'the default namespace cannot be dropped');
  const store = await stored.kv.deleteRange(namespace.keys.bytes);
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
  return { store, coordination };
}

function namesOf(namespaces: readonly Namespace[]): string[] {
  return [...new Set(namespaces.map(({ name }) => name))].filter((name) => name !== '').sort();
}
