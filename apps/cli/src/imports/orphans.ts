// An import and a restore look for missing parents before their first write, so that a refusal changes nothing.
import { storedDefinition } from '@synod/backup';
import {
  addReferences,
  type DeclaredReference,
  type Definition,
  type Definitions,
  type Fields,
  type Layout,
  parentPlace,
  type Place,
  type Reference,
  siblingOf,
} from '@synod/records';
import type { Client, Collection } from '@synod/sdk';
import { SynodError } from '@synod/runtime';

export interface Orphans<Item> {
  /** Number of records that lack a parent. */
  readonly count: number;
  /** First of these records, each with a reference that it breaks. */
  readonly first: readonly { readonly item: Item; readonly reference: Reference }[];
}

/** Records that are about to be written into one collection. */
interface Arrivals<Item> {
  readonly batches: AsyncIterable<readonly Item[]>;
  /** Keys of these records. Only a reference to the collection itself needs them. */
  readonly keys: { has(place: Place): boolean };
}

const NAMED_MAX = 5;

/** Returns references for a copy of their collection. One that names the original names the copy. */
export function forCopy(references: readonly DeclaredReference[], from: string, to: string): DeclaredReference[] {
  return references.map((reference) => (reference.collection === from ? { ...reference, collection: to } : reference));
}

/**
 * Returns a definition as it will be once it has some further references. Changes nothing in the cluster.
 * @throws {SynodError} if a declaration would refuse them, because a parent is missing or has another key
 */
export async function withReferences(
  { store }: Pick<Client, 'store'>,
  layout: Layout,
  definition: Definition,
  references: readonly DeclaredReference[],
): Promise<Definition> {
  const all: Definitions = new Map([[layout.name, definition]]);
  for (const { collection } of references) {
    const parent = all.get(collection) ?? (await storedDefinition(store, siblingOf(layout, collection)));
    if (parent !== undefined) all.set(collection, parent);
  }
  try {
    addReferences(all, layout.name, { ...definition, references }, 'new');
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    throw new SynodError(error.kind, `${error.message}, or pass --without-references`, error.details);
  }
  const linked = all.get(layout.name) as Definition;
  return { ...linked, references: linked.references?.map((reference) => ({ ...reference, state: 'ready' })) };
}

/** Finds the records whose parent is neither stored nor among them. */
export async function findOrphans<Item extends { readonly record: Fields }>(
  synod: Pick<Client, 'store' | 'collection'>,
  layout: Layout,
  references: readonly Reference[],
  { batches, keys }: Arrivals<Item>,
): Promise<Orphans<Item>> {
  const orphans = { count: 0, first: [] as Orphans<Item>['first'][number][] };
  const own = await storedDefinition(synod.store, layout);
  // A key of another type than the shape's names a missing parent, and must not fail the search.
  const open = async ({ collection }: Reference): Promise<Collection | undefined> =>
    collection === layout.name && (own === undefined || own.restoring)
      ? undefined
      : synod.collection(collection, undefined, { raw: true });
  const parents = await Promise.all(references.map(open));
  for await (const batch of batches) {
    const broken = new Map<Item, Reference>();
    for (const [at, reference] of references.entries()) {
      const isOwn = (place: Place): boolean => reference.collection === layout.name && keys.has(place);
      for (const item of await withoutParent(batch, reference, parents[at], isOwn)) broken.getOrInsert(item, reference);
    }
    for (const item of batch) {
      const reference = broken.get(item);
      if (reference !== undefined && orphans.count++ < NAMED_MAX) orphans.first.push({ item, reference });
    }
  }
  return orphans;
}

async function withoutParent<Item extends { readonly record: Fields }>(
  batch: readonly Item[],
  reference: Reference,
  parents: Collection | undefined,
  isOwn: (place: Place) => boolean,
): Promise<Item[]> {
  const byParent = Map.groupBy(batch, ({ record }) => parentPlace(reference, record));
  const families = [...byParent].filter(([place]) => place !== undefined && !isOwn(place)).map(([, items]) => items);
  const keyOf = ([child]: Item[]): Fields =>
    Object.fromEntries(Object.entries(reference.on).map(([field, own]) => [field, child?.record[own]]));
  const found = (await parents?.getMany(families.map(keyOf))) ?? [];
  return families.filter((_, at) => found[at] === undefined).flat();
}
