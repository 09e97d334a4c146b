// How a declaration changes the stored definition. Invariant `old-declarations-change-nothing`: during a deploy, old processes restart.
//
//   version of the declaration   indexes and rules                             shape                     mark of derive
//   lower                        stay                                          stays                     stays
//   equal                        are added, unless dropped at this version     is replaced, if given     is added
//   higher                       are added                                     the same                  the same; goes if it says so
import { implies } from '../conditions/implication';
import {
  asDeclared,
  checkSameKey,
  type Declaration,
  type DeclaredIndex,
  type Definition,
  type Dropped,
  fieldTextsOf,
  type Index,
  INDEXES_MAX,
  whereOf,
} from '../definition';
import { collectionError } from '../field-error';
import { conditionOfCheck } from './checks';
import { asDeclaredReference, type DeclaredCheck, type DeclaredReference, RULES_MAX } from '../rule';

/** Kinds of the named parts of a declaration, with the list of each. */
export const PART_LISTS = { index: 'indexes', check: 'checks', reference: 'references' } as const;
export type PartKind = keyof typeof PART_LISTS;

interface Parts {
  readonly index: DeclaredIndex;
  readonly check: DeclaredCheck;
  readonly reference: DeclaredReference;
}

const COMPARISONS: {
  readonly [Kind in PartKind]: {
    text(part: Parts[Kind]): string;
    isSame(a: Parts[Kind], b: Parts[Kind]): boolean;
  };
} = {
  // Conditions are compared by meaning, so that a program may reorder the parts of an `anyOf`.
  index: {
    text: (index) => indexText(index) + (index.where ? ` where ${index.where}` : ''),
    isSame: (a, b) =>
      indexText(a) === indexText(b) &&
      (a.where === b.where || (implies(whereOf(a), whereOf(b)) && implies(whereOf(b), whereOf(a)))),
  },
  check: {
    text: ({ condition }) => condition,
    isSame(a, b) {
      const [first, second] = [conditionOfCheck(a), conditionOfCheck(b)];
      return a.condition === b.condition || (implies(first, second) && implies(second, first));
    },
  },
  reference: { text: referenceText, isSame: (a, b) => referenceText(a) === referenceText(b) },
};

/** Reports whether a declaration is that of an older release. */
export function isOutdated({ version = 0 }: Declaration, stored: Declaration): boolean {
  return version < (stored.version ?? 0);
}

/**
 * Returns the definition with all that a declaration adds, except references; `stored` itself if it adds nothing.
 * @throws {SynodError} `failed-precondition` if the declaration contradicts it
 */
export function withDeclaration(collection: string, stored: Definition | undefined, declared: Declaration): Definition {
  let definition = stored ?? { key: declared.key, indexes: [], nextId: 1 };
  checkSameKey(collection, definition, declared);
  if (isOutdated(declared, definition)) return definition;
  definition = withVersion(definition, declared);
  const state = stored === undefined ? 'ready' : 'building';
  for (const index of newParts(collection, definition, 'index', declared.indexes))
    definition = withIndex(collection, definition, index, state);
  for (const { name, condition } of newParts(collection, definition, 'check', declared.checks)) {
    const { checks = [], nextId: id } = definition;
    definition = { ...definition, checks: [...checks, { name, condition, id, state }], nextId: id + 1 };
  }
  checkRuleCount(collection, definition, 'check');
  return definition;
}

/** A script that only adds an index must not remove what guards the application's records. */
function withVersion(definition: Definition, declared: Declaration): Definition {
  const { version, shape = definition.shape } = declared;
  const isHigher = isOutdated(definition, declared);
  if (isHigher && declared.derives === false)
    return { ...definition, version, shape: declared.shape, derives: undefined, dropped: undefined };
  const derives = declared.derives || definition.derives;
  if (isHigher) return { ...definition, version, shape, derives, dropped: undefined };
  const isSame = derives === definition.derives && JSON.stringify(shape) === JSON.stringify(definition.shape);
  return isSame ? definition : { ...definition, shape, derives };
}

/** @throws {SynodError} `invalid-argument` if the collection has no room for the index */
export function withIndex(
  collection: string,
  definition: Definition,
  index: DeclaredIndex,
  state: Index['state'],
): Definition {
  const { indexes, nextId: id } = definition;
  if (indexes.length < INDEXES_MAX)
    return { ...definition, indexes: [...indexes, { ...asDeclared(index), id, state }], nextId: id + 1 };
  throw collectionError(collection, 'invalid-argument', `it would have over ${INDEXES_MAX} indexes`);
}

