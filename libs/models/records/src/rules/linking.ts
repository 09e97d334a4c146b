// A reference changes two definitions in one transaction. The child's lists the reference. The parent's lists the child among its
// `referrers`, and has the key index. In a reference to the same collection, both are one.
import { type Declaration, type Definition, type Index, isHiddenIndex, KEY_INDEX } from '../definition';
import { collectionError } from '../field-error';
import { isPlain } from '../record-json';
import { ShapeNode } from '../shape/shape-node';
import { refusesNull } from './shape-guard';
import { checkRuleCount, isOutdated, newParts, withIndex, withoutPart } from './declaring';
import { childIndexName, childSources, isEnforced, readyChildSource } from './references';
import { asDeclaredReference, type DeclaredReference, type Reference } from '../rule';

/** Definitions of a collection and of its parents, by name. A missing collection has no entry. The functions here replace entries. */
export type Definitions = Map<string, Definition>;

export function keyIndexOf({ indexes }: Definition): Index | undefined {
  return indexes.find(({ name }) => name === KEY_INDEX);
}

/**
 * Adds the references of a declaration.
 * @param age `new` if the collection is created by this change, and so has no records
 * @throws {SynodError} `not-found` if a parent is missing; `invalid-argument` if a reference does not name its parent's key
 */
export function addReferences(all: Definitions, collection: string, declared: Declaration, age: 'new' | 'old'): void {
  const own = (): Definition => all.get(collection) as Definition;
  if (isOutdated(declared, own())) return;
  for (const reference of newParts(collection, own(), 'reference', declared.references)) {
    const name = reference.collection;
    const isEmpty = age === 'new' && name === collection;
    const parent = withReferrer(name, parentOf(all, collection, reference), collection, isEmpty ? 'ready' : 'building');
    all.set(name, parent);
    const keyIndex = keyIndexOf(parent) as Index;
    const { references = [], nextId: id } = own();
    const added: Reference = {
      ...asDeclaredReference(reference),
      id,
      state: age === 'new' && keyIndex.state === 'ready' ? 'ready' : 'preparing',
      fields: parent.key.map((field) => reference.on[field] as string),
      keyIndex: keyIndex.id,
    };
    all.set(collection, { ...own(), references: [...references, added], nextId: id + 1 });
  }
  checkRuleCount(collection, own(), 'reference');
  all.set(collection, withChildIndexes(collection, own(), age === 'new' ? 'ready' : 'building'));
}

function parentOf(all: Definitions, collection: string, { name, collection: to, on }: DeclaredReference): Definition {
  const parent = all.get(to);
  if (parent === undefined || parent.dropping || parent.restoring) {
    const problem = `the reference ${name} names ${to}, which ${parent?.restoring ? 'is being restored' : 'does not exist'}`;
    throw collectionError(collection, 'not-found', `${problem}; declare that collection first`, {
      reason: 'collection-not-found',
      rule: name,
    });
  }
  const named = Object.keys(on);
  if (named.length === parent.key.length && parent.key.every((field) => named.includes(field))) return parent;
  const problem = `the reference ${name} names ${JSON.stringify(named)} of ${to}, but must name its key, ${JSON.stringify(parent.key)}`;
  throw collectionError(collection, 'invalid-argument', problem, { rule: name });
}

function withReferrer(name: string, parent: Definition, child: string, state: Index['state']): Definition {
  const { key, referrers = [] } = parent;
  if (referrers.includes(child)) return parent;
  const listed = { ...parent, referrers: [...referrers, child] };
  return keyIndexOf(parent) ? listed : withIndex(name, listed, { name: KEY_INDEX, fields: key, unique: true }, state);
}

/**
 * Refuses a changed definition whose references contradict its schema or `derive`.
 * @throws {SynodError} `invalid-argument`
 */
export function checkReferences(all: Definitions, collection: string): void {
  const definition = all.get(collection) as Definition;
  checkDerivesNothing(collection, definition);
  for (const reference of definition.references ?? []) {
    checkAcceptsNull(collection, definition, reference);
    const parent = all.get(reference.collection);
    if (parent !== undefined) checkTypes(collection, definition, parent, reference);
  }
}

