import type { ReferenceBuilder } from '../../api/rules';
import { invalid } from '../../arguments';
import { isTarget } from '../relations/target';
import { ReferenceCall } from './declared-rules';

/**
 * Declares that some fields name the key of a record that must exist. If one of them is null or missing, the record refers to nothing.
 * @param parents collection, or its name, which may be that of the collection that is being declared
 * @param on field of the child for each field of the parent's key
 * @example
 * ```ts
 * const authors = await synod.collection('authors', { key: ['id'] });
 * const novels = await synod.collection('novels', {
 *   key: ['id'],
 *   references: { author: ref(authors, { id: 'authorId' }, { onDelete: 'cascade' }) },
 * });
 * await authors.put({ id: 1 });
 * await novels.put({ id: 7, authorId: 1 });
 * await authors.delete({ id: 1 });
 * console.log(await novels.get({ id: 7 }));
 * ```
 */
export const ref: ReferenceBuilder = (parents: unknown, on: unknown, options: unknown = {}, ...surplus: unknown[]) => {
  if (typeof parents !== 'string' && !isTarget(parents))
    throw invalid('ref takes a collection or its name first: await the collection, and pass it without in(tx)');
  if (surplus.length > 0) throw invalid('ref(collection, on, options) takes no argument 4');
  return new ReferenceCall(parents, on, options) as never;
};
