import { isDeepStrictEqual } from 'node:util';
import { type ColumnSource, parquetWriteBuffer } from 'hyparquet-writer';
import { fuzz } from '@synod/harness';
import { AttemptError } from '../../attempt/failure';
import { memorySource } from '../../testing/memory-source';
import { sample } from '../../testing/read-records';
import { viewOf } from './encodings';
import { ParquetFile } from './file';
import { decompress, loadLibrary } from './library';

const NAMES = ['types', 'groups', 'uncompressed', 'snappy', 'gzip', 'brotli', 'lz4', 'arrow-lz4', 'arrow-checksums'];
const numbers = [1, 2, null, 300, 300, 300, -70_000];
const words = ['prefix', 'prefixed', null, '', 'é'];
const COLUMNS: Omit<ColumnSource, 'name'>[] = [
  { data: numbers, type: 'INT32', encoding: 'DELTA_BINARY_PACKED' },
  { data: [1n, 5n, 2n ** 40n], type: 'INT64', encoding: 'DELTA_BINARY_PACKED', nullable: false },
  { data: numbers, type: 'DOUBLE', encoding: 'BYTE_STREAM_SPLIT' },
  { data: words, type: 'STRING', encoding: 'RLE_DICTIONARY' },
  { data: words, type: 'STRING', encoding: 'DELTA_LENGTH_BYTE_ARRAY' },
  { data: ['ab', 'abc'], type: 'STRING', encoding: 'DELTA_BYTE_ARRAY', nullable: false },
  { data: [true, true, false], type: 'BOOLEAN', encoding: 'RLE', nullable: false },
];
const files = [...NAMES.map((name) => sample(`${name}.parquet`)), ...COLUMNS.map(fileOf)];
const isOwnError = (error: unknown): boolean => error instanceof AttemptError && error.failure.kind === 'input';

function fileOf(column: Omit<ColumnSource, 'name'>): Buffer {
  const columnData = [{ name: 'x', ...column }];
  return Buffer.from(parquetWriteBuffer({ columnData, codec: 'UNCOMPRESSED', statistics: false }));
}

async function rowsOf(bytes: Buffer): Promise<object[]> {
  const file = await ParquetFile.open(memorySource(bytes), Buffer.from('f'), { format: 'auto', invalidUtf8: 'fail' });
  const all: object[] = [];
  for (const group of file.groups) {
    for await (const { offset, rows } of file.batches(group))
      for (let row = offset; row < offset + rows!.count; row++) all.push(rows!.at(row));
  }
  return all;
}

function footerStart(file: Buffer): number {
  return file.length - 8 - file.readUInt32LE(file.length - 8);
}

function withFooter(footer: Buffer, file: Buffer): Buffer {
  const end = Buffer.from('sizePAR1');
  end.writeUInt32LE(footer.length);
  return Buffer.concat([file.subarray(0, footerStart(file)), footer, end]);
}

it('a changed file is read or rejected', () => fuzz({ samples: files, parse: rowsOf, isOwnError }));

it('a changed footer with a correct length is read or rejected', () =>
  fuzz({
    samples: files.map((file) => file.subarray(footerStart(file), -8)),
    repair: (footer, index) => withFooter(footer, files[index]!),
    parse: rowsOf,
    isOwnError,
  }));

it('changed pages before an intact footer are read or rejected', () =>
  fuzz({
    samples: files.map((file) => file.subarray(0, footerStart(file))),
    repair: (pages, index) => Buffer.concat([pages, files[index]!.subarray(footerStart(files[index]!))]),
    parse: rowsOf,
    isOwnError,
  }));

// Parquet has no checksums for page headers and the footer.
it('the damaged content of a page with a checksum is never misread', async () => {
  const file = sample('arrow-checksums.parquet');
  const reader = { view: viewOf(file), offset: 4 };
  const size = (await loadLibrary()).parquetHeader(reader).compressed_page_size;
  const [start, end] = [reader.offset, reader.offset + size];
  await fuzz({
    samples: [file.subarray(start, end)],
    parse: (page) => rowsOf(Buffer.concat([file.subarray(0, start), Buffer.concat([page], size), file.subarray(end)])),
    matches: (rows, original) => isDeepStrictEqual(rows, original),
    isOwnError,
  });
});

