/** First bytes of binary formats, as Latin-1. Each pattern is strict enough that no ordinary text matches. */
/* oxlint-disable no-control-regex */
const SIGNATURES: readonly (readonly [format: string, start: RegExp])[] = [
  ['gzip', /^\x1f\x8b\x08/],
  ['zstd', /^(?:\x28\xb5\x2f\xfd|[\x50-\x5f]\x2a\x4d\x18)/],
  ['Parquet', /^PAR1(?:[\0-\x08\x0e-\x1f]|[^]{1,3}\0)/],
  ['encrypted Parquet', /^PARE(?:[\0-\x08\x0e-\x1f]|[^]{1,3}\0)/],
  ['a ZIP archive or an Excel workbook', /^PK(?:\x03\x04|\x05\x06)/],
  ['an old Excel or Office file', /^\xd0\xcf\x11\xe0/],
  ['compressed with bzip2', /^BZh[1-9](?:1AY&SY|\x17rE8P)/],
  ['compressed with xz', /^\xfd7zXZ\0/],
  ['compressed with LZ4', /^\x04\x22\x4d\x18/],
  ['compressed with Snappy', /^\xff\x06\0\0sNaPpY/],
  ['compressed with Unix compress', /^\x1f\x9d/],
  ['a 7-Zip archive', /^7z\xbc\xaf\x27\x1c/],
  ['a RAR archive', /^Rar!\x1a\x07/],
  ['a tar archive', /^[^]{257}ustar(?:\0| {2}\0)/],
  ['an Avro file', /^Obj\x01/],
  ['an ORC file', /^ORC[^]{0,8}[\0-\x08]/],
  ['an Arrow file', /^ARROW1\0\0/],
  ['an SQLite database', /^SQLite format 3\0/],
  ['a DuckDB database', /^[^]{8}DUCK[^]\0/],
  ['a PDF document', /^%PDF-\d\.\d/],
  ['an image', /^(?:\x89PNG\r\n|\xff\xd8\xff[\xdb\xe0-\xef]|GIF8[79]a[^]{0,7}\0)/],
];
/* oxlint-enable no-control-regex */

/** Returns the binary format that the first bytes of a file show, or undefined. */
export function signatureOf(head: Buffer): string | undefined {
  const start = head.toString('latin1', 0, 272);
  return SIGNATURES.find(([, pattern]) => pattern.test(start))?.[0];
}
