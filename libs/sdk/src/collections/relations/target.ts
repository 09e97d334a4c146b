import {
  type Relation,
  type Relations,
  relationsBy,
  relationsReadBy,
  type RowView,
  type Selection,
} from '@synod/records';
import { type Call, waitFor } from '@synod/runtime';
import type { Context } from '../context';
import { fitRelation, fitting } from '../schema-fit';

export const CONTEXT = Symbol.for('synod.collection');

/** Handle of a collection, as a relation names it: plain, traced or lazy. */
export interface Target {
  readonly name: string;
  /** Returns a promise until a lazy collection is declared. */
  [CONTEXT](): Context | Promise<Context>;
}

export function isTarget(value: unknown): value is Target {
  return typeof (value as Partial<Target> | undefined)?.[CONTEXT] === 'function';
}

/** Declares the lazy collections of all relations, and checks the joins. It must precede the query's snapshot, which could not read them otherwise. */
export async function openTargets(parent: Context, selection: Selection<Target>, call: Call): Promise<void> {
  const relations = relationsBelow(selection);
  for (const { name, target } of relations) {
    const opening = target[CONTEXT]();
    const { calls } =
      'then' in opening ? await waitFor(parent.waits, call, opening, 'the declaration of a collection') : opening;
    // Another connection may have another user, namespace or cluster.
    if (calls !== parent.calls)
      throw parent.layout.error(
        'invalid-argument',
        `the relation ${JSON.stringify(name)} names a collection of another connection`,
      );
  }
  const related = relations.map(({ target }) => contextOf(target));
  await fitting([...new Set([parent, ...related])], call, () => fitRelations(parent, selection));
}

function relationsBelow(selection: Selection<Target>): Relation<Target>[] {
  return relationsReadBy(selection).flatMap((relation) => [relation, ...relationsBelow(relation)]);
}

function fitRelations(parent: Context, selection: Selection<Target>): void {
  for (const relation of relationsReadBy(selection)) {
    const related = contextOf(relation.target);
    fitRelation(parent, selection, relation, related);
    fitRelations(related, relation);
  }
}

/** Returns the reader of related collections in a snapshot, after `openTargets`. */
export function relationsIn(view: RowView): Relations<Target> {
  return relationsBy((target, read) => read(contextOf(target).reader, view));
}

/** Returns the collection of a relation, after `openTargets`. */
export function contextOf(target: Target): Context {
  return target[CONTEXT]() as Context;
}
