import type * as Library from 'hyparquet-writer' with { 'resolution-mode': 'import' };
import type { Sink } from '@synod/files';
import type { ColumnType } from '../api/table';
import type { Column } from '../settings/table';
import { timeUnits } from './cells';
import type { ResultSink } from '../attempt/result-sink';

/** Limits of a row group. A group stays on the heap until it is written, and is the unit in which a later job divides the file. */
const GROUP = { rowsMax: 100_000, bytesMax: 16 * 2 ** 20 } as const;
/** Estimated memory of a cell, without its text. */
const CELL_OVERHEAD_BYTES = 16;
const DAY_MS = 86_400_000;

type SchemaElement = Library.ParquetWriter['schema'][number];
type Stored = string | number | boolean;
type ParquetType = Omit<SchemaElement, 'name'> & { from?: (cell: Stored) => unknown };

/** Parquet type of each kind of column, and the conversion of a cell from the form that `rowEncoder` gives it. */
const TYPES: Readonly<Record<ColumnType, ParquetType>> = {
  string: { type: 'BYTE_ARRAY', converted_type: 'UTF8', logical_type: { type: 'STRING' } },
  integer: { type: 'INT64', from: BigInt },
  number: { type: 'DOUBLE' },
  boolean: { type: 'BOOLEAN' },
  date: {
    type: 'INT32',
    converted_type: 'DATE',
    logical_type: { type: 'DATE' },
    from: (day) => Date.parse(day as string) / DAY_MS,
  },
  timestamp: {
    type: 'INT64',
    converted_type: 'TIMESTAMP_MILLIS',
    logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MILLIS' },
    from: (instant) => BigInt(Date.parse(instant as string)),
  },
  json: { type: 'BYTE_ARRAY', logical_type: { type: 'JSON' }, from: (json) => Buffer.from(json as string) },
  binary: { type: 'BYTE_ARRAY', from: (base64) => Buffer.from(base64 as string, 'base64') },
  'timestamp-micros': { ...fineTime('MICROS', 'utc'), converted_type: 'TIMESTAMP_MICROS' },
  'timestamp-nanos': fineTime('NANOS', 'utc'),
  'local-timestamp-micros': fineTime('MICROS', 'local'),
  'local-timestamp-nanos': fineTime('NANOS', 'local'),
};

function fineTime(unit: 'MICROS' | 'NANOS', zone: 'utc' | 'local'): ParquetType {
  return {
    type: 'INT64',
    logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: zone === 'utc', unit },
    from: (time) => timeUnits(time as string),
  };
}

/** Output file of one attempt in the Parquet format, compressed with Snappy. Every column may hold nulls. */
export class ParquetFile implements ResultSink {
  // Every attempt writes its own file from the start, so there are no checkpoints.
  readonly resumed = undefined;
  readonly due = false;
  readonly format = 'parquet';
  private readonly bytes: Library.ByteWriter;
  private readonly writer: Library.ParquetWriter;
  private readonly columns: {
    readonly name: string;
    from: ((cell: Stored) => unknown) | undefined;
    data: unknown[];
  }[] = [];
  private rows = 0;
  private heldBytes = 0;

  constructor(
    { ByteWriter, ParquetWriter }: typeof Library,
    private readonly sink: Sink,
    columns: readonly Column[],
  ) {
    const schema: SchemaElement[] = [{ name: 'root', num_children: columns.length }];
    for (const { name, type = 'string' } of columns) {
      const { from, ...element } = TYPES[type];
      schema.push({ ...element, name, repetition_type: 'OPTIONAL' });
      this.columns.push({ name, from, data: [] });
    }
    this.bytes = new ByteWriter();
    this.writer = new ParquetWriter({ writer: this.bytes, schema });
  }

  refusal(): undefined {
    return undefined;
  }

  add(_key: Buffer, row: Buffer): void {
    const cells = JSON.parse(row.toString()) as (Stored | null)[];
    this.columns.forEach(({ from, data }, at) => {
      const cell = cells[at] as Stored | null;
      data.push(cell === null || from === undefined ? cell : from(cell));
    });
    this.heldBytes += row.length + cells.length * CELL_OVERHEAD_BYTES;
    if (++this.rows === GROUP.rowsMax || this.heldBytes >= GROUP.bytesMax) this.writeGroup();
  }

  async save(): Promise<void> {}

  async finish(): Promise<void> {
    this.writeGroup();
    // Older readers know only the converted type. It is set last, because the writer would serialize such a column again, and round bigints.
    for (const element of this.writer.schema)
      if (element.logical_type?.type === 'JSON') element.converted_type = 'JSON';
    await this.writer.finish();
    this.flush();
    await this.sink.finish();
  }

  async close(): Promise<void> {
    this.sink.close();
  }

  private writeGroup(): void {
    if (this.rows === 0) return;
    const columnData = this.columns.map(({ name, data }) => ({ name, data }));
    // The writer returns a promise only if its output is asynchronous.
    void this.writer.write({ columnData, rowGroupSize: this.rows });
    this.flush();
    for (const column of this.columns) column.data = [];
    this.rows = this.heldBytes = 0;
  }

  private flush(): void {
    this.sink.write(this.bytes.getBytes());
    this.bytes.index = 0;
  }
}