export function checkRuleCount(collection: string, definition: Definition, kind: 'check' | 'reference'): void {
  if ((definition[PART_LISTS[kind]]?.length ?? 0) > RULES_MAX)
    throw collectionError(collection, 'invalid-argument', `it would have over ${RULES_MAX} ${PART_LISTS[kind]}`);
}

/**
 * Returns the declared parts that the definition lacks.
 * @throws {SynodError} `failed-precondition` if one differs from the stored part of its name, or was dropped at this version
 */
export function newParts<Kind extends PartKind>(
  collection: string,
  definition: Definition,
  kind: Kind,
  declared: readonly Parts[Kind][] = [],
): Parts[Kind][] {
  const comparison = COMPARISONS[kind];
  const stored = (definition[PART_LISTS[kind]] ?? []) as readonly unknown[] as readonly Parts[Kind][];
  const wasDropped = (part: Parts[Kind]): boolean =>
    definition.dropped?.some(
      (each) => each.kind === kind && each.part.name === part.name && comparison.isSame(each.part as Parts[Kind], part),
    ) === true;
  return declared.filter((part) => {
    const { name } = part;
    const subject = kind === 'index' ? { index: name } : { rule: name };
    const existing = stored.find((each) => each.name === name);
    if (existing === undefined && wasDropped(part)) {
      const version = definition.version ?? 0;
      const problem = `its ${kind} ${name} was dropped at version ${version}; leave it out, or declare version: ${version + 1} to bring it back`;
      throw collectionError(collection, 'failed-precondition', problem, { reason: 'declaration-outdated', ...subject });
    }
    if (existing === undefined || comparison.isSame(existing, part)) return existing === undefined;
    const [was, is] = [comparison.text(existing), comparison.text(part)];
    const problem = `its ${kind} ${name} is ${was}, but ${is} is declared; give the new ${kind} another name`;
    throw collectionError(collection, 'failed-precondition', problem, { reason: 'declaration-differs', ...subject });
  });
}

/** Returns the definition without an index or a rule; `stored` itself if it has none with that id. */
export function withoutPart(stored: Definition, kind: PartKind, id: number): Definition {
  const list = PART_LISTS[kind];
  const parts: readonly { readonly id: number }[] = stored[list] ?? [];
  const kept = parts.filter((part) => part.id !== id);
  if (kept.length === parts.length) return stored;
  return { ...stored, [list]: kept.length === 0 && kind !== 'index' ? undefined : kept };
}

/** Returns the definition with the note that a part must not return at this version. */
export function withDropped(stored: Definition, kind: PartKind, part: Dropped['part']): Definition {
  const declared =
    'condition' in part
      ? { name: part.name, condition: part.condition }
      : 'on' in part
        ? asDeclaredReference(part)
        : asDeclared(part);
  return { ...stored, dropped: [...(stored.dropped ?? []), { kind, part: declared }] };
}

/** Returns the definition with which the build of an index ends; `stored` itself if another process has ended it. */
export function withReadyIndex(stored: Definition, index: Index): Definition {
  const at = stored.indexes.findIndex(({ id, state }) => id === index.id && state === 'building');
  return at < 0
    ? stored
    : { ...stored, indexes: stored.indexes.with(at, { ...asDeclared(index), id: index.id, state: 'ready' }) };
}

function indexText(index: DeclaredIndex): string {
  const { unique, ignoreCase, stores } = index;
  const fields = fieldTextsOf({ ...index, ignoreCase: [] });
  const folded = ignoreCase ? ` ignoring the case of ${JSON.stringify(ignoreCase)}` : '';
  const stored = stores ? ` storing ${JSON.stringify(stores)}` : '';
  return (unique ? 'unique ' : '') + JSON.stringify(fields) + folded + stored;
}

function referenceText({ collection, on, onDelete, clear }: DeclaredReference): string {
  const pairs = Object.entries(on).sort(([a], [b]) => (a < b ? -1 : 1));
  const cleared = clear ? ` of ${JSON.stringify(clear.toSorted())}` : '';
  return `${collection} ${JSON.stringify(Object.fromEntries(pairs))} with ${onDelete}${cleared}`;
}
