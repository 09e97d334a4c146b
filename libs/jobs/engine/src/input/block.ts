import type { Vector } from '../api/job';
import type { OwnTable } from '../manifest/output-manifest';
import type { FolderColumn } from './folder-columns';
import type { Table } from './table';

/** Size of one read from a file. A block of this size stays in the processor's cache. */
export const BLOCK_BYTES = 128 * 1024;
/** Number of Parquet rows in a block. The columns and the pairs of such a block stay in the processor's cache. */
export const BATCH_ROWS = 2_048;
/** Maximum size of a record. An executor keeps a whole record in memory. */
export const RECORD_BYTES_MAX = 128 * 1024 * 1024;

/** Input file, or row of the store. */
export class Document {
  /** Start of the ids of the document's records. It tells apart documents of the same name in different inputs. */
  scope = '';
  /** Whether the document is a record of a collection, whose JSON has tags for dates, bigints and bytes. */
  isTagged = false;
  private decodedName: string | undefined;

  constructor(
    /** Name of the document as bytes, because file names and keys may be invalid UTF-8. */
    readonly rawName: Buffer,
    /** Format of the records. With `value`, the whole document is one record. With `json`, blocks hold JSON lines that are indented. */
    readonly format: 'text' | 'jsonl' | 'json' | 'csv' | 'parquet' | 'value',
    /** Columns and dialect of a CSV document. */
    readonly table?: Table,
    /** Fields that an object of a JSON document gets if it lacks them: those of its folders, and null for the optional columns. */
    readonly constants: readonly FolderColumn[] = [],
    /** Layout that the manifest records, if the document is a part of an output. */
    readonly own?: OwnTable,
  ) {}

  get name(): string {
    return (this.decodedName ??= this.rawName.toString());
  }
}

/** Block of complete records from one input document, including their separators. */
export interface Block {
  readonly document: Document;
  /** Offset in the document at which this block starts. */
  readonly offset: number;
  /** Bytes of the records. The buffer may be reused for the next block. */
  readonly bytes: Buffer;
  /** Rows of a Parquet file. Such a block has no bytes, and its offsets and sizes count rows. */
  readonly rows?: Rows | undefined;
}

/** Values of some rows by column name. */
export type Columns = Record<string, unknown[]>;

/** Decoded rows. An offset is the number of a row in its file. */
export interface Rows {
  readonly count: number;
  readonly at: (offset: number) => object;
  readonly vectors: (start: number, end: number) => Record<string, Vector>;
}

/** Block with its position in the input of a task. */
export interface InputBlock extends Block {
  /**
   * Position of the block in the task's input: the total size of all earlier blocks. An empty block counts as one byte, so that every
   * record has a unique position.
   */
  readonly position: number;
}

/** Input of a map attempt. Blocks are yielded in groups, to avoid one promise for every small row of the store. */
export type Input = AsyncIterable<readonly InputBlock[]>;

export function sizeOf({ bytes, rows }: Block): number {
  return rows?.count ?? bytes.length;
}

/** Returns a block without its first bytes or rows. */
export function withoutFirst({ document, offset, bytes, rows }: Block, count: number): Block {
  return {
    document,
    offset: offset + count,
    bytes: bytes.subarray(count),
    rows: rows && { ...rows, count: rows.count - count },
  };
}
