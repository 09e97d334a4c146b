// Parquet files that no current writer would make. The library writes physical values, and the footer then gives them any annotation.
import { ByteWriter, ParquetWriter } from 'hyparquet-writer';

export type Element = ParquetWriter['schema'][number];
export type Chunk = NonNullable<ParquetWriter['row_groups'][number]['columns'][number]['meta_data']>;

export interface TestColumn {
  /** Elements of the column and of its fields, in the order of a schema. */
  readonly elements: readonly Element[];
  /** Physical values. A timestamp of the type INT96 is 12 bytes. */
  readonly data: readonly unknown[];
  /** Elements that the footer gives instead. They must have the same levels. */
  readonly relabelled?: readonly Element[];
}

export interface FileOptions {
  readonly writer?: string;
  readonly notes?: readonly string[];
  readonly rowGroupSize?: number;
  /** Whether the columns get a page index and a Bloom filter. */
  readonly hasIndexes?: boolean;
  /** Changes the metadata of a chunk. Its statistics order integers as signed, and bytes as unsigned, whatever they mean. */
  readonly change?: (chunk: Chunk, element: Element) => void;
}

export const ARROW = 'parquet-cpp-arrow version 21.0.0';
export const SPARK = { writer: 'parquet-mr version 1.15.2', notes: ['org.apache.spark.version'] } as const;

export function column(name: string, element: Omit<Element, 'name'>, data: readonly unknown[]): TestColumn {
  return { elements: [{ name, repetition_type: 'OPTIONAL', ...element }], data };
}

export function parquetFile(columns: readonly TestColumn[], options: FileOptions = {}): Buffer {
  const { writer: createdBy = 'unknown', notes = [], rowGroupSize = 1_000, hasIndexes = false, change } = options;
  const root: Element = { name: 'root', num_children: columns.length };
  const written = [root, ...columns.flatMap(({ elements }) => elements)];
  const labelled = [root, ...columns.flatMap(({ elements, relabelled = elements }) => relabelled)];
  const bytes = new ByteWriter();
  const kvMetadata = notes.map((key) => ({ key, value: '4' }));
  const writer = new ParquetWriter({ writer: bytes, schema: written.map(physical), createdBy, kvMetadata });
  const columnData = columns.map(({ elements, data }) => ({
    name: elements[0]!.name,
    data: [...data],
    columnIndex: hasIndexes,
    bloomFilter: hasIndexes,
  }));
  void writer.write({ columnData, rowGroupSize, pageSize: hasIndexes ? 24 : 2 ** 20 });
  const leaves = labelled.filter(({ type }) => type !== undefined);
  const paths = leafPaths([...labelled]).map((path) => path.slice(1));
  for (const group of writer.row_groups) {
    for (const [at, { meta_data: chunk }] of group.columns.entries()) {
      chunk!.type = leaves[at]!.type!;
      chunk!.path_in_schema = paths[at]!;
      // Few writers count NaN, and none gives bounds for INT96.
      Reflect.deleteProperty(chunk!.statistics ?? {}, 'nan_count');
      if (chunk!.type === 'INT96') delete chunk!.statistics;
      if (leaves[at]!.converted_type === 'DECIMAL') unscaleBounds(chunk!);
      change?.(chunk!, leaves[at]!);
    }
  }
  writer.schema = labelled;
  void writer.finish();
  return Buffer.from(bytes.getBytes());
}

/** Returns a timestamp of the type INT96. @param nanos nanoseconds since 1970 */
export function int96(nanos: bigint): Uint8Array {
  const dayNanos = 86_400_000_000_000n;
  const inDay = ((nanos % dayNanos) + dayNanos) % dayNanos;
  const bytes = Buffer.alloc(12);
  bytes.writeBigInt64LE(inDay);
  bytes.writeInt32LE(Number((nanos - inDay) / dayNanos) + 2_440_588, 8);
  return new Uint8Array(bytes);
}

/** Returns the digits of a decimal as a signed integer of some bytes, with the most significant one first. */
export function bigEndian(units: bigint, size: number): Uint8Array {
  const digits = BigInt.asUintN(8 * size, units).toString(16);
  return Uint8Array.fromHex(digits.padStart(2 * size, '0'));
}

/** Gives the bounds of a decimal the only form that the library writes unchanged. */
function unscaleBounds({ statistics = {} }: Chunk): void {
  for (const name of ['min_value', 'max_value'] as const) {
    const bound = statistics[name];
    if (typeof bound === 'number') statistics[name] = BigInt(bound);
    if (bound instanceof Uint8Array) statistics[name] = BigInt.asIntN(8 * bound.length, BigInt(`0x${bound.toHex()}`));
  }
}

/** Removes the first element and its fields from a schema, and returns the paths of its leaves. */
function leafPaths(rest: Element[]): string[][] {
  const { name, num_children: length = 0 } = rest.shift()!;
  const below = length === 0 ? [[]] : Array.from({ length }, () => leafPaths(rest)).flat();
  return below.map((path) => [name, ...path]);
}

function physical(element: Element): Element {
  const { name, repetition_type = 'OPTIONAL', type, type_length } = element;
  if (type === undefined) return element;
  if (type === 'INT96') return { name, repetition_type, type: 'FIXED_LEN_BYTE_ARRAY', type_length: 12 };
  return { name, repetition_type, type, ...(type_length !== undefined && { type_length }) };
}
