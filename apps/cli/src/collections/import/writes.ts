import { type Collection, SynodError } from '@synod/sdk';
import type { Imported } from '../../keys/import';
import { summaryOf } from '../../keys/range-commands';
import type { RecordLine } from '../export-lines';
import type { ImportLine } from './record-file';

interface WriteOptions {
  readonly keepExisting: boolean | undefined;
  /** Time of the cluster. Records that have expired by then are skipped. */
  readonly nowMs: number;
  readonly keyText: (line: RecordLine) => string;
  readonly onProgress: (counts: Imported) => void;
}

/** Limits of the writes in flight. */
const BATCH_RECORDS = 500;
const BATCH_BYTES = 2 << 20;

/** Writes records in batches. An error says how many were written. */
export async function writeRecords(
  collection: Pick<Collection, 'get' | 'insert' | 'put'>,
  lines: AsyncIterable<ImportLine>,
  options: WriteOptions,
): Promise<Imported> {
  const counts: Imported = { written: 0, expired: 0, kept: 0 };
  try {
    for await (const batch of batchesOf(lines)) {
      const ends = await Promise.allSettled(batch.map((line) => write(collection, line, options)));
      for (const end of ends) if (end.status === 'fulfilled') counts[end.value]++;
      for (const [at, line] of batch.entries()) {
        const end = ends[at];
        if (end?.status !== 'rejected') continue;
        throw new Error(`${line.place}: ${(end.reason as Error).message} (at the record ${options.keyText(line)})`);
      }
      options.onProgress(counts);
    }
  } catch (cause) {
    const state = `${summaryOf(counts, 'record')}, and it is safe to import again`;
    throw new Error(`${(cause as Error).message}; ${state}`, { cause });
  }
  return counts;
}

async function write(
  collection: Pick<Collection, 'get' | 'insert' | 'put'>,
  { record, expiresAt }: RecordLine,
  { keepExisting = false, nowMs }: WriteOptions,
): Promise<keyof Imported> {
  if (expiresAt !== undefined && expiresAt.getTime() <= nowMs) return 'expired';
  if (keepExisting && (await collection.get(record)) !== undefined) return 'kept';
  try {
    await (keepExisting ? collection.insert(record, { expiresAt }) : collection.put(record, { expiresAt }));
    return 'written';
  } catch (error) {
    if (error instanceof SynodError && error.details.reason === 'record-exists') return 'kept';
    throw error;
  }
}

async function* batchesOf<T extends { readonly bytes: number }>(lines: AsyncIterable<T>): AsyncGenerator<T[]> {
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
