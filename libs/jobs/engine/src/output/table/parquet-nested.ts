// Structs, lists and maps as nested columns of Parquet. Source: parquet-format, "LogicalTypes.md", Nested Types.
import type * as Library from 'hyparquet-writer' with { 'resolution-mode': 'import' };
import type { ColumnType } from '../../cells/column-types';
import type { PartType } from '../../manifest/nested-types';

export type SchemaElement = Library.ParquetWriter['schema'][number];

/** Column, or part of a nested column. Both functions pass null on. */
export interface ParquetField {
  /** Element of the field, and then those of its parts, depth first. */
  readonly schema: readonly SchemaElement[];
  /** Returns the JSON data in which a value waits. @throws {TypeError} if the field cannot hold the value */
  readonly store: (value: unknown) => unknown;
  /** Returns the value that the library writes. */
  readonly load: (stored: unknown) => unknown;
}

/** @param leafOf function that returns a field without parts */
export function nestedField(
  name: string,
  type: PartType,
  leafOf: (name: string, type: ColumnType) => ParquetField,
): ParquetField {
  if (typeof type === 'string') return leafOf(name, type);
  if ('item' in type) {
    const item = nestedField('element', type.item, leafOf);
    return {
      schema: [...repeated(name, 'LIST', 1), ...item.schema],
      store: orNull((items: unknown[]) => items.map(item.store)),
      load: orNull((items: unknown[]) => items.map(item.load)),
    };
  }
  if ('key' in type) {
    const [key, value] = [leafOf('key', type.key), nestedField('value', type.value, leafOf)];
    return {
      schema: [...repeated(name, 'MAP', 2), { ...key.schema[0]!, repetition_type: 'REQUIRED' }, ...value.schema],
      store: orNull((map: object) => Object.entries(map).map(([text, it]) => [key.store(text), value.store(it)])),
      load: orNull((entries: unknown[][]) => entries.map((it) => ({ key: key.load(it[0]), value: value.load(it[1]) }))),
    };
  }
  const fields = type.fields.map(([own, part]) => ({ name: own, ...nestedField(own, part, leafOf) }));
  return {
    schema: [{ name, repetition_type: 'OPTIONAL', num_children: fields.length }, ...fields.flatMap((it) => it.schema)],
    store: orNull((struct: Record<string, unknown>) => fields.map((it) => it.store(struct[it.name]))),
    load: orNull((parts: unknown[]) => Object.fromEntries(fields.map((it, at) => [it.name, it.load(parts[at])]))),
  };
}

export function orNull(convert: (value: never) => unknown): (value: unknown) => unknown {
  return (value) => (value === null || value === undefined ? null : convert(value as never));
}

/** Returns the two outer levels of a list or a map. */
function repeated(name: string, type: 'LIST' | 'MAP', partCount: number): SchemaElement[] {
  return [
    { name, repetition_type: 'OPTIONAL', num_children: 1, converted_type: type, logical_type: { type } },
    { name: type === 'LIST' ? 'list' : 'key_value', repetition_type: 'REPEATED', num_children: partCount },
  ];
}
