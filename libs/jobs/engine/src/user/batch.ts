// Batches as `mapBatch` sees them.
import type { BatchCall } from '../api/job';
import type { Columns, InputBlock } from '../input/block';
import { badInput } from '../tasks/failure';
import type { Call } from './call';
import { LazyRecord } from './record';
import { Records, type RecordSpan } from './subjects';

/** Number of Parquet rows in a batch. The columns and the pairs of such a batch stay in the processor's cache. */
const BATCH_ROWS = 2_048;

/** Divides a row group of Parquet into batches. Any other block is one batch. */
export function batchesOf(block: InputBlock): InputBlock[] {
  const { rows, offset, position } = block;
  if (rows === undefined) return [block];
  return Array.from({ length: Math.ceil(rows.count / BATCH_ROWS) }, (_, index) => {
    const start = index * BATCH_ROWS;
    const count = Math.min(BATCH_ROWS, rows.count - start);
    return { ...block, offset: offset + start, position: position + start, rows: { ...rows, count } };
  });
}

export function batchOf(span: RecordSpan, call: Call): BatchCall {
  const { block, start, next, offset } = span;
  const { name } = block.document;
  const { source, context } = call.attempt;
  const { params, sideFiles } = context;
  const bytes = block.bytes.subarray(start, next);
  const emitSlice: BatchCall['emitSlice'] = (from, to, value) => call.emitSlice(bytes, from, to, value);
  const fields = {
    key: name,
    document: name,
    offset,
    emit: call.emit,
    count: call.count,
    emitSlice,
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

  constructor(span: RecordSpan, call: Call) {
    this.#span = span;
    this.#call = call;
  }

  get columns(): Columns {
    return (this.#columns ??= columnsOf(this.#span, this.#call));
  }
}

/** Batch without bytes. A job that works on bytes must fail, and not take the batch for an empty one. */
class ParquetBatch extends LazyColumns {
  declare readonly document: string;

  get bytes(): never {
    throw badInput(`${this.document} is Parquet and has no bytes; use columns`);
  }
}

function columnsOf({ block, start, next, offset }: RecordSpan, call: Call): Columns {
  if (block.rows !== undefined) return block.rows.columns(offset, offset + next - start);
  const { name: document, table } = block.document;
  if (table === undefined) throw badInput(`${document} is not read as a table and has no columns; use bytes`);
  const records = new Records({ ...block, offset, bytes: block.bytes.subarray(start, next) });
  const columns = table.names.map((): unknown[] => []);
  for (let span; (span = records.next()) !== undefined;) {
    table.appendTo(columns, new LazyRecord(span, call, call.attempt.settings).value, span);
  }
  return Object.fromEntries(table.names.map((name, at) => [name, columns[at]!]));
}
