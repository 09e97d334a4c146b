// Compares the fields that a call names with the handle's schema. A handle whose schema gives no shape accepts every field.
import {
  checkSharedScope,
  type Condition,
  conditionOfCheck,
  type Declaration,
  FieldError,
  naming,
  type Place,
  type Relation,
  type Selection,
  ShapeCheck,
  typesText,
  whereOf,
} from '@synod/records';
import type { RecordSchema } from '../api/collections';
import { shapeOf } from '../schema/shape';
import type { Context } from './context';

const plainHandle = (): string => 'for records that do not fit the schema, use synod.collection(name)';
const uncheckedOption = (path: string): string =>
  `for records that do not fit the schema, pass the option unchecked: [${JSON.stringify(path)}] to find or the relation`;

/** @throws {FieldError} */
export function fitDeclaration(
  schema: RecordSchema | undefined,
  { key, indexes, checks = [], references = [] }: Declaration,
): void {
  const shape = shapeOf(schema);
  if (shape === undefined) return;
  const keyCheck = new ShapeCheck(shape, () => 'the key needs it');
  for (const field of key) keyCheck.field(field);
  for (const index of indexes) {
    const check = new ShapeCheck(shape, () => `or leave the index ${index.name} out of the declaration`);
    for (const field of [...index.fields, ...(index.words ?? [])]) check.field(field);
    check.condition(whereOf(index));
  }
  for (const check of checks)
    new ShapeCheck(shape, () => `the check ${check.name} names it`).condition(conditionOfCheck(check));
  for (const { name, on } of references)
    for (const field of Object.values(on)) new ShapeCheck(shape, () => `the reference ${name} needs it`).field(field);
}

/** Checks the values of a key. */
export function fitKey({ schema, layout, declared }: Context, place: Place): void {
  const shape = shapeOf(schema);
  if (shape === undefined) return;
  const check = new ShapeCheck(shape, plainHandle);
  naming(layout.name, () => {
    for (const [field, value] of Object.entries(layout.keyFields(declared.key, place))) check.value(field, value);
  });
}

/** Checks a condition of a call that has no option `unchecked`. */
export function fitCondition({ schema, layout }: Context, condition: Condition): Condition {
  const shape = shapeOf(schema);
  if (shape !== undefined) naming(layout.name, () => new ShapeCheck(shape, plainHandle).condition(condition));
  return condition;
}

/** Checks a query, but not the queries of its relations. */
export function fitSelection(context: Context, selection: Selection): void {
  const check = checkOf(context, selection);
  if (check === undefined) return;
  const { query, select = [], include } = selection;
  naming(context.layout.name, () => {
    check.condition(query.condition);
    for (const { field } of query.sort) check.field(field);
    for (const field of select) if (!include.some(({ name }) => name === field)) check.field(field);
    for (const { parentFields } of include) for (const field of parentFields) check.field(field);
  });
}

/** Checks further paths of a query, such as those of its totals. */
export function fitPaths(context: Context, selection: Selection, paths: readonly string[]): void {
  const check = checkOf(context, selection);
  naming(context.layout.name, () => {
    for (const path of paths) check?.field(path);
  });
}

/** Checks one relation of the query `selection`, whose collection is `parent`. */
export function fitRelation(parent: Context, selection: Selection, relation: Relation, related: Context): void {
  fitSelection(related, relation);
  naming(related.layout.name, () => {
    checkSharedScope(relation, parent.declared, related.declared);
    for (const [at, field] of relation.fields.entries()) {
      const parentField = relation.parentFields[at] as string;
      const own = checkOf(related, relation)?.field(field)?.types;
      const other = checkOf(parent, selection)?.field(parentField)?.types;
      if (own === undefined || other === undefined || [...own].some((type) => other.has(type))) continue;
      throw new FieldError(
        field,
        `is ${typesText(own)} in the schema, but joins ${JSON.stringify(parentField)}, which is ${typesText(other)}: ` +
          `join fields of one type; ${uncheckedOption(field)}`,
      );
    }
  });
}

function checkOf({ schema }: Context, { unchecked }: Selection): ShapeCheck | undefined {
  const shape = shapeOf(schema);
  return shape && new ShapeCheck(shape, uncheckedOption, unchecked);
}
