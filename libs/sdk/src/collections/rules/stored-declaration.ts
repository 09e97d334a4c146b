import type { Declaration } from '@synod/records';
import type { CollectionDeclaration } from '../../api/declarations';
import { ref } from './ref';

/**
 * Returns the argument of `Synod.collection` for a declaration in its stored form, as a request, an export or a backup has it. Leaves out
 * `derives` and an unknown shape, because these stand for code.
 */
export function declarationArgument(declared: Declaration): CollectionDeclaration {
  const { key, indexes, version, shape, checks = [], references = [] } = declared;
  return {
    key,
    version,
    shape: shape === 'unknown' ? undefined : shape,
    indexes: Object.fromEntries(indexes.map(({ name, ...index }) => [name, index])),
    checks: Object.fromEntries(checks.map(({ name, condition }) => [name, condition])),
    references: Object.fromEntries(
      references.map(({ name, collection, on, onDelete, clear }) => [name, ref(collection, on, { onDelete, clear })]),
    ),
  };
}
