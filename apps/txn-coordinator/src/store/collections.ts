import type { storeV1 } from '@synod/messages';
import {
  asDeclared,
  type DeclaredIndex,
  type DeclaredReference,
  DELETE_ACTIONS,
  type Info,
  infoOf,
  isPlain,
  readDefinitions,
} from '@synod/records';
import { declarationArgument } from '@synod/sdk';
import { SnapshotView } from '@synod/store-client';
import { invalid, type Plan } from './plan';
import type { CallRights } from './rights';

const ON_DELETE = {
  restrict: 'ON_DELETE_RESTRICT',
  cascade: 'ON_DELETE_CASCADE',
  setNull: 'ON_DELETE_SET_NULL',
} as const satisfies Record<DeclaredReference['onDelete'], storeV1.OnDelete>;

export function declareCollection(
  request: storeV1.DeclareCollectionRequest__Output,
  rights: CallRights,
): Plan<storeV1.DeclareCollectionResponse> {
  const { collection, key, version, shape, indexes, checks, references } = request;
  rights.checkCollection('write', collection);
  // A parent gets an index, and its deletions then depend on the children.
  for (const reference of references) rights.checkCollection('write', reference.collection);
  for (const [list, parts] of Object.entries({ indexes, checks, references }))
    if (new Set(parts.map(({ name }) => name)).size < parts.length) throw invalid(`two ${list} have the same name`);
  const declaration = declarationArgument({
    key,
    version,
    shape: shape === undefined ? undefined : shapeOf(shape),
    indexes: indexes.map(indexOf),
    checks,
    references: references.map(referenceOf),
  });
  return async (call) => {
    await call.synod.collection(collection, declaration, call.limits());
    return {};
  };
}

export function dropRule(
  { collection: name, rule, check = '', reference = '' }: storeV1.DropRuleRequest__Output,
  rights: CallRights,
): Plan<storeV1.DropRuleResponse> {
  rights.checkCollection('write', name);
  if (rule === undefined) throw invalid('the request needs one of check and reference');
  return async (call) => {
    const collection = await call.collection(name);
    if (rule === 'check') return { dropped: await collection.dropCheck(check, call.limits()) };
    collection.guardDefinitions(({ references = [] }) => {
      for (const each of references) if (each.name === reference) rights.checkCollection('write', each.collection);
    });
    return { dropped: await collection.dropReference(reference, call.limits()) };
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
    const definitions = [...(await readDefinitions(view, prefixes, rights.namespace))];
    definitions.sort(([a], [b]) => (a < b ? -1 : 1));
    return { collections: definitions.map(([name, definition]) => infoToWire(infoOf(name, definition))) };
  };
}

/** Reads a JSON Schema. It is plain JSON, because its keywords begin with the sign that the tags of records have. */
function shapeOf(text: string): Record<string, unknown> {
  let shape: unknown;
  try {
    shape = JSON.parse(text);
  } catch (error) {
    throw invalid(`shape is not JSON: ${(error as Error).message}`);
  }
  if (isPlain(shape)) return shape;
  throw invalid('shape must be a JSON object');
}

function indexOf(index: storeV1.Index__Output, at: number): DeclaredIndex {
  const { name, fields, unique, where, ignoreCase, descending, nullsHigh, words, stores } = index;
  const known = new Set(fields);
  for (const [option, list] of Object.entries({ ignore_case: ignoreCase, descending, nulls_high: nullsHigh })) {
    const other = list.find((field) => !known.has(field));
    if (other !== undefined)
      throw invalid(`indexes[${at}].${option} names ${JSON.stringify(other)}, which is not among its fields`);
  }
  const lists = {
    ignoreCase,
    descending,
    nullsHigh,
    ...(words.length > 0 && { words }),
    ...(stores.length > 0 && { stores }),
  };
  return { name, fields, unique, ...(where !== undefined && { where }), ...lists };
}

function referenceOf(reference: storeV1.Reference__Output, at: number): DeclaredReference {
  const { name, collection, on, onDelete: given, clear } = reference;
  const onDelete =
    given === 'ON_DELETE_UNSPECIFIED' ? 'restrict' : DELETE_ACTIONS.find((action) => ON_DELETE[action] === given);
  if (onDelete === undefined) throw invalid(`references[${at}].on_delete is unknown to this coordinator`);
  return { name, collection, on, onDelete, ...(clear.length > 0 && { clear }) };
}

function infoToWire(info: Info): storeV1.CollectionInfo {
  const {
    name,
    key,
    indexes,
    restoring,
    version = 0,
    shape,
    derives,
    checks = [],
    references = [],
    referrers = [],
  } = info;
  const building = (parts: readonly { readonly name: string; readonly state: string }[]): string[] =>
    parts.filter(({ state }) => state === 'building').map((part) => part.name);
  return {
    name,
    key: [...key],
    indexes: indexes.map((index) => asDeclared(index) as storeV1.Index),
    buildingIndexes: building(indexes),
    restoring: restoring === true,
    ...(typeof shape === 'object' && { shape: JSON.stringify(shape) }),
    version,
    checks: checks.map((check) => ({ name: check.name, condition: check.condition })),
    references: references.map(({ state: _, onDelete, clear = [], ...reference }) => ({
      ...reference,
      onDelete: ON_DELETE[onDelete],
      clear: [...clear],
    })),
    buildingChecks: building(checks),
    buildingReferences: building(references),
    referrers: [...referrers],
    needsRaw: derives === true || shape === 'unknown',
  };
}
