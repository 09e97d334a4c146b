// Compares the fields that a call names with the handle's schema. A handle without a schema goes by the stored shape, unless it is raw.
import {
  checkSharedScope,
  type Condition,
  conditionOfCheck,
  type Declaration,
  type Definition,
  FieldError,
  naming,
  type Place,
  type Query,
  type RecordShape,
  recordShapeOf,
  type Relation,
  relationsReadBy,
  type Selection,
  ShapeCheck,
  sortedPathsOf,
  typesText,
  whereOf,
  wholeConditionOf,
} from '@synod/records';
import type { Call } from '@synod/runtime';
import type { RecordSchema } from '../api/declarations';
import { shapeOf } from '../schema/shape';
import { type Context, hasKind } from './context';
import { newestRow } from './writes/single-write';

const rawHandle = (): string =>
  'for records that do not fit the schema, use synod.collection(name, undefined, { raw: true })';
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
    for (const field of [...index.fields, ...(index.words ?? []), ...(index.stores ?? [])]) check.field(field);
    check.condition(whereOf(index));
  }
  for (const check of checks)
    new ShapeCheck(shape, () => `the check ${check.name} names it`).condition(conditionOfCheck(check));
  for (const { name, on } of references)
    for (const field of Object.values(on)) new ShapeCheck(shape, () => `the reference ${name} needs it`).field(field);
}

/**
 * Runs a check by the shapes of some handles. A stored shape is only a guess, so its refusal counts only with the present definition.
 * @returns a promise only if it must read that definition
 */
export function fitting(contexts: readonly Context[], call: Call, check: () => void): Promise<void> | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    const guessing = contexts.filter(goesByStoredShape);
    if (guessing.length === 0 || !hasKind(error, 'invalid-argument')) throw error;
    return Promise.all(guessing.map((context) => newestRow(context, context.layout.prefix, call))).then((rows) => {
      for (const [at, { reader }] of guessing.entries()) reader.definitionIn(rows[at]);
      check();
    });
  }
}

/** Reports whether a check passes by the shapes that are known now. */
export function seemsToFit(check: () => void): boolean {
  try {
    check();
    return true;
  } catch (error) {
    if (hasKind(error, 'invalid-argument')) return false;
    throw error;
  }
}

/** Checks the values of a key. Call it within `fitting`. */
export function fitKey(context: Context, place: Place): void {
  const { layout, declared } = context;
  fit(context, handleShape(context), (shape) => {
    const check = new ShapeCheck(shape, rawHandle);
    for (const [field, value] of Object.entries(layout.keyFields(declared.key, place))) check.value(field, value);
  });
}

/** Checks a condition of a call that has no option `unchecked`. Call it within `fitting`. */
export function fitCondition(context: Context, condition: Condition): void {
  fit(context, handleShape(context), (shape) => new ShapeCheck(shape, rawHandle).condition(condition));
}

/**
 * Checks a query, but not the queries of its relations. A schema checks at once, and a stored shape whenever the query is planned.
 * @param paths further paths of the query, such as those of its totals
 * @returns the query to run
 */
export function fittedQuery(context: Context, selection: Selection, paths: readonly string[] = []): Query {
  if (!goesByStoredShape(context)) {
    fitSelection(context, shapeOf(context.schema), selection, paths);
    return selection.query;
  }
  const checkBy = (definition: Definition): void => fitSelection(context, recordShapeOf(definition), selection, paths);
  return { ...selection.query, checkBy };
}

/** Checks one relation of the query `selection`, whose collection is `parent`. Call it within `fitting`. */
export function fitRelation(parent: Context, selection: Selection, relation: Relation, related: Context): void {
  const [shape, parentShape] = [handleShape(related), handleShape(parent)];
  fitSelection(related, shape, relation, relation.paths);
  naming(related.layout.name, () => {
    checkSharedScope(relation, parent.declared, related.declared);
    for (const [at, field] of relation.fields.entries()) {
      const parentField = relation.parentFields[at] as string;
      const other =
        parentShape && naming(parent.layout.name, () => checkOf(parentShape, selection).field(parentField)?.types);
      const own = shape && checkOf(shape, relation).field(field)?.types;
      if (own === undefined || other === undefined || [...own].some((type) => other.has(type))) continue;
      throw new FieldError(
        field,
        `is ${typesText(own)} in the schema, but joins ${JSON.stringify(parentField)}, which is ${typesText(other)}: ` +
          `join fields of one type; ${uncheckedOption(field)}`,
      );
    }
  });
}

function fitSelection(
  context: Context,
  shape: RecordShape | undefined,
  selection: Selection,
  paths: readonly string[] = [],
): void {
  const { query, select = [], include } = selection;
  fit(context, shape, (known) => {
    const check = checkOf(known, selection);
    check.condition(wholeConditionOf(query));
    for (const field of sortedPathsOf(query.sort)) check.field(field);
    for (const field of select) if (!include.some(({ name }) => name === field)) check.field(field);
    for (const { parentFields } of relationsReadBy(selection)) for (const field of parentFields) check.field(field);
    for (const path of paths) check.field(path);
  });
}

function fit({ layout }: Context, shape: RecordShape | undefined, check: (shape: RecordShape) => void): void {
  if (shape !== undefined) naming(layout.name, () => check(shape));
}

function checkOf(shape: RecordShape, { unchecked }: Selection): ShapeCheck {
  return new ShapeCheck(shape, uncheckedOption, unchecked);
}

function goesByStoredShape({ writer }: Context): boolean {
  return writer?.hasSchema !== true && writer?.isRaw !== true;
}

function handleShape(context: Context): RecordShape | undefined {
  if (!goesByStoredShape(context)) return shapeOf(context.schema);
  return context.reader.known && recordShapeOf(context.reader.known.definition);
}
