import type { ReferenceBuilder } from '../../api/rules';
import { invalid } from '../../arguments';
import { isTarget } from '../relations/target';
import { ReferenceCall } from './declared-rules';

/**
 * Declares that some fields name the key of a record that must exist. If one of them is null or missing, the record refers to nothing. The fields lie
 * at the top of the record, and each holds one value of the parent's type. If two collections refer to each other, declare the first without its
 * reference, then the second, and then the first again.
 *
 * The children are found by their key, or by an index without `where` that begins with these fields. If there is none, the reference gets an index of
 * its own, named `ref:` and its name. Each parent gets one more index entry.
 *
 * Setting a reference needs permission to read the parents. Deleting a parent needs permission to read the children, and to write them if they
 * change. Adding or dropping a reference needs permission to write both collections.
 *
 * `parents` is a collection, or its name. `on` names the field of the child for each field of the parent's key. {@link ReferenceOptions} says what
 * happens to the children of a deleted parent.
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
