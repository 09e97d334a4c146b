import type { FolderColumn } from './folder-columns';
import type { ColumnType } from '../cells/column-types';
import type { Reading } from '../settings/reading';
import type { StageSettings } from '../settings/stages';
import { badInput } from '../attempt/failure';

/** Needs of the function that gets the rows of a table. */
export interface Demand {
  /** Maximum number of Parquet rows in a block. */
  readonly batchRows?: number | undefined;
  /** Types that the function will give to columns. The reader of Parquet may then skip a costly value in between. */
  readonly declared?: ReadonlyMap<string, ColumnType>;
  /** Columns that do not allow null. Present only for a pipeline, whose other columns allow it. */
  readonly required?: ReadonlySet<string>;
}

/** Parquet type that a value no longer shows once it is text or a number. */
export type Annotation = 'timestamp' | 'local timestamp' | 'day' | 'time of day' | 'decimal' | 'int64' | 'JSON text';

/** Settings for reading one file. */
export interface FileReading extends Reading, Demand {
  /** Work of the job, if it is a stage of a pipeline. The rows of a pipeline have typed values. */
  readonly stage?: StageSettings;
  readonly tableColumns?: readonly string[];
  /** Columns that the folders above the file give. */
  readonly folders?: readonly FolderColumn[];
  /** Function whose result takes the place of each Parquet value with such a type. JSON arrives unparsed. */
  readonly annotate?: (annotation: Annotation, value: unknown) => unknown;
}

/** Columns that the rows of one file have. */
export interface Projection {
  /** Columns of the file that the job names; by default, all. */
  readonly named: readonly string[];
  /** Columns that the file lacks, with their value in every row. */
  readonly constants: readonly FolderColumn[];
}

/** @throws {AttemptError} if the file and its folders lack a column that the job demands */
export function projectionOf(file: string, present: readonly string[], reading: FileReading): Projection {
  const { tableColumns, columns = tableColumns, optionalColumns = [], folders = [] } = reading;
  const others = new Map([...optionalColumns.map((name): FolderColumn => [name, null]), ...folders]);
  for (const name of present) others.delete(name);
  const missing = columns?.find((name) => !present.includes(name) && !others.has(name));
  if (missing !== undefined) {
    throw badInput(
      `${file} has no column ${JSON.stringify(missing)} of input.columns; its columns are ${JSON.stringify(present.slice(0, 20))}. If only some files have it, name it in input.optionalColumns`,
    );
  }
  const wanted = columns && [...new Set([...columns, ...optionalColumns])];
  const named = wanted?.filter((name) => !others.has(name)) ?? present;
  const constants = [...others].filter(([name]) => wanted?.includes(name) ?? true);
  return { named, constants };
}
