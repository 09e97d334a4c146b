// Batches as `mapBatch` sees them.
import type { BatchCall, Vector } from '../api/job';
import type { Columns } from '../input/block';
import { badInput } from '../attempt/failure';
import type { Call } from './call';
import { cellOf, vectorOf } from './column-pairs';
import { LazyRecord } from './record';
import { Records, type RecordSpan } from './subjects';

export function batchOf(span: RecordSpan, call: Call): BatchCall {
  const { block, start, next, offset } = span;
  const { name } = block.document;
  const { source, context } = call.attempt;
  const { params, sideFiles } = context;
  // The reader uses its buffer again, and a failed batch is repeated from it.
  const bytes = Buffer.from(block.bytes.subarray(start, next));
  const emitSlice: BatchCall['emitSlice'] = (from, to, value) => call.emitSlice(bytes, from, to, value);
  const fields = {
    key: name,
    document: name,
    offset,
    emit: call.emit,
    count: call.count,
    emitSlice,
    emitColumns: (keys: unknown, values: unknown) => call.emitColumns(keys, values),
    source,
    params,
    sideFiles,
  };
  return block.rows === undefined
    ? Object.assign(new LazyColumns(span, call), fields, { bytes })
    : Object.assign(new ParquetBatch(span, call), fields);
}

/** Part of a batch that is computed on first use. Its state is truly private, so that user code can print or copy a batch. */
class LazyColumns {
  readonly #span: RecordSpan;
  readonly #call: Call;
  #columns: Columns | undefined;
  #vectors: Record<string, Vector> | undefined;

  constructor(span: RecordSpan, call: Call) {
    this.#span = span;
    this.#call = call;
  }

  get columns(): Columns {
    const span = this.#span;
    return (this.#columns ??=
      span.block.rows === undefined ? csvColumns(span, this.#call) : mapValues(this.#shared(), cellsOf));
  }

  get vectors(): Record<string, Vector> {
    return (this.#vectors ??= mapValues(this.#shared(), copyOf));
  }

  /** Returns the arrays of the reader, which later batches and a repeat of this one use too. */
  #shared(): Record<string, Vector> {
    const { block, offset, start, next } = this.#span;
    return block.rows?.vectors(offset, offset + next - start) ?? mapValues(this.columns, vectorOf);
  }
}

/** Batch without bytes. A job that works on bytes must fail, and not take the batch for an empty one. */
class ParquetBatch extends LazyColumns {
  declare readonly document: string;

  get bytes(): never {
    throw badInput(`${this.document} is Parquet and has no bytes; use columns`);
  }
}

/** Returns a vector that user code may change. The cost grows with its rows, whatever the size of its dictionary. */
function copyOf(vector: Vector): Vector {
  const { length, values, codes } = vector;
  if (codes === undefined || values.length <= length)
    return { length, values: (values as unknown[]).slice(), codes: codes?.slice() };
  return { length, values: cellsOf(vector), codes: codes.map((_code, row) => row) };
}

function cellsOf(vector: Vector): unknown[] {
  const cells = new Array<unknown>(vector.length);
  for (let row = 0; row < cells.length; row++) cells[row] = cellOf(vector, row);
  return cells;
}

function mapValues<From, To>(columns: Record<string, From>, map: (column: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(columns).map(([name, column]) => [name, map(column)]));
}

function csvColumns({ block, start, next, offset }: RecordSpan, call: Call): Columns {
  const { name: document, table } = block.document;
  if (table === undefined) throw badInput(`${document} is not read as a table and has no columns; use bytes`);
  const records = new Records({ ...block, offset, bytes: block.bytes.subarray(start, next) });
  const columns = table.names.map((): unknown[] => []);
  for (let span; (span = records.next()) !== undefined;) {
    table.appendTo(columns, new LazyRecord(span, call, call.attempt.settings).value, span);
  }
  return Object.fromEntries(table.names.map((name, at) => [name, columns[at]!]));
}
