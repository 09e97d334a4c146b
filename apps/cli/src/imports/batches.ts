/** Limits of the records in flight. */
const BATCH_RECORDS = 500;
const BATCH_BYTES = 2 << 20;

export async function* batchesOf<T extends { readonly bytes: number }>(
  lines: AsyncIterable<T> | Iterable<T>,
): AsyncGenerator<T[]> {
  const batch: T[] = [];
  let bytes = 0;
  for await (const line of lines) {
    batch.push(line);
    bytes += line.bytes;
    if (batch.length < BATCH_RECORDS && bytes < BATCH_BYTES) continue;
    yield batch.splice(0);
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}