it.each([
  ['SNAPPY', 'less content than its header states', '010061', 5],
  ['LZ4_RAW', 'an impossible size', '1061', 2 ** 28],
] as const)('a page of %s with %s is rejected before it is unpacked', async (codec, _, stored, size) => {
  await expect(decompress(Buffer.from(stored, 'hex'), size, codec)).rejects.toThrow('does not hold');
});

it.each([
  ['a frame of 1 GiB', '28b52ffda00000004009000061', 'too much memory'],
  ['a window of 1 GiB', '28b52ffd00a009000061', 'too much memory'],
  ['a skippable frame that points back at itself', '502a4d18f8ffffff', 'unexpected end'],
])('a page of zstd with %s is rejected', async (_, stored, message) => {
  await expect(decompress(Buffer.from(stored, 'hex'), 1, 'ZSTD')).rejects.toThrow(message);
});

it('a page of zstd may have several frames, with and without a size', async () => {
  const frames = ['28b52ffd200109000061', '502a4d180100000000', '28b52ffd00001b000062'];
  expect(String(await decompress(Buffer.from(frames.join(''), 'hex'), 4, 'ZSTD'))).toBe('abbb');
});

it('a delta page with a negative number of miniblocks is rejected', async () => {
  const file = fileOf(COLUMNS[0]!);
  file.write('8001ffffffff0f060000', file.indexOf('800104', 0, 'hex'), 'hex');
  await expect(rowsOf(file)).rejects.toThrow('a page is damaged');
});

it('a page with more values than its column is rejected before they are decoded', async () => {
  const file = fileOf(COLUMNS[1]!);
  // These bytes begin the header of a data page with 3 values.
  file[file.indexOf('5c1506', 0, 'hex') + 2] = 100;
  await expect(rowsOf(file)).rejects.toThrow('a page header is damaged');
});

describe('a footer that contradicts itself is rejected, even if no column is read', () => {
  const file = fileOf(COLUMNS[6]!);
  const footer = file.subarray(footerStart(file), -8).toString('hex');

  it.each([
    ['a schema without its column', '726f6f741502', '726f6f741500', 'other columns than the schema'],
    ['a billion rows of three values', '1636160636', '16361680a8d6b90736', 'more rows than its columns have values'],
  ])('%s', async (_, intact, damaged, problem) => {
    const source = memorySource(withFooter(Buffer.from(footer.replace(intact, damaged), 'hex'), file));
    const opened = ParquetFile.open(source, Buffer.from('f'), { format: 'auto', invalidUtf8: 'fail', columns: [] });
    await expect(opened).rejects.toThrow(problem);
  });
});

describe.each([
  ['a list of 33 million structs', '19fcffffff0f'],
  ['a string with a negative length', '18faffffff0f'],
])('%s is rejected before it is allocated', (_, field) => {
  const file = fileOf(COLUMNS[0]!);

  it('in the footer', async () => {
    const damaged = withFooter(Buffer.from(`${field}00`, 'hex'), file);
    await expect(rowsOf(damaged)).rejects.toThrow('the metadata end before their content');
  });

  it('in a page header', async () => {
    const damaged = Buffer.from(file).fill(0, 4, footerStart(file));
    damaged.write(field, 4, 'hex');
    await expect(rowsOf(damaged)).rejects.toThrow('the metadata end before their content');
  });
});

it('a footer that is longer than the first read is read whole', async () => {
  const kvMetadata = [{ key: 'note', value: 'x'.repeat(100_000) }];
  const file = parquetWriteBuffer({ columnData: [{ name: 'x', data: [7], type: 'INT32' }], kvMetadata });
  expect(await rowsOf(Buffer.from(file))).toEqual([{ x: 7 }]);
});
