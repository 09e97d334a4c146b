// Two collections whose keys begin with the same field, such as a tenant, keep their records apart by it. A relation must join on that
// field, or say that it does not. `one` without a `sort` has a stricter rule, in single-match.
import { testsOf } from '../conditions/condition';
import type { Declaration } from '../definition';
import { QueryError } from '../field-error';
import type { Relation } from '../plans/query';

/** @throws {QueryError} if the relation could bring records of another tenant unasked */
export function checkSharedScope(relation: Relation, parent: Declaration, related: Declaration): void {
  const { name, fields, parentFields, across, query } = relation;
  if (relation.isSingle) return;
  for (const [at, field] of parent.key.slice(0, -1).entries()) {
    if (related.key[at] !== field || at === related.key.length - 1) return;
    if ([fields, parentFields, across].some((names) => names.includes(field))) continue;
    if (testsOf(query.condition).some((test) => test.field === field)) continue;
    if (identifies(fields, related) || identifies(parentFields, parent)) return;
    // Within a tenant, a relation may span projects, unless it joins on a number that counts within a project.
    if (at > 0 && !hasKeyFieldAfter(at, fields, related) && !hasKeyFieldAfter(at, parentFields, parent)) return;
    const quoted = JSON.stringify(field);
    throw new QueryError(
      `the relation ${JSON.stringify(name)} does not join on ${quoted}, which leads the keys of both collections: ` +
        `add ${quoted}: ${quoted} to its fields, or pass across: [${quoted}] to include the records of every ${field}`,
    );
  }
}

function identifies(fields: readonly string[], { indexes }: Declaration): boolean {
  return indexes.some(
    (index) => index.unique && index.where === undefined && index.fields.every((field) => fields.includes(field)),
  );
}

function hasKeyFieldAfter(at: number, fields: readonly string[], { key }: Declaration): boolean {
  return fields.some((field) => key.indexOf(field) > at);
}
