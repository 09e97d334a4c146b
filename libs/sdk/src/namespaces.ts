// Calls of the command line and the console that concern whole namespaces.
import { findNamespaces, Namespace, type ScanRange } from '@synod/messages';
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
 * Deletes the keys of a client's namespace, with its queues, schedules and locks. Its collections have a drop of their own.
 * @returns the numbers of keys, in the store and in the coordination service
 */
export async function dropNamespaceKeys({
  namespace,
  kv,
  etcd,
}: Client): Promise<{ store: number; coordination: number }> {
  if (namespace.isDefault) throw new SynodError('invalid-argument', 'the default namespace cannot be dropped');
  const store = await kv.deleteRange('', { all: true });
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
