import { type DeclaredIndex, type DeclaredReference, fieldTextsOf, isPlain } from '@synod/records';
import type { CollectionInfo } from '@synod/sdk';
import { table } from '../format';

/** Returns a table of the indexes of collections, and one of their rules if they have any. */
export function listText(collections: readonly CollectionInfo[]): string {
  const indexes = table([['COLLECTION', 'INDEX', 'FIELDS', 'UNIQUE', 'STATE'], ...collections.flatMap(indexRows)]);
  const rules = collections.flatMap(ruleRows);
  return rules.length === 0 ? indexes : `${indexes}\n${table([['COLLECTION', 'RULE', 'STATE', 'CONTENT'], ...rules])}`;
}

function indexRows({ name, key, indexes, restoring }: CollectionInfo): string[][] {
  return [{ name: 'key', fields: key, unique: true, state: 'ready' }, ...indexes].map((index) => [
    name,
    index.name,
    fieldsText(index),
    index.unique ? 'yes' : 'no',
    restoring ? 'restoring' : index.state,
  ]);
}

function ruleRows({
  name,
  version,
  shape,
  derives,
  checks = [],
  references = [],
  restoring,
}: CollectionInfo): string[][] {
  const rows: string[][] = [];
  const add = (rule: string, content: string, state = 'ready'): void =>
    void rows.push([name, rule, restoring ? 'restoring' : state, content]);
  if (version) add('version', String(version));
  if (shape) add('shape', shapeText(shape));
  if (derives) add('derive', 'runs in the application; other writers need --raw');
  for (const check of checks) add(`check ${check.name}`, check.condition, check.state);
  for (const reference of references) add(`reference ${reference.name}`, referenceText(reference), reference.state);
  return rows;
}

function fieldsText(index: DeclaredIndex): string {
  const stored = index.stores === undefined ? '' : ` stores ${index.stores.join(', ')}`;
  return fieldTextsOf(index).join(', ') + stored + (index.where === undefined ? '' : ` where ${index.where}`);
}

/** Names the fields of a shape, with a question mark after an optional one. */
function shapeText(shape: NonNullable<CollectionInfo['shape']>): string {
  if (shape === 'unknown') return "unknown, because the schema's library gives none; other writers need --raw";
  const { properties, required } = shape;
  if (!isPlain(properties)) return 'see --json';
  const isRequired = (field: string): boolean => Array.isArray(required) && required.includes(field);
  return Object.keys(properties)
    .map((field) => (isRequired(field) ? field : `${field}?`))
    .join(', ');
}

function referenceText({ collection, on, onDelete, clear }: DeclaredReference): string {
  const cleared = clear === undefined ? '' : ` of ${clear.join(', ')}`;
  return `${Object.values(on).join(', ')} to ${collection} (${Object.keys(on).join(', ')}), on delete ${onDelete}${cleared}`;
}
