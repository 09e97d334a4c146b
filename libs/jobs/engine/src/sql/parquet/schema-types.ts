// The SQL types of the columns of a Parquet file. They are the same whether DuckDB reads the file, or Synod does.
import type { FileMetaData, SchemaTree } from 'hyparquet' with { 'resolution-mode': 'import' };
import type { OpenedFile } from '../../input/opened-file';
import { metadataOf } from '../../input/parquet/footer';
import { type Library, loadLibrary } from '../../input/parquet/library';
import { meaningOf } from '../../input/parquet/meaning';
import type { Leaf } from '../../input/parquet/pages';
import { type Shape, shapeOf } from '../../input/parquet/schema';
import { leafType } from '../../input/parquet/types';
import { type FileReading, projectionOf } from '../../input/projection';
import { folded } from '../sql-text';
import { NULL_TYPE, SQL_DIGITS_MAX, type SqlType, typeText } from '../types/sql-type';

const SCALARS = {
  boolean: 'BOOLEAN',
  text: 'VARCHAR',
  json: 'JSON',
  uuid: 'UUID',
  bytes: 'BLOB',
  day: 'DATE',
  null: NULL_TYPE,
  geometry: undefined,
} as const;
const TIMES = { instant: 'TIMESTAMPTZ', 'local time': 'TIMESTAMP', 'time of day': 'TIME' } as const;
const INTEGERS: Readonly<Record<number, string>> = { 8: 'TINYINT', 16: 'SMALLINT', 32: 'INTEGER', 64: 'BIGINT' };

/** Column of a Parquet file, without the columns inside it. */
export interface FileColumn {
  readonly name: string;
  readonly tree: SchemaTree;
  /** Absent if Synod cannot read the column, such as an interval. */
  readonly shape: Shape | undefined;
  /** Absent if Synod cannot read the column, or SQL cannot hold its type. */
  readonly type: SqlType | undefined;
}

/** Returns the columns that a job reads from a Parquet file, each with its type if it has one, and SQL can hold it. */
export async function sqlTypesOf(file: OpenedFile): Promise<[name: string, type: string | undefined][]> {
  const columns = fileColumns(await loadLibrary(), await metadataOf(file.source, file.name), file.reading);
  const present = columns.map(({ name }) => name);
  const named = new Set(projectionOf(file.name, present, file.reading).named);
  return columns
    .filter(({ name }) => named.has(name))
    .map(({ name, type }) => [name, type === undefined || type === NULL_TYPE ? undefined : typeText(type)]);
}

export function fileColumns(library: Library, metadata: FileMetaData, reading: FileReading): FileColumn[] {
  const isBySpark = isWrittenBySpark(metadata);
  return library.parquetSchema(metadata).children.map((tree) => {
    const shape = readableShape(library, tree, reading);
    return { name: tree.element.name, tree, shape, type: shape && shapeType(shape, { isBySpark, isInMap: false }) };
  });
}

/** Reports whether Spark has written a file. Its timestamps of the type INT96 have no digits below a microsecond. */
export function isWrittenBySpark({ created_by: writer = '', key_value_metadata: notes = [] }: FileMetaData): boolean {
  return writer.startsWith('parquet-mr') && notes.some(({ key }) => key.startsWith('org.apache.spark.'));
}

interface LeafPlace {
  readonly isBySpark: boolean;
  readonly isInMap: boolean;
}

class UnreadableColumn extends Error {}

function readableShape(library: Library, tree: SchemaTree, reading: FileReading): Shape | undefined {
  const refuse = (): never => {
    throw new UnreadableColumn();
  };
  try {
    return shapeOf(tree, { typeOf: (element) => leafType(library, element, reading), refuse });
  } catch (error) {
    if (error instanceof UnreadableColumn) return undefined;
    throw error;
  }
}

function shapeType(shape: Shape, place: LeafPlace): SqlType | undefined {
  if (shape.kind === 'leaf') return scalarType(shape.leaves[0]!, place);
  if (shape.kind === 'record') {
    const names = new Set(shape.fields.map(([name]) => folded(name)));
    if (names.size < shape.fields.length || names.values().some((name) => /^$|\0/.test(name))) return undefined;
    const fields = shape.fields.map(([name, field]) => [name, shapeType(field, place)] as const);
    return fields.every((field): field is [string, SqlType] => field[1] !== undefined) ? { fields } : undefined;
  }
  const inner = shapeType(shape.of, shape.kind === 'map' ? { ...place, isInMap: true } : place);
  if (inner === undefined || shape.kind === 'optional') return inner;
  if (shape.kind === 'list') return { item: inner };
  const [key, value] = (inner as { item: Extract<SqlType, { fields: unknown }> }).item.fields;
  return { key: key![1], value: value![1] };
}

function scalarType({ element }: Leaf, { isBySpark, isInMap }: LeafPlace): string | undefined {
  const meaning = meaningOf(element);
  switch (meaning.kind) {
    case 'integer':
      return INTEGERS[meaning.bits] && (meaning.isSigned ? '' : 'U') + INTEGERS[meaning.bits];
    case 'float':
      return meaning.bits === 64 ? 'DOUBLE' : 'FLOAT';
    case 'decimal':
      if (meaning.precision <= SQL_DIGITS_MAX) return `DECIMAL(${meaning.precision},${meaning.scale})`;
      // The values of a wider column choose its type, but they would make a struct of a map.
      return isInMap && meaning.scale <= SQL_DIGITS_MAX ? `DECIMAL(${SQL_DIGITS_MAX},${meaning.scale})` : undefined;
    case 'instant':
    case 'local time':
    case 'time of day':
      return TIMES[meaning.kind] + (meaning.digits < 9 || (element.type === 'INT96' && isBySpark) ? '' : '_NS');
    default:
      return SCALARS[meaning.kind];
  }
}
