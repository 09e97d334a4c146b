import { createHash } from 'node:crypto';
import { invalid } from '../arguments';

/** Models of Better Auth and of its plugins. A key names a model or a field in calls; `modelName` and `fieldName` are the stored names. */
export type Schema = Readonly<Record<string, Model>>;

interface Model {
  readonly modelName: string;
  readonly fields: Readonly<Record<string, Field>>;
  readonly indexes?: readonly Partial<Index>[] | undefined;
}

interface Field {
  readonly type: unknown;
  readonly fieldName?: string | undefined;
  readonly unique?: boolean | undefined;
  readonly index?: boolean | undefined;
  readonly defaultValue?: unknown;
  readonly references?: { readonly model: string; readonly field: string; readonly onDelete?: string | undefined };
}

interface Index {
  readonly fields: readonly string[];
  readonly unique: boolean;
}

/** Model as it is stored. */
export interface Table {
  readonly name: string;
  /** Stored name of each field. */
  readonly columns: ReadonlyMap<string, string>;
  /** Columns that hold a date. */
  readonly dates: ReadonlySet<string>;
  readonly indexes: Readonly<Record<string, Index>>;
  /** Columns of this table that point to a row. */
  readonly references: Reference[];
  /** Columns of any table that point to a row of this one. */
  readonly referrers: Reference[];
}

/** Foreign key from `column` of `table` to the column `target` of `parent`. */
export interface Reference {
  /** Name in the declaration of the table's collection. */
  readonly name: string;
  readonly table: Table;
  readonly column: string;
  readonly parent: Table;
  readonly target: string;
  readonly onDelete: string;
  /** Returns the value of `column` after `set default`. */
  readonly defaultOf: () => unknown;
}

/** Tables by their stored names. */
export type Tables = ReadonlyMap<string, Table>;

/** Fields by which Better Auth and its plugins often search, although its schema has no index for them. */
const MISSING_INDEXES: Readonly<Record<string, readonly (readonly string[])[]>> = {
  account: [['accountId', 'providerId']],
  // Each look-up of a verification also deletes the expired ones.
  verification: [['expiresAt']],
  rateLimit: [['lastRequest']],
  apikey: [['expiresAt']],
  member: [['organizationId', 'userId']],
  teamMember: [['teamId', 'userId']],
  invitation: [['organizationId', 'status']],
};
const INDEX_NAME = /^\w{1,64}$/;

/**
 * Derives the tables from a schema.
 * @param further indexes of the application, by model
 * @throws {SynodError} `invalid-argument` if one of those names no field of the schema
 */
export function tablesOf(schema: Schema, further: typeof MISSING_INDEXES = {}): Tables {
  const unknown = Object.keys(further).find((key) => !Object.hasOwn(schema, key));
  if (unknown !== undefined)
    throw invalid(`indexes names the model ${unknown}; the models are ${Object.keys(schema).join(', ')}`);
  const byKey = new Map<string, Table>();
  for (const [key, model] of Object.entries(schema)) {
    // Another plugin may have a model of the same name.
    const missing = (MISSING_INDEXES[key] ?? []).filter((fields) => fields.every((field) => field in model.fields));
    byKey.set(key, tableOf(model, [...missing, ...(further[key] ?? [])]));
  }
  const tables = new Map([...byKey.values()].map((table) => [table.name, table]));
  for (const [key, table] of byKey) {
    for (const [field, { references, defaultValue = null }] of Object.entries(schema[key]?.fields ?? {})) {
      const parent = references && (byKey.get(references.model) ?? tables.get(references.model));
      if (references === undefined || parent === undefined) continue;
      const [column, target] = [columnOf(table, field), columnOf(parent, references.field)];
      const defaultOf = typeof defaultValue === 'function' ? (defaultValue as () => unknown) : () => defaultValue;
      const onDelete = references.onDelete ?? 'cascade';
      const reference = { name: nameOf('ref', [column]), table, column, parent, target, onDelete, defaultOf };
      table.references.push(reference);
      parent.referrers.push(reference);
    }
  }
  return tables;
}

/** Returns the stored name of a field, which may be given by either name. */
export function columnOf({ name, columns }: Pick<Table, 'name' | 'columns'>, field: string): string {
  const column = columns.get(field) ?? [...columns.values()].find((each) => each === field);
  if (column === undefined) throw invalid(`the model ${name} has no field ${JSON.stringify(field)}`);
  return column;
}

function tableOf({ modelName: name, fields, indexes = [] }: Model, further: readonly (readonly string[])[]): Table {
  const columns = new Map([['id', 'id']]);
  const dates = new Set<string>();
  const wanted: Partial<Index>[] = [...indexes];
  for (const [field, { type, fieldName, unique = false, index, references }] of Object.entries(fields)) {
    if (field === 'id') continue;
    columns.set(field, fieldName || field);
    if (type === 'date') dates.add(fieldName || field);
    if (unique || index || references) wanted.push({ fields: [field], unique });
  }
  for (const each of further) {
    if (!Array.isArray(each)) throw invalid(`each index of ${name} must be an array of fields, as in [['createdAt']]`);
    wanted.push({ fields: each });
  }
  const stored = wanted.map(({ fields = [], unique = false }) => ({
    fields: fields.map((field) => columnOf({ name, columns }, field)),
    unique,
  }));
  return {
    name,
    columns,
    dates,
    indexes: Object.fromEntries(stored.map((each) => [nameOf(each.unique ? 'unique' : 'by', each.fields), each])),
    references: [],
    referrers: [],
  };
}

/** Returns a name that only this index or reference has, because neither can change under its name. */
function nameOf(kind: 'unique' | 'by' | 'ref', fields: readonly string[]): string {
  const name = [kind, ...fields].join('_');
  if (INDEX_NAME.test(name) && !fields.some((field) => field.includes('_'))) return name;
  const hash = createHash('sha256').update(JSON.stringify(fields)).digest('hex');
  return `${name.replaceAll(/\W/g, '_').slice(0, 55)}-${hash.slice(0, 8)}`;
}
