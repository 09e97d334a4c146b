// A struct, list or map of a query is a column of the type `json`. The types of its parts travel with it, because JSON would lose them.
import { type ColumnType, isColumnType } from '../cells/column-types';
import type { Column } from '../settings/table';

export type NestedType =
  | { readonly item: PartType }
  | { readonly fields: readonly (readonly [name: string, type: PartType])[] }
  | { readonly key: ColumnType; readonly value: PartType };

export type PartType = ColumnType | NestedType;

/** Column of a table, which may come from a query. */
export interface TableColumn extends Column {
  readonly nested?: NestedType;
}

export function isPartType(type: unknown): type is PartType {
  if (typeof type !== 'object' || type === null) return isColumnType(type);
  const { item, fields, key, value } = type as Record<string, unknown>;
  if ('item' in type) return isPartType(item);
  if ('key' in type) return isColumnType(key) && isPartType(value);
  return (
    Array.isArray(fields) && fields.every((it) => Array.isArray(it) && typeof it[0] === 'string' && isPartType(it[1]))
  );
}
