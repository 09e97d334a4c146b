// Finds the lists, maps and records in a column. Source: the Apache Parquet format, `LogicalTypes.md`, "Nested Types".
import type { SchemaElement, SchemaTree } from 'hyparquet' with { 'resolution-mode': 'import' };
import { kindOf } from './meaning';
import type { Leaf } from './pages';
import type { LeafType } from './types';

/** Structure of a value. An entry whose definition level is below `definition` is null, or an empty list. */
export type Shape = { readonly leaves: readonly Leaf[] } & (
  | { readonly kind: 'leaf' }
  | { readonly kind: 'optional'; readonly definition: number; readonly of: Shape }
  | { readonly kind: 'list'; readonly definition: number; readonly repetition: number; readonly of: Shape }
  | { readonly kind: 'record'; readonly fields: readonly (readonly [name: string, shape: Shape])[] }
  /** `of` is a list of records with the fields `key` and `value`. */
  | { readonly kind: 'map'; readonly of: Shape }
);

interface Place {
  readonly definition: number;
  readonly repetition: number;
  readonly typeOf: (element: SchemaElement) => LeafType;
  readonly refuse: (tree: SchemaTree, problem: string) => never;
}

export function shapeOf(tree: SchemaTree, tools: Pick<Place, 'typeOf' | 'refuse'>): Shape {
  return field(tree, { ...tools, definition: 0, repetition: 0 });
}

/** Returns the shape of a field with its repetition. A repeated field is a list, with or without an annotation above it. */
function field(tree: SchemaTree, outer: Place, content: typeof contentOf = contentOf): Shape {
  if (tree.element.repetition_type === 'REQUIRED') return content(tree, outer);
  const definition = outer.definition + 1;
  const repetition = outer.repetition + Number(isRepeated(tree));
  const of = content(tree, { ...outer, definition, repetition });
  return { kind: isRepeated(tree) ? 'list' : 'optional', definition, repetition, of, leaves: of.leaves };
}

function contentOf(tree: SchemaTree, place: Place): Shape {
  const { element, children, path } = tree;
  const kind = kindOf(element);
  if (kind === 'INTERVAL' || kind === 'BSON' || kind === 'VARIANT')
    place.refuse(tree, `has the type ${kind}, which is not read`);
  const [first] = children;
  if (first === undefined) {
    if (element.type === undefined) place.refuse(tree, 'is a record without fields');
    const leaf = { ...place.typeOf(element), path, definitionMax: place.definition, repetitionMax: place.repetition };
    return { kind: 'leaf', leaves: [leaf] };
  }
  const wraps = children.length === 1 && isRepeated(first);
  if (!wraps && (kind === 'LIST' || kind === 'MAP')) place.refuse(tree, `is a ${kind} without one repeated field`);
  if (kind === 'LIST') return field(first, place, isElement(first, element.name) ? contentOf : onlyChild);
  // Older writers put MAP_KEY_VALUE in the place of MAP.
  if (wraps && (kind === 'MAP' || kind === 'MAP_KEY_VALUE')) return mapOf(tree, first, place);
  return recordOf(children.map((child) => [child.element.name, field(child, place)]));
}

/** Reports whether the repeated field of a list is itself the element, as in the older form with two levels. */
export function isElement(
  { element: { name }, children }: Pick<SchemaTree, 'element' | 'children'>,
  list: string,
): boolean {
  return children.length !== 1 || isRepeated(children[0]!) || name === 'array' || name === `${list}_tuple`;
}

function mapOf(tree: SchemaTree, pairs: SchemaTree, place: Place): Shape {
  const [key, value, extra] = pairs.children;
  if (key === undefined || extra !== undefined) place.refuse(tree, 'is a MAP without keys and values');
  // A map without values is a set.
  if (value === undefined) return field(pairs, place, onlyChild);
  if (
    key.children.length > 0 ||
    isRepeated(key) ||
    ['JSON', 'GEOMETRY', 'GEOGRAPHY'].includes(kindOf(key.element) ?? '')
  )
    place.refuse(tree, 'is a map whose keys cannot be text');
  const of = field(pairs, place, (_, inner) =>
    recordOf([
      ['key', field(key, inner)],
      ['value', field(value, inner)],
    ]),
  );
  return { kind: 'map', of, leaves: of.leaves };
}

function onlyChild({ children }: SchemaTree, place: Place): Shape {
  return field(children[0]!, place);
}

function recordOf(fields: readonly (readonly [string, Shape])[]): Shape {
  return { kind: 'record', fields, leaves: fields.flatMap(([, { leaves }]) => leaves) };
}

function isRepeated({ element }: SchemaTree): boolean {
  return element.repetition_type === 'REPEATED';
}
