// The lines of an import pass up to three steps. Most end in the first.
//   1. batch        one conditional write, which assumes that none of its records exists
//   2. transaction  after a mismatch, compares the lines of that batch with the stored records, and writes the others.
//                   Lines that come before their parents leave the batch, and wait.
//   3. halves       if the transaction is refused, each half gets its own, in order, until one line is left to blame
import type { Row } from '@synod/messages';
import { type Index, isBrokenRule, stringifyRecord, valuesAt } from '@synod/records';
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
  readonly indexes: readonly Pick<Index, 'name' | 'fields' | 'unique'>[];
}

/** Number of characters of a line's values in an error. An indexed array may be long. */
const VALUES_LENGTH_MAX = 200;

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
      // A line may take a unique value only if an earlier line has given it up.
      endsInOrder: options.indexes.some(({ unique }) => unique),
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
    let outcomes: Outcome[];
    try {
      outcomes = await this.transact(lines);
    } catch (error) {
      return this.retryParts(lines, error);
    }
    this.settle(lines, outcomes);
  }

  /** Writes the lines of a refused transaction, up to the first one that is refused by itself. */
  private async retryParts(lines: readonly ImportLine[], error: unknown): Promise<void> {
    const { waiting, indexes } = this.options;
    if (!(error instanceof SynodError) || !OF_ONE_LINE.includes(error.kind)) throw errorOfBatch(lines, error);
    if (lines.length === 1) {
      const line = lines[0] as ImportLine;
      if (waiting.canWait(error)) return waiting.add(line);
      throw errorAt(line, error, indexes);
    }
    const others = waiting.canWait(error) ? await this.withoutEarly(lines) : lines;
    if (others.length === 0) return;
    if (others.length < lines.length) return this.retry(others);
    await this.retry(lines.slice(0, lines.length >> 1));
    await this.retry(lines.slice(lines.length >> 1));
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
    this.settle(circle, outcomes);
  }

  private transact(lines: readonly ImportLine[]): Promise<Outcome[]> {
    const { replace, keepExisting } = this.options;
    return this.batches.transact(lines, (line, row: Row | undefined): Outcome => {
      if (row === undefined || replace === true) return 'written';
      if (keepExisting === true) return 'kept';
      return isStoredAs(line, row) ? 'equal' : 'differs';
    });
  }

  /** Counts the outcomes of a transaction, and throws if a line differs from its stored record. */
  private settle(lines: readonly ImportLine[], outcomes: readonly Outcome[]): void {
    for (const [at, outcome] of outcomes.entries())
      if (outcome !== 'differs') this.note(lines[at] as ImportLine, outcome);
    const differing = lines[outcomes.indexOf('differs')];
    if (differing !== undefined) throw refusalOf(differing);
    this.options.onProgress(this.counts);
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

function errorAt(line: ImportLine, error: SynodError, indexes: WriteOptions['indexes']): Error {
  const { reason, index } = error.details;
  const violated = reason === 'unique-violation' ? indexes.find(({ name }) => name === index) : undefined;
  const values = violated === undefined ? '' : ` with ${valuesTextOf(line, violated.fields)}`;
  // The error of a rule names its record already.
  const record = isBrokenRule(error) ? '' : ` (at the record ${keyTextOf(line)}${values})`;
  return new Error(`${line.place}: ${error.message}${record}`);
}

/** Returns the values that a line has in some fields, for a message. */
function valuesTextOf({ record }: ImportLine, fields: readonly string[]): string {
  const entries = fields.map((field): [string, unknown] => {
    const values = valuesAt(record, field);
    return [field, values.length === 1 ? values[0] : values];
  });
  const text = stringifyRecord(Object.fromEntries(entries));
  return text.length > VALUES_LENGTH_MAX ? `${text.slice(0, VALUES_LENGTH_MAX)}…` : text;
}