/** Refuses a field that could never name a parent, as a text cannot name a number. */
function checkTypes(collection: string, child: Definition, parent: Definition, reference: Reference): void {
  const [own, other] = [child, parent].map(({ shape }) => (isPlain(shape) ? ShapeNode.of(shape) : ShapeNode.ANY));
  for (const [parentField, field] of Object.entries(reference.on)) {
    const [given, needed] = [own?.field(field).types, other?.field(parentField).types];
    if (given === undefined || needed === undefined || !given.isDisjointFrom(needed)) continue;
    const [is, mustBe] = [given, needed].map((types) => [...types].join(' or '));
    const problem = `${JSON.stringify(field)} has the type ${is}, but ${parentField} of ${reference.collection} has ${mustBe}`;
    throw collectionError(collection, 'invalid-argument', `the reference ${reference.name} cannot work: ${problem}`, {
      rule: reference.name,
      field,
    });
  }
}

/** Refuses a `setNull` that would fail at the first deletion of a parent. */
function checkAcceptsNull(collection: string, definition: Definition, { name, clear = [] }: Reference): void {
  const field = clear.find((each) => refusesNull(definition, each));
  if (field === undefined) return;
  const problem = `the reference ${name} has setNull, but the schema refuses null in ${JSON.stringify(field)}; make the field nullable, or drop the reference`;
  throw collectionError(collection, 'invalid-argument', problem, { rule: name, field });
}

/** The deleter of a parent lacks the children's `derive`, and would leave their derived fields outdated. */
function checkDerivesNothing(collection: string, { derives, references }: Definition): void {
  const clearing = derives && references?.find(({ onDelete }) => onDelete === 'setNull');
  if (!clearing) return;
  throw collectionError(
    collection,
    'invalid-argument',
    `the reference ${clearing.name} has setNull, which cannot run derive; use the default for onDelete, and clear the field in the ` +
      'transaction that deletes the parent',
    { rule: clearing.name },
  );
}

/**
 * Returns the definition with a hidden index for each reference whose children no other index lists.
 * @throws {SynodError} `failed-precondition` if a reference that writers keep has lost its index
 */
export function withChildIndexes(collection: string, stored: Definition, state: Index['state']): Definition {
  let definition = stored;
  for (const reference of stored.references ?? []) {
    const { name, fields } = reference;
    if (state === 'building' && isEnforced(reference) && readyChildSource(definition, reference) === undefined)
      throw collectionError(
        collection,
        'failed-precondition',
        `the reference ${name} needs an index that begins with ${JSON.stringify(fields)}; first declare another, or drop the reference`,
        { rule: name },
      );
    if (childSources(definition, reference).length === 0)
      definition = withIndex(collection, definition, { name: childIndexName(reference), fields, unique: false }, state);
  }
  return definition;
}

/** Removes a reference with the hidden indexes that only it needs. */
export function removeReference(all: Definitions, collection: string, reference: Reference): void {
  const child = withoutIndex(
    withoutPart(all.get(collection) as Definition, 'reference', reference.id),
    childIndexName(reference),
  );
  all.set(collection, child);
  const parent = all.get(reference.collection);
  if (parent?.referrers === undefined || child.references?.some((other) => other.collection === reference.collection))
    return;
  const referrers = parent.referrers.filter((name) => name !== collection);
  all.set(
    reference.collection,
    referrers.length > 0 ? { ...parent, referrers } : withoutIndex({ ...parent, referrers: undefined }, KEY_INDEX),
  );
}

function withoutIndex(definition: Definition, name: string): Definition {
  return { ...definition, indexes: definition.indexes.filter((index) => index.name !== name) };
}

/** Returns a saved definition as it can stand alone: without references, referrers and their hidden indexes. */
export function withoutReferences(saved: Definition): Definition {
  const indexes = saved.indexes.filter((index) => !isHiddenIndex(index));
  return { ...saved, indexes, references: undefined, referrers: undefined };
}
