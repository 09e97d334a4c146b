// Collections, from the application down:
//   collection, records, query, changes   the public calls
//   scope                                 runs a call by itself, or in a transaction
//   live/                                 pages and counts that follow the changes
//   upkeep/                               definitions, builds of indexes and rules, and migrations
//   writes/                               a record with its derived fields and its index entries
//   turns/                                concurrent writes of one record
// ../schema has the schema's part in a write. @synod/records has the stored formats, plans and runs the queries, and plans the writes.
import { ORDERED_PREFIX } from '@synod/messages';
import {
  checkSameKey,
  CollectionReader,
  decodeDefinition,
  type Definition,
  infoOf,
  Layout,
  readDefinitions,
} from '@synod/records';
import { type Call, waitFor } from '@synod/runtime';
import type { Collection, Collections } from '../api/collections';
import type { CollectionOptions } from '../api/declarations';
import { ConversionCheck } from '../schema/conversions';
import { StoredCollection } from './collection';
import { type ClientParts, type Context, inSnapshot, warnOf } from './context';
import { declarationOf } from './declaration';
import { Shares } from './live/shares';
import { begin, flagOf } from './options';
import { checksRecords } from './record-type';
import { IncludedResults } from './relations/included';
import { CONTEXT, type Target } from './relations/target';
import { SelectedResults } from './selected';
import { BulkIds } from './upkeep/bulk-ids';
import { declare } from './upkeep/definitions';
import { storeShapeLater } from './upkeep/late-shapes';
import { newestRow } from './writes/single-write';

export function openCollections(
  client: Omit<ClientParts, 'shares' | 'turns' | 'included' | 'selected' | 'bulkIds' | 'conversions'>,
): Collections {
  const selected = new SelectedResults();
  const parts: ClientParts = {
    ...client,
    shares: new Shares(),
    turns: new Map(),
    included: new IncludedResults(selected),
    selected,
    bulkIds: new BulkIds(),
    conversions: new ConversionCheck(client.waits),
  };
  const collection = async (name: string, declaration?: unknown, options?: CollectionOptions): Promise<Collection> => {
    const layout = Layout.in(parts.namespace, name);
    return declaration === undefined
      ? openStored(parts, layout, options)
      : parts.outside.allowing(() => openDeclared(parts, layout, declaration, options));
  };
  return {
    collection,
    async collections(options) {
      const call = begin(parts, options);
      if (!(await parts.store.spans.exists(call))) return [];
      return [...(await readableDefinitions(parts, call))]
        .map(([name, definition]) => infoOf(name, definition))
        .sort((a, b) => (a.name < b.name ? -1 : 1));
    },
  };
}

async function readableDefinitions(parts: ClientParts, call: Call): Promise<Map<string, Definition>> {
  const shard = parts.store.routing.shardOf(Buffer.from(ORDERED_PREFIX));
  const answer = await parts.store.router.send({ kind: 'identify', shard }, { call });
  // A cluster without users names no prefixes.
  const prefixes = answer.collectionPrefixes?.length ? answer.collectionPrefixes : undefined;
  return inSnapshot(
    parts,
    () => call,
    (view) => readDefinitions(view, prefixes, parts.namespace),
  );
}

async function openDeclared(
  parts: ClientParts,
  layout: Layout,
  declaration: unknown,
  options: CollectionOptions = {},
): Promise<Collection> {
  const call = begin(parts, options, ['background', 'onProgress', 'raw']);
  const { background, raw, ...buildOptions } = options;
  const inBackground = flagOf({ background }, 'background');
  const { parents, ...declared } = declarationOf(layout, declaration);
  const context = contextOf(parts, layout, declared, { raw });
  if (parents.length > 0) await openParents(context, parents, call);
  if ((await declare(context, call)) === 'without-shape') storeShapeLater(context);
  const collection = new StoredCollection(context);
  if (inBackground) collection.buildInBackground(buildOptions);
  else await collection.ready(buildOptions);
  return collection;
}

/** Declares the lazy collections that references name. */
async function openParents(
  { layout, namespace, waits }: Context,
  parents: readonly Target[],
  call: Call,
): Promise<void> {
  for (const parent of parents) {
    const opened = await waitFor(waits, call, Promise.resolve(parent[CONTEXT]()), 'the declaration of a collection');
    if (opened.namespace.name !== namespace.name)
      throw layout.error('invalid-argument', `a reference names ${parent.name} of another namespace`);
  }
}

async function openStored(parts: ClientParts, layout: Layout, options: object | undefined): Promise<Collection> {
  const call = begin(parts, options, ['raw']);
  const row = (await parts.store.spans.exists(call)) ? await newestRow(parts, layout.prefix, call) : undefined;
  if (row === undefined) throw layout.error('not-found', 'it does not exist', { reason: 'collection-not-found' });
  const declared = decodeDefinition(layout.name, row.value);
  const context = contextOf(parts, layout, { declared, schema: undefined, derive: undefined }, options);
  // A collection that is being dropped opens too, so that `drop` can finish.
  if (!declared.dropping) context.reader.definitionIn(row);
  return new StoredCollection(context);
}

function contextOf(
  parts: ClientParts,
  layout: Layout,
  { declared, schema, derive }: Pick<Context, 'declared' | 'schema' | 'derive'>,
  options: object | undefined,
): Context {
  const reader = new CollectionReader(
    layout,
    (definition) => checkSameKey(layout.name, definition, declared),
    warnOf(parts, layout.name),
  );
  const writer = { hasSchema: checksRecords(schema), hasDerive: derive !== undefined, isRaw: flagOf(options, 'raw') };
  return { ...parts, layout, reader, declared, schema, derive, writer };
}
