// Rows go into folders such as `year=2026/shop=a/`, as in Hive. A task's rows come in any order, and it may have thousands of partitions.
// So it sorts them in a temporary file, and writes one partition after the other at its end.
import { closeSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { types } from 'node:util';
import { SynodError } from '@synod/runtime';
import { badInput } from '../../attempt/failure';
import { cellText } from '../../cells/converter';
import { NULL_VALUE } from '../../input/folder-columns';
import { PARTITIONS_MAX, tooManyPartitions } from '../../manifest/part-names';
import type { Column } from '../../settings/table';
import { shown } from '../../values/shown';
import { cellReader } from './cells';

/** Longest name of a folder on common file systems. */
const NAME_LENGTH_MAX = 255;
/** Longest path of a partition. A whole key of S3 has at most 1,024 bytes. */
const PATH_LENGTH_MAX = 512;
/** Size of the rows that wait in memory. */
const MEMORY_BYTES = 8 * 2 ** 20;
const LENGTH_BYTES = 4;
/** Size of the head of a chunk: the index of its partition, and the size of its rows. */
const HEAD_BYTES = 8;

/**
 * Returns a function that gives the folders of a row, with a slash after each.
 * @param columns absent if each object is written as it is
 */
export function partitionOf(
  partitionBy: readonly string[],
  columns: readonly Column[] | undefined,
): (row: Readonly<Record<string, unknown>>) => string {
  const levels = partitionBy.map((name) => {
    const read = cellReader(columns?.find((column) => column.name === name) ?? { name });
    // Readers skip a folder whose name begins with a dot or an underscore.
    const start = `${escaped(name).replace(/^[._]/, percent)}=`;
    return (row: Readonly<Record<string, unknown>>): string => {
      if (columns === undefined && row[name] === undefined)
        throw new TypeError(`the row has no field ${shown(name)} for partitionBy; write null where it has no value`);
      const cell = read(row);
      const text = types.isUint8Array(row[name]) ? undefined : cellText(cell);
      if (cell !== null && text === undefined)
        throw new TypeError(`partitionBy needs text, a number or a time in ${shown(name)}, not ${shown(row[name])}`);
      const folder = start + (text === undefined ? NULL_VALUE : valueName(text));
      if (folder.length > NAME_LENGTH_MAX) throw tooLong(folder, NAME_LENGTH_MAX);
      return `${folder}/`;
    };
  });
  return (row) => {
    const path = levels.map((folderOf) => folderOf(row)).join('');
    if (path.length > PATH_LENGTH_MAX) throw tooLong(path, PATH_LENGTH_MAX);
    return path;
  };
}

function valueName(text: string): string {
  // Readers would take these texts for null, or such a folder for a checksum, which they skip.
  const isMisread = text === NULL_VALUE || /^null$/i.test(text);
  return isMisread ? percent(text[0]!) + text.slice(1) : escaped(text).replace(/\.(?=crc$)/, percent);
}

/** Leaves only letters, digits, `-`, `_` and `.` as they are. */
function escaped(text: string): string {
  return /^[\w.-]*$/.test(text) ? text : encodeURIComponent(text).replace(/[!'()*~]/g, percent);
}

function percent(character: string): string {
  return `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
}

function tooLong(path: string, lengthMax: number): RangeError {
  return new RangeError(
    `the folder ${shown(path)} of partitionBy has more than ${lengthMax} characters with its escapes; partition by a shorter value`,
  );
}

/** Range of the temporary file with the chunks of one spill, in the order of their partitions. */
interface Run {
  /** Offset of the next chunk's rows. */
  at: number;
  readonly end: number;
  /** Head of the next chunk. Absent at the end of the run. */
  next: { readonly partition: number; readonly size: number } | undefined;
}

/** Encoded rows of one attempt, by partition. Needs one open file, and memory that does not grow with the rows. */
export class PartitionedRows {
  /** Index of each partition, in the order of its first row. */
  private readonly indexes = new Map<string, number>();
  /** Rows since the last spill, each after its length. */
  private memory = Buffer.allocUnsafe(MEMORY_BYTES);
  private used = 0;
  /** Offsets in `memory` of the rows of each partition. */
  private offsets: number[][] = [];
  private readonly runs: Run[] = [];
  private file: number | undefined;
  private fileSize = 0;

  /** @param path path of the temporary file */
  constructor(private readonly path: string) {}

  get partitions(): string[] {
    return [...this.indexes.keys()];
  }

  /** @param value result of `rowEncoder` */
  add(value: Buffer): void {
    const start = value.indexOf(0x0a) + 1;
    const index = this.indexes.getOrInsert(value.toString('latin1', 0, start - 1), this.indexes.size);
    if (index >= PARTITIONS_MAX) throw badInput(tooManyPartitions());
    const size = LENGTH_BYTES + value.length - start;
    if (this.used + size > this.memory.length) this.spill();
    if (size > this.memory.length) this.memory = Buffer.allocUnsafe(size);
    (this.offsets[index] ??= []).push(this.used);
    this.memory.writeUInt32LE(size - LENGTH_BYTES, this.used);
    value.copy(this.memory, this.used + LENGTH_BYTES, start);
    this.used += size;
  }

  /** Yields the rows of a partition in their order. Call it once for each index, in ascending order, after the last `add`. */
  *rowsOf(index: number): Generator<Buffer> {
    for (const run of this.runs) {
      if (run.next?.partition !== index) continue;
      const chunk = this.read(run.at, run.next.size);
      this.advance(run, run.at + chunk.length);
      for (let at = 0; at < chunk.length; at = endOfRow(chunk, at)) yield rowAt(chunk, at);
    }
    for (const at of this.offsets[index] ?? []) yield rowAt(this.memory, at);
  }

  close(): void {
    if (this.file === undefined) return;
    closeSync(this.file);
    rmSync(this.path, { force: true });
  }

  private spill(): void {
    const bytes = Buffer.allocUnsafe(this.used + HEAD_BYTES * this.offsets.length);
    let size = 0;
    // The array has no entry for a partition without new rows, and `forEach` skips such holes.
    this.offsets.forEach((offsets, index) => {
      const head = size;
      size += HEAD_BYTES;
      for (const at of offsets) size += this.memory.copy(bytes, size, at, endOfRow(this.memory, at));
      bytes.writeUInt32LE(index, head);
      bytes.writeUInt32LE(size - head - HEAD_BYTES, head + LENGTH_BYTES);
    });
    this.file ??= openSync(this.path, 'w+', 0o600);
    writeFileSync(this.file, bytes.subarray(0, size));
    const run = { at: 0, end: this.fileSize + size, next: undefined };
    this.advance(run, this.fileSize);
    this.runs.push(run);
    this.fileSize += size;
    this.offsets = [];
    this.used = 0;
  }

  /** Moves a run to the chunk that begins at an offset. */
  private advance(run: Run, offset: number): void {
    const head = offset < run.end ? this.read(offset, HEAD_BYTES) : undefined;
    run.next = head && { partition: head.readUInt32LE(0), size: head.readUInt32LE(LENGTH_BYTES) };
    run.at = offset + HEAD_BYTES;
  }

  private read(offset: number, size: number): Buffer {
    const bytes = Buffer.allocUnsafe(size);
    if (readSync(this.file!, bytes, 0, size, offset) < size)
      throw new SynodError('corrupt', `${this.path} was cut short`);
    return bytes;
  }
}

function endOfRow(rows: Buffer, at: number): number {
  return at + LENGTH_BYTES + rows.readUInt32LE(at);
}

function rowAt(rows: Buffer, at: number): Buffer {
  return rows.subarray(at + LENGTH_BYTES, endOfRow(rows, at));
}
