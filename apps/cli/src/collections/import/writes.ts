import { isBrokenRule, stringifyRecord } from '@synod/records';
import { type Collection, SynodError } from '@synod/sdk';
import { batchesOf } from '../../imports/batches';
import { type ExistingOptions, type Imported, nothingImported, summaryOf } from '../../imports/existing';
import { countText } from '../../units';
import { compareBatch, compareLine, type Comparison, isExpired, type Records, refusalOf } from './existing-records';
import type { ImportLine } from './record-file';
import type { SelfReferences } from './self-references';

type Target = Records & Pick<Collection, 'insert' | 'put'>;
type Outcome = keyof Imported | 'differs';
type End = PromiseSettledResult<Outcome>;

interface WriteOptions extends ExistingOptions {
  /** Time of the cluster. Records that have expired by then are skipped. */
  readonly nowMs: number;
  readonly onProgress: (counts: Imported) => void;
  /** Lines that come before their parents. */
  readonly waiting: SelfReferences;
  /** Runs writes in one transaction, which checks references at its end. */
  readonly together: <T>(work: (target: Target) => Promise<T>) => Promise<T>;
}

/** Writes records in batches. An error says how many were written. */
export async function writeRecords(
  collection: Target,
  lines: AsyncIterable<ImportLine>,
  options: WriteOptions,
): Promise<Imported> {
  const { waiting } = options;
  const counts = nothingImported();
  /** Writes lines, and then their descendants that have waited. */
  const writeAll = async (first: AsyncIterable<ImportLine> | Iterable<ImportLine>): Promise<void> => {
    for await (const batch of batchesOf(first)) {
      for (let round = batch; round.length > 0;) {
        const released: ImportLine[][] = [];
        for await (const part of batchesOf(round))
          released.push(settle(part, await writeBatch(collection, part, options), counts, options));
        round = released.flat();
      }
    }
  };
  try {
    await writeAll(lines);
    for (let circle = waiting.takeCircle(); circle.length > 0; circle = waiting.takeCircle())
      await writeAll(settle(circle, await writeCircle(circle, options), counts, options));
  } catch (cause) {
    const state = `${summaryOf(counts, 'record')}, and it is safe to import again`;
    throw new Error(`${(cause as Error).message}; ${state}`, { cause });
  }
  return counts;
}

/** Counts the ends of a batch's writes, and throws the first error. Returns the waiting lines whose parents are now stored. */
function settle(
  batch: readonly ImportLine[],
  ends: readonly End[],
  counts: Imported,
  { waiting, onProgress }: WriteOptions,
): ImportLine[] {
  for (const end of ends) if (end.status === 'fulfilled' && end.value !== 'differs') counts[end.value]++;
  for (const [at, end] of ends.entries()) {
    const line = batch[at] as ImportLine;
    if (end.status === 'fulfilled') {
      if (end.value === 'differs') throw refusalOf(line);
    } else if (waiting.canWait(end.reason)) {
      waiting.add(line);
    } else {
      // The error of a rule names its record already.
      const record = isBrokenRule(end.reason) ? '' : ` (at the record ${stringifyRecord(line.key)})`;
      throw new Error(`${line.place}: ${(end.reason as Error).message}${record}`);
    }
  }
  onProgress(counts);
  return batch.flatMap((line, at) => (ends[at]?.status === 'fulfilled' ? waiting.takeChildren(line) : []));
}

async function writeBatch(collection: Target, batch: readonly ImportLine[], options: WriteOptions): Promise<End[]> {
  if (options.replace === true) return Promise.allSettled(batch.map((line) => replace(collection, line, options)));
  const comparisons = await compareBatch(collection, batch, options.nowMs);
  return Promise.allSettled(batch.map((line, at) => add(collection, line, comparisons[at] as Comparison, options)));
}

/** Writes records that refer to each other, all or none. */
async function writeCircle(circle: readonly ImportLine[], options: WriteOptions): Promise<End[]> {
  try {
    return await options.together(async (target) => {
      const ends = await writeBatch(target, circle, options);
      for (const end of ends) if (end.status === 'rejected') throw end.reason;
      return ends;
    });
  } catch (cause) {
    const others = countText(circle.length - 1, 'ancestor');
    throw new Error(`${circle[0]?.place}, in one transaction with ${others}: ${(cause as Error).message}`, { cause });
  }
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
): Promise<Outcome> {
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
