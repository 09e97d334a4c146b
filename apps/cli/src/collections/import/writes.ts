// The lines of an import pass up to three steps. Most end in the first.
//   1. batch        one conditional write, which assumes that none of its records exists
//   2. transaction  after a mismatch, compares the lines of that batch with the stored records, and writes the others.
//                   Lines that come before their parents leave the batch, and wait.
//   3. single       if the transaction is refused, each line gets its own, which shows the line to blame
import type { Row } from '@synod/messages';
import { isBrokenRule } from '@synod/records';
import { type BulkInserts, type StoredCollection, SynodError } from '@synod/sdk';
import { type ExistingOptions, type Imported, nothingImported, summaryOf } from '../../imports/existing';
import { countText } from '../../units';
import { isExpired, isStoredAs, keyTextOf, refusalOf } from './existing-records';
import type { ImportLine } from './record-file';
import type { SelfReferences } from './self-references';

type Target = Pick<StoredCollection, 'bulkInserts'>;
type Outcome = keyof Imported | 'differs';

interface WriteOptions extends ExistingOptions {
  /** Time of the cluster. Records that have expired by then are skipped. */
  readonly nowMs: number;
  readonly onProgress: (counts: Imported) => void;
  /** Lines that come before their parents. */
  readonly waiting: SelfReferences;
}

/** Kinds of errors that one line can cause for its whole batch. */
const OF_ONE_LINE: readonly SynodError['kind'][] = [
  'already-exists',
  'invalid-argument',
  'failed-precondition',
  'conflict',
];

/** Writes records in batches. An error says how many were written. */
export async function writeRecords(
  collection: Target,
  lines: AsyncIterable<ImportLine>,
  options: WriteOptions,
): Promise<Imported> {
  const writer = new LineWriter(collection, options);
  try {
    await writer.writeAll(lines);
  } catch (cause) {
    const state = `${summaryOf(writer.counts, 'record')}, and it is safe to import again`;
    throw new Error(`${(cause as Error).message}; ${state}`, { cause });
  }
  return writer.counts;
}

class LineWriter {
  readonly counts = nothingImported();
  private readonly batches: BulkInserts<ImportLine>;
  /** Lines that have waited for a parent that is now stored. */
  private readonly released: ImportLine[] = [];

  constructor(
    collection: Target,
    private readonly options: WriteOptions,
  ) {
    this.batches = collection.bulkInserts<ImportLine>({
      // A child must begin to wait before a later batch stores its parent.
      isOrdered: options.waiting.isPossible,
      written: (lines) => {
        for (const line of lines) this.note(line, 'written');
        options.onProgress(this.counts);
      },
      retry: (lines) => this.retry(lines),
      explain: errorOfBatch,
    });
  }

  /** Returns or throws only when no batch is in flight, so that the counts are final. */
  async writeAll(lines: AsyncIterable<ImportLine>): Promise<void> {
    const { waiting } = this.options;
    try {
      for await (const line of lines) {
        await this.add(line);
        if (this.released.length > 0) await this.addReleased();
      }
      await this.drain();
      for (let circle = waiting.takeCircle(); circle.length > 0; circle = waiting.takeCircle()) {
        await this.writeCircle(circle);
        await this.drain();
      }
    } finally {
      await this.batches.settle();
    }
  }

  private add(line: ImportLine): Promise<void> | undefined {
    if (!isExpired(line, this.options.nowMs)) return this.batches.insert(line);
    this.note(line, 'expired');
    return undefined;
  }

  private async addReleased(): Promise<void> {
    for (const line of this.released.splice(0)) await this.add(line);
  }

  /** Writes the lines so far, and then their descendants that have waited. */
  private async drain(): Promise<void> {
    do {
      await this.addReleased();
      await this.batches.end();
    } while (this.released.length > 0);
  }

  private async retry(lines: readonly ImportLine[]): Promise<void> {
    let ends: PromiseSettledResult<Outcome>[];
    try {
      ends = (await this.transact(lines)).map((value) => ({ status: 'fulfilled', value }));
    } catch (error) {
      if (!(error instanceof SynodError) || !OF_ONE_LINE.includes(error.kind)) throw errorOfBatch(lines, error);
      const others = this.options.waiting.canWait(error) ? await this.withoutEarly(lines) : lines;
      if (others.length === 0) return;
      if (others.length < lines.length) return this.retry(others);
      ends = await Promise.allSettled(lines.map(async (line) => (await this.transact([line]))[0] as Outcome));
    }
    this.settle(lines, ends);
  }

  /** Lets the lines wait that come before an ancestor, and returns the others. */
  private async withoutEarly(lines: readonly ImportLine[]): Promise<ImportLine[]> {
    const { waiting } = this.options;
    const early = await waiting
      .earlyLines(lines, (places) => this.batches.missing(places))
      .catch((error: unknown) => Promise.reject(errorOfBatch(lines, error)));
    for (const line of lines) if (early.has(line)) waiting.add(line);
    return lines.filter((line) => !early.has(line));
  }

  /** Writes records that refer to each other, all or none. */
  private async writeCircle(circle: readonly ImportLine[]): Promise<void> {
    const outcomes = await this.transact(circle).catch((cause: unknown) => {
      const others = countText(circle.length - 1, 'ancestor');
      throw new Error(`${circle[0]?.place}, in one transaction with ${others}: ${(cause as Error).message}`, { cause });
    });
    this.settle(
      circle,
      outcomes.map((value) => ({ status: 'fulfilled', value })),
    );
  }

  private transact(lines: readonly ImportLine[]): Promise<Outcome[]> {
    const { replace, keepExisting } = this.options;
    return this.batches.transact(lines, (line, row: Row | undefined): Outcome => {
      if (row === undefined || replace === true) return 'written';
      if (keepExisting === true) return 'kept';
      return isStoredAs(line, row) ? 'equal' : 'differs';
    });
  }

  /** Counts the ends of a batch's lines, and throws the first error. */
  private settle(lines: readonly ImportLine[], ends: readonly PromiseSettledResult<Outcome>[]): void {
    const { waiting, onProgress } = this.options;
    const failures: unknown[] = [];
    const stored: [ImportLine, keyof Imported][] = [];
    for (const [at, end] of ends.entries()) {
      const line = lines[at] as ImportLine;
      if (end.status === 'rejected') {
        if (waiting.canWait(end.reason)) waiting.add(line);
        else failures.push(errorAt(line, end.reason));
      } else if (end.value === 'differs') failures.push(refusalOf(line));
      else stored.push([line, end.value]);
    }
    // All children of the batch wait by now, so a parent in the same batch releases them.
    for (const [line, outcome] of stored) this.note(line, outcome);
    if (failures.length > 0) throw failures[0];
    onProgress(this.counts);
  }

  private note(line: ImportLine, outcome: keyof Imported): void {
    this.counts[outcome]++;
    for (const child of this.options.waiting.takeChildren(line)) this.released.push(child);
  }
}

function errorOfBatch(lines: readonly ImportLine[], cause: unknown): Error {
  const [first, last] = [lines[0]?.place, lines.at(-1)?.place];
  const places = lines.length === 1 ? first : `the batch of ${lines.length} records from ${first} to ${last}`;
  return new Error(`${places}: ${(cause as Error).message}`, { cause });
}

function errorAt(line: ImportLine, error: unknown): Error {
  // The error of a rule names its record already.
  const record = isBrokenRule(error) ? '' : ` (at the record ${keyTextOf(line)})`;
  return new Error(`${line.place}: ${(error as Error).message}${record}`);
}
