import type { Row } from '@synod/messages';
import {
  addReferences,
  checkNotRestoring,
  checkReferences,
  type Declaration,
  decodeDefinition,
  type Definition,
  type Definitions,
  encodeDefinition,
  siblingOf,
  storesFields,
  withDeclaration,
} from '@synod/records';
import { noSpace } from '@synod/routing';
import { type Call, type StoreFeature, waitFor } from '@synod/runtime';
import { allowsCursorSecrets, withCursorSecret } from '@synod/store-client';
import { type Context, hasKind } from '../context';
import { newestRow } from '../writes/single-write';

/**
 * Stores what a declaration adds to the definition. A process that adds nothing only reads.
 * @returns `without-shape` if the shape must wait for the end of an upgrade
 */
export async function declare(context: Context, call: Call): Promise<'whole' | 'without-shape'> {
  const { store, layout, reader, declared } = context;
  const { version, shape, derives, checks = [], references = [] } = declared;
  await store.spans.found(layout.prefix, call);
  if (storesFields(declared) && !(await storeSupports(context, 'stored-fields', call)))
    throw layout.error(
      'failed-precondition',
      'an index with stores needs the end of the upgrade; run "synod upgrade finalize"',
    );
  const hasRules = version !== undefined || checks.length + references.length > 0;
  const describesCode = shape !== undefined || derives === true;
  if ((hasRules || describesCode) && !(await storesRules(context, call))) {
    const problem = 'a version, checks and references need the end of the upgrade; run "synod upgrade finalize"';
    if (hasRules) throw layout.error('failed-precondition', problem);
    await storeDeclaration(context, { ...declared, shape: undefined, derives: undefined }, call);
    return 'without-shape';
  }
  try {
    await storeDeclaration(context, declared, call);
  } catch (error) {
    // A process that may only read has the same schema and version as the writers. It leaves it to them to store these.
    if (!hasKind(error, 'permission-denied') || !(hasRules || describesCode)) throw error;
    const row = await newestRow(context, layout.prefix, call);
    if (row === undefined) throw error;
    const stored = reader.definitionIn(row);
    await storeDeclaration(
      context,
      { ...declared, version: stored.version, shape: undefined, derives: undefined },
      call,
    );
  }
  return 'whole';
}

/** Reports whether the cluster allows format 5 of a definition. */
export function storesRules(context: Context, call: Call): Promise<boolean> {
  return storeSupports(context, 'collection-rules', call);
}

/** Until the upgrade is finalized, each call asks the coordination service. */
async function storeSupports(
  { store: { routing }, waits }: Context,
  feature: StoreFeature,
  call: Call,
): Promise<boolean> {
  if (routing.store.supports(feature)) return true;
  return waitFor(waits, call, routing.store.readSupports(feature), 'the version of the store');
}

async function storeDeclaration(context: Context, declared: Declaration, call: Call): Promise<void> {
  const { store, layout, reader } = context;
  const { name } = layout;
  let lacksSecret = false;
  let age: 'new' | 'old' = 'old';
  // A declaration that adds no reference needs no right to its parents.
  const parentsOf = (stored: Definition | undefined): string[] =>
    (declared.references ?? [])
      .filter((reference) => stored?.references?.some((each) => each.name === reference.name) !== true)
      .map(({ collection }) => collection);
  let row = await changeDefinitions(context, call, parentsOf, (all) => {
    const stored = all.get(name);
    lacksSecret = false;
    if (stored?.dropping) return;
    age = stored === undefined ? 'new' : 'old';
    all.set(name, withDeclaration(name, stored, declared));
    addReferences(all, name, declared, age);
    const changed = all.get(name) as Definition;
    if (changed === stored) return;
    checkReferences(all, name);
    // A shard without room accepts a definition, so that a drop works. A new index would then stay half built.
    const shard = store.routing.shardOf(layout.prefix);
    const fullNode = store.routing.blockerOf(shard);
    if (fullNode !== undefined && changed.nextId !== stored?.nextId) throw noSpace(shard, fullNode);
    lacksSecret = !store.routing.store.supports('sealed-cursors');
    if (!lacksSecret) all.set(name, withCursorSecret(store, changed, age));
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
 * @param change returns its argument to change nothing
 */
export function changeDefinition(
  context: Context,
  call: Call,
  change: (stored: Definition | undefined) => Definition | undefined,
): Promise<Row | undefined> {
  const { name } = context.layout;
  return changeDefinitions(
    context,
    call,
    () => [],
    (all) => {
      const changed = change(all.get(name));
      if (changed !== undefined) all.set(name, changed);
    },
  );
}

/**
 * Replaces the definitions of a collection and of some others in one transaction, and returns the row of the first.
 * @param othersOf returns the names of the others
 * @param change replaces the entries that it changes
 */
export async function changeDefinitions(
  { layout, store }: Context,
  call: Call,
  othersOf: (stored: Definition | undefined) => readonly string[],
  change: (all: Definitions) => void,
): Promise<Row | undefined> {
  const { value: row, ts } = await store.transactions.run(
    async (tx) => {
      const stored: Definitions = new Map();
      const read = async (name: string): Promise<void> => {
        const value = await tx.get(siblingOf(layout, name).prefix);
        if (value !== undefined) stored.set(name, decodeDefinition(name, value));
      };
      await read(layout.name);
      for (const name of othersOf(stored.get(layout.name))) await read(name);
      const all = new Map(stored);
      change(all);
      // Any change would stop a running restore. Only a drop may do that.
      checkNotRestoring(layout.name, all.get(layout.name));
      for (const [name, changed] of all)
        if (changed !== stored.get(name))
          tx.write({ key: siblingOf(layout, name).prefix, value: encodeDefinition(changed) });
      return tx.getRow(layout.prefix);
    },
    { call },
  );
  return row?.version === 0n ? { ...row, version: ts } : row;
}
