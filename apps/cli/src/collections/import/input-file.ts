// Opens the file of an import with the readers of jobs.
import type { FileHandle } from 'node:fs/promises';
import {
  type Annotation,
  AttemptError,
  decimalOf,
  type FileRecord,
  type FileRecords,
  openRecords,
} from '@synod/engine';
import type { Source } from '@synod/files';
import type { Fields } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type Heading, headingIn } from '../export-lines';
import { Literal } from './literal';
import { checkApplicable, type FileOptions, readingOf, withFlags } from './options';

export interface InputFile extends FileRecords {
  /** First line of an export. `read` skips that line. */
  readonly heading: Heading | undefined;
  /** Whether the file is a part of an output whose manifest has types for its columns. */
  readonly hasTypes: boolean;
  /** Returns the fields of a record with the types of that manifest. May change the argument. */
  typed(fields: Fields): Fields;
}

export async function openInput(handle: FileHandle, name: string, options: FileOptions): Promise<InputFile> {
  const annotate = (annotation: Annotation, value: unknown): Literal => parquetLiteral(annotation, value, options);
  const file = await openRecords(await sourceOf(handle), name, { ...readingOf(options), annotate }).catch(rethrow);
  checkApplicable(options, file.format);
  const heading = await headingOf(file).catch(rethrow);
  async function* read(): AsyncGenerator<FileRecord> {
    try {
      const records = file.read();
      if (heading !== undefined) await records.next();
      yield* records;
    } catch (error) {
      rethrow(error);
    }
  }
  const columns = Object.entries(file.types);
  // In JSON lines, such a cell is parsed already.
  const texts = columns.filter(([, type]) => type !== 'string' && (type !== 'json' || file.format === 'csv'));
  const literals = texts.map(([column, type]) => ({ column, origin: type, type: storedType(type, options) }));
  function typed(fields: Fields): Fields {
    for (const { column, origin, type } of literals) {
      const cell = Object.hasOwn(fields, column)
        ? (fields[column] as Literal | string | number | boolean | null)
        : null;
      if (cell !== null) fields[column] = new Literal(origin, String(cell), type);
    }
    return fields;
  }
  return { ...file, remarks: file.remarks.map(withFlags), heading, hasTypes: columns.length > 0, typed, read };
}

/** Runs `work`, and adds the place of a record to its error. */
export function atPlace<T>(place: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof SynodError ? new SynodError('invalid-argument', `${place}: ${error.message}`) : error;
  }
}

async function headingOf(file: FileRecords): Promise<Heading | undefined> {
  for await (const { place, content } of file.read())
    return typeof content === 'string' ? atPlace(place, () => headingIn(content)) : undefined;
  return undefined;
}

function parquetLiteral(annotation: Annotation, value: unknown, { utc = false }: FileOptions): Literal {
  const text = String(value);
  if (annotation === 'decimal') return new Literal(annotation, text, typeof value === 'bigint' ? 'bigint' : 'number');
  if (annotation === 'int64') return new Literal(annotation, text, 'integer');
  if (annotation === 'JSON text') return new Literal(annotation, text, 'json');
  const isInstant = annotation === 'timestamp' || (annotation === 'local timestamp' && utc);
  return new Literal(annotation, text, isInstant ? 'date' : 'string');
}

/** Returns the type in a record for a column of an output. It is the type that the same column of Parquet gets. */
function storedType(type: FileRecords['types'][string], { utc = false }: FileOptions): Literal['type'] {
  if (decimalOf(type) !== undefined) return decimalOf(type)?.scale === 0 ? 'integer' : 'number';
  if (type === 'binary') return 'bytes';
  if (type.includes('timestamp')) return utc || !type.startsWith('local') ? 'date' : 'string';
  return type === 'date' || type.startsWith('time') ? 'string' : (type as Literal['type']);
}

/** Returns the bytes that a file has now. Lines that are appended later would be written without a check. */
async function sourceOf(handle: FileHandle): Promise<Source> {
  const { size } = await handle.stat();
  const read = async (offset: number, into: Uint8Array): Promise<number> => {
    const wanted = Math.max(0, Math.min(into.length, size - offset));
    for (let filled = 0; filled < wanted;) {
      const { bytesRead } = await handle.read(into, filled, wanted - filled, offset + filled);
      if (bytesRead === 0) throw new SynodError('failed-precondition', 'the file became shorter during the import');
      filled += bytesRead;
    }
    return wanted;
  };
  const slice = async (start: number, end: number): Promise<Buffer<ArrayBuffer>> => {
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(end, size) - start));
    await read(start, bytes);
    return bytes;
  };
  return { size, read, slice, state: () => 'intact', close: () => undefined };
}

function rethrow(error: unknown): never {
  throw error instanceof AttemptError ? new SynodError('invalid-argument', withFlags(error.message)) : error;
}
