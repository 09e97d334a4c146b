import type * as Library from 'hyparquet-writer' with { 'resolution-mode': 'import' };
import type { Sink } from '@synod/files';
import { OWN_WRITER } from '../../input/parquet/footer';
import type { Column } from '../../settings/table';
import { parquetField } from './parquet-columns';
import type { ParquetField, SchemaElement } from './parquet-nested';

/** Limits of a row group. A group stays on the heap until it is written, and is the unit in which a later job divides the file. */
const GROUP = { rowsMax: 100_000, bytesMax: 16 * 2 ** 20 } as const;
/** Estimated memory of a cell, without its text. */
const CELL_OVERHEAD_BYTES = 16;

/** Output file in the Parquet format, compressed with Snappy. Every column may hold nulls. */
export class ParquetFile {
  private readonly bytes: Library.ByteWriter;
  private readonly writer: Library.ParquetWriter;
  private readonly columns: {
    readonly name: string;
    readonly load: ParquetField['load'];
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
    for (const column of columns) {
      const field = parquetField(column);
      schema.push(...field.schema);
      this.columns.push({ name: column.name, load: field.load, data: [] });
    }
    this.bytes = new ByteWriter();
    this.writer = new ParquetWriter({ writer: this.bytes, schema, createdBy: OWN_WRITER });
  }

  add(_key: Buffer, row: Buffer): void {
    const cells = JSON.parse(row.toString()) as unknown[];
    this.columns.forEach(({ load, data }, at) => data.push(load(cells[at])));
    this.heldBytes += row.length + cells.length * CELL_OVERHEAD_BYTES;
    if (++this.rows === GROUP.rowsMax || this.heldBytes >= GROUP.bytesMax) this.writeGroup();
  }

  async finish(): Promise<void> {
    this.writeGroup();
    // Older readers know only the converted type. It is set last, because the writer would serialize such a column again, and round bigints.
    for (const element of this.writer.schema)
      if (element.logical_type?.type === 'JSON') element.converted_type = 'JSON';
    await this.writer.finish();
    this.flush();
    await this.sink.finish();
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
