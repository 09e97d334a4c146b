import type { storeV1 } from '@synod/messages';
import { asDeclared, type Definition, readDefinitions } from '@synod/records';
import { SnapshotView } from '@synod/store-client';
import { invalid, type Plan } from './plan';
import type { CallRights } from './rights';

export function declareCollection(
  { collection, key, indexes }: storeV1.DeclareCollectionRequest__Output,
  rights: CallRights,
): Plan<storeV1.DeclareCollectionResponse> {
  rights.checkCollection('write', collection);
  for (const [at, { fields, ignoreCase, descending, nullsHigh }] of indexes.entries()) {
    const known = new Set(fields);
    for (const [option, list] of Object.entries({ ignore_case: ignoreCase, descending, nulls_high: nullsHigh })) {
      const other = list.find((field) => !known.has(field));
      if (other !== undefined)
        throw invalid(`indexes[${at}].${option} names ${JSON.stringify(other)}, which is not among its fields`);
    }
  }
  const byName = Object.fromEntries(
    indexes.map(({ name, fields, unique, where, ignoreCase, descending, nullsHigh, words }) => [
      name,
      { fields, unique, where, ignoreCase, descending, nullsHigh, ...(words.length > 0 && { words }) },
    ]),
  );
  if (Object.keys(byName).length < indexes.length) throw invalid('two indexes have the same name');
  return async (call) => {
    await call.synod.collection(collection, { key, indexes: byName }, call.limits());
    return {};
  };
}

export function listCollections(
  _request: storeV1.ListCollectionsRequest__Output,
  rights: CallRights,
): Plan<storeV1.ListCollectionsResponse> {
  const prefixes = rights.readableCollections();
  return async ({ synod: { store }, whole }) => {
    if (!(await store.spans.exists(whole))) return { collections: [] };
    const view = new SnapshotView(store.reader, await store.timestamps.nextFor(whole), () => whole);
    const definitions = await readDefinitions(view, prefixes, rights.namespace);
    const names = [...definitions.keys()].sort();
    return { collections: names.map((name) => infoOf(name, definitions.get(name) as Definition)) };
  };
}

function infoOf(name: string, { key, indexes, restoring }: Definition): storeV1.CollectionInfo {
  return {
    name,
    key: [...key],
    indexes: indexes.map((index) => asDeclared(index) as storeV1.Index),
    buildingIndexes: indexes.filter(({ state }) => state === 'building').map((index) => index.name),
    restoring: restoring === true,
  };
}
