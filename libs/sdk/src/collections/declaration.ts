import {
  checkedShape,
  checkName,
  type Declaration,
  type Fields,
  type DeclaredIndex,
  INDEX_FIELDS_MAX,
  INDEX_LISTS,
  isOrdering,
  type Layout,
  namesDirection,
  orderedField,
  withIndexOptions,
} from '@synod/records';
import type { RecordSchema } from '../api/declarations';
import { checkFields, checkFunction, checkObject, invalid, wrong } from '../arguments';
import { storedShapeOf } from '../schema/shape';
import { type Context, type Derive, hasKind } from './context';
import { checksRecords } from './record-type';
import type { Target } from './relations/target';
import { rulesOf } from './rules/declared-rules';
import { fitDeclaration } from './schema-fit';

/** Checks the second argument of `Synod.collection`, and returns a copy. */
export function declarationOf(
  layout: Layout,
  given: unknown,
): Pick<Context, 'declared' | 'schema' | 'derive'> & { readonly parents: readonly Target[] } {
  try {
    checkObject(given, 'the declaration');
    const misplaced = ['raw', 'background', 'onProgress'].find((option) => option in given);
    if (misplaced !== undefined) throw invalid(`${misplaced} belongs into the third argument, after the declaration`);
    checkFields(given, 'the declaration', [
      'schema',
      'key',
      'indexes',
      'derive',
      'version',
      'checks',
      'references',
      'shape',
    ]);
    const {
      schema,
      key,
      indexes = {},
      derive,
    } = given as { schema?: Partial<RecordSchema> | null; key?: unknown; indexes?: unknown; derive?: unknown };
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
      throw wrong(schema, 'schema', 'a Standard Schema, such as one of zod');
    if (derive !== undefined) checkFunction(derive, 'derive');
    checkObject(indexes, 'indexes');
    const keyFields = fieldsOf(key, 'key');
    const { parents, ...rules } = rulesOf(given, keyFields);
    const declared: Declaration = {
      key: keyFields,
      indexes: Object.entries(indexes).map(indexOf),
      ...rules,
      ...codeIn(schema as RecordSchema | undefined, (given as Fields)['shape']),
      ...(derive !== undefined && { derives: true }),
    };
    const nested = declared.key.find((field) => field.includes('.'));
    if (nested !== undefined)
      throw invalid(`key names ${JSON.stringify(nested)}: only an index may have nested fields`);
    fitDeclaration(schema as RecordSchema | undefined, declared);
    return { declared, schema: schema as RecordSchema | undefined, derive: derive as Derive | undefined, parents };
  } catch (error) {
    throw hasKind(error, 'invalid-argument') ? layout.error(error.kind, error.message, error.details) : error;
  }
}

/** Only the application's own declaration, which has its schema, can say that there is no `derive`. So can `shape: null`. */
function codeIn(schema: RecordSchema | undefined, shape: unknown): Pick<Declaration, 'shape' | 'derives'> {
  if (checksRecords(schema)) {
    if (shape !== undefined) throw invalid('the declaration has both schema and shape: the schema gives its own shape');
    return { shape: storedShapeOf(schema as RecordSchema), derives: false };
  }
  if (shape === null) return { derives: false };
  return shape === undefined ? {} : { shape: checkedShape(shape) };
}

function indexOf([name, given]: [string, unknown]): DeclaredIndex {
  checkName(name, 'an index');
  if (name === 'key') throw invalid('the index key is always there; choose another name');
  const options = Array.isArray(given) ? { fields: given } : given;
  checkFields(options, `indexes.${name}`, ['fields', 'unique', 'where', ...INDEX_LISTS]);
  const { fields = [], unique = false, ...others } = options as Record<string, unknown>;
  if (typeof unique !== 'boolean') throw wrong(unique, `indexes.${name}.unique`, 'true or false');
  const listed: unknown[] = Array.isArray(fields) ? fields : [undefined];
  const names = listed.map((field) => (isOrdering(field) ? orderedField(field).field : field));
  const hasOnlyWords = names.length === 0 && others['words'] !== undefined;
  const option = Array.isArray(given) ? `indexes.${name}` : `indexes.${name}.fields`;
  const index = withIndexOptions({ name, fields: hasOnlyWords ? [] : fieldsOf(names, option), unique }, others);
  const orders = listed.filter(isOrdering).map((ordering) => orderedField(ordering));
  const joined = (flag: keyof (typeof orders)[number], list: readonly string[] = []): string[] =>
    list.concat(orders.filter((order) => order[flag]).map(({ field }) => field));
  return withIndexOptions(index, {
    ...index,
    ignoreCase: joined('ignoreCase', index.ignoreCase),
    descending: joined('isDescending', index.descending),
    nullsHigh: joined('nullsHigh', index.nullsHigh),
  });
}

function fieldsOf(given: unknown, name: string): string[] {
  const fields: unknown[] = Array.isArray(given) ? [...(given as unknown[])] : [];
  const isName = (field: unknown): field is string => typeof field === 'string' && field !== '';
  if (
    fields.length === 0 ||
    fields.length > INDEX_FIELDS_MAX ||
    !fields.every(isName) ||
    new Set(fields).size < fields.length
  )
    throw invalid(`${name} must be an array of 1 to ${INDEX_FIELDS_MAX} different field names`);
  // Other libraries mean a descending order by this. Here it would index a field that no record has.
  const descending = fields.find(namesDirection);
  if (descending === undefined) return fields;
  throw invalid(
    `${name} names ${JSON.stringify(descending)}: names have no direction; a query takes sort, and an index desc('field')`,
  );
}
