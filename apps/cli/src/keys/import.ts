import { allEnded } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type Snapshot, timeOf } from '@synod/sdk';
import {
  changeRefusal,
  type ExistingOptions,
  type Imported,
  nothingImported,
  refusesChanges,
} from '../imports/existing';
import { SeenKeys } from '../imports/seen-keys';
import type { KeyLine } from './key-line';
import type { ImportTarget } from './reserved-lines';

export interface ImportOptions extends ExistingOptions {
  /** Receives the counts so far, after each batch. */
  readonly onProgress: (counts: Imported) => void;
}

/** Limits of the keys in flight. With one more line, they fit into a transaction. */
const BATCH_KEYS = 2_000;
const BATCH_BYTES = 2 << 20;

/**
 * Reads all lines, and returns their number. Writes nothing.
 * @throws {SynodError} unless the options say which value wins: `already-exists` if a line differs from its stored key, and
 * `invalid-argument` if it differs from an earlier line with its key
 */
export async function checkKeys(
  synod: ImportTarget,
  lines: AsyncIterable<KeyLine>,
  options: ExistingOptions,
): Promise<number> {
  let [count, differing] = [0, 0];
  let first: KeyLine | undefined;
  for await (const batch of batchesOf(refusesChanges(options) ? withOneValueEach(lines) : lines)) {
    count += batch.length;
    if (!refusesChanges(options)) continue;
    const outcomes = await synod.snapshot((snapshot) => outcomesOf(snapshot, batch, options));
    const changes = batch.filter((_, at) => outcomes[at] === 'differs');
    first ??= changes[0];
    differing += changes.length;
  }
  if (first !== undefined) throw changeRefusal('key', nameOf(first), differing);
  return count;
}

/**
 * Writes keys in the order of their lines, in batches. A batch inserts its keys without reading them. Only the lines that remain need a
 * transaction, which skips those whose deadline has passed by the cluster's clock.
 */
export async function importKeys(
  synod: ImportTarget,
  lines: AsyncIterable<KeyLine>,
  options: ImportOptions,
): Promise<void> {
  const counts = nothingImported();
  const insert = async ({ key, value, expiresAt }: KeyLine): Promise<boolean> => {
    if (expiresAt !== undefined && expiresAt.getTime() <= Date.now()) return false;
    if (options.replace === true) await synod.kv.put(key, value, { expiresAt });
    else if (!(await synod.kv.insert(key, value, { expiresAt }))) return false;
    counts.written++;
    return true;
  };
  for await (const batch of batchesOf(lines)) {
    try {
      const inserted = await allEnded(batch.map(insert));
      const rest = batch.filter((_, at) => !inserted[at]);
      if (rest.length > 0) for (const outcome of await writeCompared(synod, rest, options)) counts[outcome]++;
    } finally {
      options.onProgress({ ...counts });
    }
  }
}

/** Compares lines with the stored keys, and writes the missing ones, all or none. */
function writeCompared(
  synod: ImportTarget,
  lines: readonly KeyLine[],
  options: ExistingOptions,
): Promise<(keyof Imported)[]> {
  return synod.transaction(async (tx) => {
    const outcomes = await outcomesOf(tx, lines, options);
    const differing = lines[outcomes.indexOf('differs')];
    if (differing !== undefined) throw changeRefusal('key', nameOf(differing));
    for (const [at, { key, value, expiresAt }] of lines.entries())
      if (outcomes[at] === 'written') tx.put(key, value, { expiresAt });
    return outcomes as (keyof Imported)[];
  });
}

/** Returns the outcome that each line would have in a snapshot. */
function outcomesOf(
  snapshot: Snapshot,
  batch: readonly KeyLine[],
  { replace, keepExisting }: ExistingOptions,
): Promise<(keyof Imported | 'differs')[]> {
  const nowMs = timeOf(snapshot.timestamp);
  const isExpired = (expiresAt: Date | undefined): boolean => expiresAt !== undefined && expiresAt.getTime() <= nowMs;
  return Promise.all(
    batch.map(async ({ key, value, expiresAt }) => {
      // If only the cluster's time has passed the deadline, the write decides. It is refused if that time is wrong.
      if (isExpired(expiresAt) && Number(expiresAt) <= Date.now()) return 'expired';
      const stored = replace === true ? undefined : await snapshot.getEntry(key);
      if (stored === undefined || isExpired(stored.expiresAt)) return 'written';
      if (keepExisting === true) return 'kept';
      return value.equals(stored.bytes) && expiresAt?.getTime() === stored.expiresAt?.getTime() ? 'equal' : 'differs';
    }),
  );
}

/** Passes the lines on, and throws at one that would change the key of an earlier line. */
async function* withOneValueEach(lines: AsyncIterable<KeyLine>): AsyncGenerator<KeyLine> {
  const seen = new SeenKeys();
  for await (const line of lines) {
    const key = line.key.toString('base64');
    const isNewKey = seen.add(key);
    const isNewLine = seen.add(`${key} ${line.expiresAt?.getTime()} ${line.value.toString('base64')}`);
    if (isNewLine && !isNewKey)
      throw new SynodError(
        'invalid-argument',
        `the file has the key ${nameOf(line)} twice, with different values or expiries; remove one line, or pass --keep-existing for the first or --replace for the last`,
      );
    yield line;
  }
}

function nameOf({ key }: KeyLine): string {
  return JSON.stringify(key.toString());
}

/** Groups lines. A repeated key starts a new batch, so that its lines take effect in their order. */
async function* batchesOf(lines: AsyncIterable<KeyLine>): AsyncGenerator<KeyLine[]> {
  const batch = new Map<string, KeyLine>();
  let bytes = 0;
  for await (const line of lines) {
    const name = line.key.toString('latin1');
    if (batch.size === BATCH_KEYS || bytes >= BATCH_BYTES || batch.has(name)) {
      yield [...batch.values()];
      batch.clear();
      bytes = 0;
    }
    batch.set(name, line);
    bytes += line.key.length + line.value.length;
  }
  if (batch.size > 0) yield [...batch.values()];
}
