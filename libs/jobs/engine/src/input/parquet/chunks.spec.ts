import { parquetWriteBuffer } from 'hyparquet-writer';
import type { Source } from '@synod/files';
import { ParquetFile } from './file';

/** Reads the only row group of a file. Returns the sizes of the requests after the footer, and the last row of each batch. */
async function read(file: ArrayBuffer, columns: string[]): Promise<{ requests: number[]; lasts: object[] }> {
  const [requests, lasts]: [number[], object[]] = [[], []];
  const slice = async (start: number, end: number): Promise<Buffer> => {
    requests.push(end - start);
    return Buffer.from(file.slice(start, end));
  };
  const source = { size: file.byteLength, slice } as Source;
  const parquet = await ParquetFile.open(source, Buffer.from('f'), { format: 'auto', invalidUtf8: 'fail', columns });
  requests.length = 0;
  for await (const { rows, offset } of parquet.batches(parquet.groups[0]!))
    lasts.push(rows!.at(offset + rows!.count - 1));
  return { requests, lasts };
}

function fileOf(names: string[], data: unknown[]): ArrayBuffer {
  const columnData = names.map((name) => ({ name, data, encoding: 'PLAIN' as const }));
  return parquetWriteBuffer({ columnData, codec: 'UNCOMPRESSED', rowGroupSize: data.length, statistics: false });
}

it('neighbouring columns come in one request, and a group becomes short batches', async () => {
  const file = fileOf(
    ['a', 'b', 'c', 'd'],
    Array.from({ length: 10_000 }, (_, at) => at + 0.5),
  );
  expect((await read(file, ['d', 'a', 'c', 'b'])).requests).toHaveLength(1);
  const { requests, lasts } = await read(file, ['a', 'b', 'd']);
  expect(requests.map((size) => Math.round(size / 80_000))).toEqual([2, 1]);
  expect(lasts).toHaveLength(5);
});

it('a large group is fetched in windows', async () => {
  const data = Array.from({ length: 200 }, (_, at) => String(at).padEnd(100_000));
  const { requests, lasts } = await read(fileOf(['a', 'b'], data), ['a', 'b']);
  expect(Math.max(...requests)).toBeLessThan(10 * 2 ** 20);
  expect(lasts.at(-1)).toEqual({ a: data.at(-1), b: data.at(-1) });
});

it('pages beyond the limit are refused with the file and the remedy, before they are unpacked', async () => {
  const file = Buffer.from(fileOf(['a'], [0.5]));
  // The eighth byte is the size of the first page. These five mean 1 GiB.
  const large = Buffer.concat([file.subarray(0, 7), Buffer.of(0x80, 0x80, 0x80, 0x80, 0x08), file.subarray(8)]);
  await expect(read(new Uint8Array(large).buffer, ['a'])).rejects.toThrow(/read f as.*512 MiB.*smaller row groups/);
});
