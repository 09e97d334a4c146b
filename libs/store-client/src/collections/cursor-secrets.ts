// A collection gets the secret of its cursors when it is created or restored. Old data: one from before the end of the upgrade from
// release 0.5.0 has none, and its applications may lack the right to write. The coordinators therefore call `addCursorSecrets`.
import { definitionKeyOf, isDefinitionKey, ORDERED_PREFIX } from '@synod/messages';
import { decodeDefinition, type Definition, encodeDefinition, newCursorSecret } from '@synod/records';
import { type Call, prefixEnd, SynodError, UNLIMITED, waitFor } from '@synod/runtime';
import type { StoreClient } from '../store-client';

/** Reports whether the cluster allows secrets. Until the upgrade is finalized, each call asks the coordination service. */
export async function allowsCursorSecrets({ routing, router }: StoreClient, call = UNLIMITED): Promise<boolean> {
  if (routing.store.supports('sealed-cursors')) return true;
  return waitFor(router.waits, call, routing.store.readSupports('sealed-cursors'), 'the version of the store');
}

/**
 * Returns the definition with a secret; `definition` itself if it has one.
 * @param age `old` if queries may have read the collection without a secret. Only such a collection accepts unencrypted cursors.
 */
export function withCursorSecret({ random }: StoreClient, definition: Definition, age: 'new' | 'old'): Definition {
  if (definition.cursorSecret !== undefined) return definition;
  return { ...definition, cursorSecret: newCursorSecret(random), hadPlainCursors: age === 'old' || undefined };
}

/**
 * Gives a secret to each collection of every namespace that lacks one, if the cluster allows secrets. Costs one short scan for each collection.
 * @throws {SynodError} the first failure of a write, after it has tried the other collections
 */
export async function addCursorSecrets(store: StoreClient, nextCall = (): Call => UNLIMITED): Promise<void> {
  if (!(await store.spans.exists(nextCall())) || !(await allowsCursorSecrets(store, nextCall()))) return;
  let failure: SynodError | undefined;
  let start: Buffer = Buffer.from(ORDERED_PREFIX);
  const end = prefixEnd(start) as Buffer;
  for (;;) {
    const [row] = (await store.firstPage({ start, end }, { limit: 1, nextCall })).rows;
    if (row === undefined) break;
    try {
      if (isDefinitionKey(row.key) && valueWithSecret(store, row.value)) await addSecret(store, row.key, nextCall());
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      failure ??= error;
    }
    start = prefixEnd(definitionKeyOf(row.key) ?? row.key) as Buffer;
  }
  if (failure !== undefined) throw failure;
}

async function addSecret(store: StoreClient, key: Buffer, call: Call): Promise<void> {
  await store.transactions.run(
    async (tx) => {
      const stored = await tx.get(key);
      const value = stored && valueWithSecret(store, stored);
      if (value !== undefined) tx.write({ key, value });
    },
    { call },
  );
}

/** Returns a stored definition with a new secret; undefined if it needs none. */
function valueWithSecret(store: StoreClient, stored: Buffer): Buffer | undefined {
  try {
    const definition = decodeDefinition('', stored);
    // A change would stop a restore, which adds the secret itself.
    if (definition.cursorSecret !== undefined || definition.dropping || definition.restoring) return undefined;
    return encodeDefinition(withCursorSecret(store, definition, 'old'));
  } catch {
    // No query can use a malformed definition either. Whoever wrote it must not stop the coordinators, or a restore.
    return undefined;
  }
}
