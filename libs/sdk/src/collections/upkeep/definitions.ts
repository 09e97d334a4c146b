import type { Row } from '@synod/messages';
import {
  asDropping,
  checkNotRestoring,
  decodeDefinition,
  type Definition,
  encodeDefinition,
  HIGHEST,
  type Index,
  indexPlace,
  NULL,
  type Place,
  withDeclaration,
} from '@synod/records';
import { noSpace } from '@synod/routing';
import type { Call } from '@synod/runtime';
import { allowsCursorSecrets, withCursorSecret, writeConditionally } from '@synod/store-client';
import type { Context } from '../context';
import { newestRow } from '../writes/single-write';

/** Stores what a declaration adds to the definition. A process that adds nothing only reads. */
export async function declare(context: Context, call: Call): Promise<void> {
  const { store, layout, reader, declared } = context;
  await store.spans.found(layout.prefix, call);
  let lacksSecret = false;
  let age: 'new' | 'old' = 'old';
  let row = await changeDefinition(context, call, (stored) => {
    lacksSecret = false;
    const changed = stored?.dropping ? stored : withDeclaration(layout.name, stored, declared);
    if (changed === stored) return stored;
    // A shard without room accepts a definition, so that a drop works. A new index would then stay half built.
    const shard = store.routing.shardOf(layout.prefix);
    const fullNode = store.routing.blockerOf(shard);
    if (fullNode !== undefined) throw noSpace(shard, fullNode);
    age = stored === undefined ? 'new' : 'old';
    lacksSecret = !store.routing.store.supports('sealed-cursors');
    return lacksSecret ? changed : withCursorSecret(store, changed, age);
  });
  // If the upgrade was finalized meanwhile, the coordinators may have looked for collections before this one existed.
  if (lacksSecret && (await allowsCursorSecrets(store, call)))
    row = await changeDefinition(context, call, (stored) =>
      stored === undefined || stored.dropping ? stored : withCursorSecret(store, stored, age),
    );
  reader.definitionIn(row);
}

/**
 * Replaces the definition, and returns its row. All writers change over at this commit.
 * @param change returns its argument to change nothing, and undefined to delete the definition
 */
export async function changeDefinition(
  context: Context,
  call: Call,
  change: (stored: Definition | undefined) => Definition | undefined,
): Promise<Row | undefined> {
  const { name, prefix: key } = context.layout;
  const { value: row, ts } = await context.store.transactions.run(
    async (tx) => {
      const before = await tx.get(key);
      const stored = before && decodeDefinition(name, before);
      const changed = change(stored);
      // Any change would stop a running restore. Only a drop may do that.
      checkNotRestoring(name, changed);
      if (changed !== stored) tx.write({ key, value: changed && encodeDefinition(changed) });
      return tx.getRow(key);
    },
    { call },
  );
  return row?.version === 0n ? { ...row, version: ts } : row;
}

/** Removes an index from the definition, and reports whether it was there. Then deletes the entries of all indexes that were ever removed. */
export async function dropIndex(
  context: Context,
  isDropped: (index: Index) => boolean,
  nextCall: () => Call,
): Promise<boolean> {
  let existed = false;
  const row = await changeDefinition(context, nextCall(), (stored) => {
    existed = stored?.indexes.some(isDropped) ?? false;
    return stored && existed ? { ...stored, indexes: stored.indexes.filter((index) => !isDropped(index)) } : stored;
  });
  const definition = context.reader.definitionIn(row);
  for (let id = 1; id < definition.nextId; id++) {
    const isUnused = ({ indexes }: Definition): boolean => indexes.every((index) => index.id !== id);
    if (isUnused(definition)) await erase(context, indexPlace(id), indexPlace(id + 1), isUnused, nextCall);
  }
  return existed;
}

/** Stops all writers, deletes the rows, and at last the definition. */
export async function dropCollection(context: Context, nextCall: () => Call): Promise<void> {
  const {
    store,
    layout: { prefix: key },
  } = context;
  const marked = await changeDefinition(context, nextCall(), (stored) =>
    stored === undefined || stored.dropping ? stored : asDropping(stored),
  );
  if (marked === undefined) return;
  await erase(context, NULL, HIGHEST, ({ dropping }) => dropping === true, nextCall);
  // If the version differs, another process has finished the drop.
  const checks = [{ key, version: marked.version }];
  await writeConditionally(
    store,
    { kind: 'conditional', key, checks, writes: [{ key, value: undefined }] },
    nextCall(),
  );
}

/** Deletes a range of rows, for as long as the definition says that nobody uses them. The collection may be declared anew meanwhile. */
async function erase(
  context: Context,
  from: Place,
  to: Place,
  isUnused: (definition: Definition) => boolean,
  nextCall: () => Call,
): Promise<void> {
  const { store, layout, pageRows: limit } = context;
  const range = { start: layout.keyAt(from), end: layout.keyAt(to) };
  for await (const { rows } of store.pages(range, { limit, keysOnly: true, nextCall })) {
    const writes = rows.map(({ key }) => ({ key, value: undefined }));
    while (writes[0] !== undefined) {
      const row = await newestRow(context, layout.prefix, nextCall());
      if (row === undefined || !isUnused(decodeDefinition(layout.name, row.value))) return;
      const checks = [{ key: row.key, version: row.version }];
      const { outcome } = await writeConditionally(
        store,
        { kind: 'conditional', key: writes[0].key, checks, writes },
        nextCall(),
      );
      if (outcome === 'written') break;
    }
  }
}
