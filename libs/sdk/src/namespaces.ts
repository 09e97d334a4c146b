import { findNamespaces, Namespace, type ScanRange } from '@synod/messages';
import { SynodError, UNLIMITED } from '@synod/runtime';
import type { Client } from './client';
import { readFirst } from './coordination/ranges';

/** Returns the sorted names of the namespaces that hold anything or have a fence. A user whose rights lie in some namespaces gets those instead. */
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
  ]).catch(explainRefusal);
  const { fenced = [] } = store.routing.store.settings;
  return namesOf([...found.flat(), ...fenced.map((name) => Namespace.of(name))]);
}

function explainRefusal(cause: unknown): never {
  if (!(cause instanceof SynodError) || cause.kind !== 'permission-denied') throw cause;
  throw new SynodError(
    'permission-denied',
    'listing all namespaces needs the right to read all keys; an administrator can grant it with `synod role grant ROLE --read-all` and `synod role grant ROLE --coordination --read-all`, or one namespace with `synod role grant ROLE --namespace NAME`',
    { cause },
  );
}

function namesOf(namespaces: readonly Namespace[]): string[] {
  return [...new Set(namespaces.map(({ name }) => name))].filter((name) => name !== '').sort();
}
