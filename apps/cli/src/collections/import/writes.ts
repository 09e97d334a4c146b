import { stringifyRecord } from '@synod/records';
import { type Collection, SynodError } from '@synod/sdk';
import { type ExistingOptions, type Imported, nothingImported, summaryOf } from '../../imports/existing';
import {
  batchesOf,
  compareBatch,
  compareLine,
  type Comparison,
  isExpired,
  type Records,
  refusalOf,
} from './existing-records';
import type { ImportLine } from './record-file';

type Target = Records & Pick<Collection, 'insert' | 'put'>;

interface WriteOptions extends ExistingOptions {
  /** Time of the cluster. Records that have expired by then are skipped. */
  readonly nowMs: number;
  readonly onProgress: (counts: Imported) => void;
}

/** Writes records in batches. An error says how many were written. */
export async function writeRecords(
  collection: Target,
  lines: AsyncIterable<ImportLine>,
  options: WriteOptions,
): Promise<Imported> {
  const counts = nothingImported();
  try {
    for await (const batch of batchesOf(lines)) {
      const ends = await writeBatch(collection, batch, options);
      for (const end of ends) if (end.status === 'fulfilled' && end.value !== 'differs') counts[end.value]++;
      for (const [at, end] of ends.entries()) {
        const line = batch[at] as ImportLine;
        if (end.status === 'rejected')
          throw new Error(
            `${line.place}: ${(end.reason as Error).message} (at the record ${stringifyRecord(line.key)})`,
          );
        if (end.value === 'differs') throw refusalOf(line);
      }
      options.onProgress(counts);
    }
  } catch (cause) {
    const state = `${summaryOf(counts, 'record')}, and it is safe to import again`;
    throw new Error(`${(cause as Error).message}; ${state}`, { cause });
  }
  return counts;
}

async function writeBatch(
  collection: Target,
  batch: readonly ImportLine[],
  options: WriteOptions,
): Promise<PromiseSettledResult<keyof Imported | 'differs'>[]> {
  if (options.replace === true) return Promise.allSettled(batch.map((line) => replace(collection, line, options)));
  const comparisons = await compareBatch(collection, batch, options.nowMs);
  return Promise.allSettled(batch.map((line, at) => add(collection, line, comparisons[at] as Comparison, options)));
}

async function replace(collection: Target, line: ImportLine, { nowMs }: WriteOptions): Promise<keyof Imported> {
  if (isExpired(line, nowMs)) return 'expired';
  await collection.put(line.record, { expiresAt: line.expiresAt });
  return 'written';
}

/** Inserts a record that was missing. If another writer was faster, compares the line with that writer's record. */
async function add(
  collection: Target,
  line: ImportLine,
  first: Comparison,
  { keepExisting }: WriteOptions,
): Promise<keyof Imported | 'differs'> {
  let comparison = first;
  while (comparison === 'missing') {
    try {
      await collection.insert(line.record, { expiresAt: line.expiresAt });
      return 'written';
    } catch (error) {
      if (!(error instanceof SynodError) || error.details.reason !== 'record-exists') throw error;
    }
    comparison = await compareLine(collection, line);
  }
  return keepExisting === true && comparison !== 'expired' ? 'kept' : comparison;
}
