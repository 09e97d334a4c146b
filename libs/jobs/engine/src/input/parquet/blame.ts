// An error while a Parquet file is read is the file's fault, unless its bytes could not be fetched.
import type { Source } from '@synod/files';
import { AttemptError, badInput } from '../../attempt/failure';
import type { Slice } from './chunks';

/** Failure to fetch bytes. Another attempt may succeed, so the file is not to blame. */
class ReadError extends Error {}

export function sliceOf(source: Pick<Source, 'slice'>): Slice {
  return async (start, end) => {
    if (!(start >= 0 && start <= end)) throw new Error('an offset lies outside the file');
    return source.slice(start, end).catch((cause: unknown) => Promise.reject(new ReadError('', { cause })));
  };
}

/** Returns the error that the attempt fails with. */
export function blamed(error: unknown, file: string, column?: string): unknown {
  if (error instanceof ReadError) return error.cause;
  if (error instanceof AttemptError) return error;
  const place = column === undefined ? '' : `in the column ${JSON.stringify(column)}, `;
  const remedy =
    column === undefined ? '' : '; a job that does not need this column can name the others in input.columns';
  return badInput(`cannot read ${file} as Parquet: ${place}${(error as Error).message}${remedy}`);
}
