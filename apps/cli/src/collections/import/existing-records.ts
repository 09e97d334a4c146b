// Compares the lines of a file with the stored records.
import { isDeepStrictEqual } from 'node:util';
import { parseStored, stringifyRecord } from '@synod/records';
import type { Collection, SynodError } from '@synod/sdk';
import { batchesOf } from '../../imports/batches';
import { changeRefusal } from '../../imports/existing';
import type { ImportLine } from './record-file';

export type Records = Pick<ReturnType<Collection['in']>, 'getMany' | 'getEntry'>;

/** Relation of a line to the stored record with its key. An expired line is skipped, whatever is stored. */
export type Comparison = 'expired' | 'missing' | 'equal' | 'differs';

interface CheckOptions {
  /** Time of the cluster. */
  readonly nowMs: number;
  readonly onProgress: (count: number) => void;
}

/** @throws {SynodError} `already-exists` if a line differs from the stored record with its key */
export async function checkChangesNothing(
  collection: Records,
  lines: AsyncIterable<ImportLine>,
  { nowMs, onProgress }: CheckOptions,
): Promise<void> {
  let [count, differing] = [0, 0];
  let first: ImportLine | undefined;
  for await (const batch of batchesOf(lines)) {
    const comparisons = await compareBatch(collection, batch, nowMs);
    const changes = batch.filter((_, at) => comparisons[at] === 'differs');
    first ??= changes[0];
    differing += changes.length;
    count += batch.length;
    onProgress(count);
  }
  if (first !== undefined) throw refusalOf(first, differing);
}

/** Compares lines. One read finds the missing records. Only the others need a further read, for their deadlines. */
export async function compareBatch(
  collection: Records,
  batch: readonly ImportLine[],
  nowMs: number,
): Promise<Comparison[]> {
  const stored = await collection.getMany(batch.map((line) => line.key));
  return Promise.all(
    batch.map(async (line, at) => {
      if (isExpired(line, nowMs)) return 'expired';
      return stored[at] === undefined ? 'missing' : compareLine(collection, line);
    }),
  );
}

/** Compares the fields, in any order, and the deadline. */
export async function compareLine(collection: Records, line: ImportLine): Promise<Comparison> {
  const stored = await collection.getEntry(line.key);
  if (stored === undefined) return 'missing';
  const isEqual =
    stored.expiresAt?.getTime() === line.expiresAt?.getTime() &&
    isDeepStrictEqual(stored.record, parseStored(stringifyRecord(line.record)));
  return isEqual ? 'equal' : 'differs';
}

export function isExpired({ expiresAt }: ImportLine, nowMs: number): boolean {
  return expiresAt !== undefined && expiresAt.getTime() <= nowMs;
}

/** Returns the refusal for a line that differs from its stored record, and for `count` such lines in all. */
export function refusalOf({ key, place }: ImportLine, count?: number): SynodError {
  return changeRefusal('record', `${stringifyRecord(key)} of ${place}`, count);
}
